package io.pbft.protocol.proof;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verdict;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.VerifierContext;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Renewal;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.membership.Successors;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Lets a node with an outdated {@code cluster.json} learn the current configuration from any one replica that it can
 * still reach. The replica sends a chain of {@link Link}s, and the node verifies each against the preceding
 * configuration. The exchange uses two frames outside the protocol's message types. Stateless and thread-safe.
 *
 * <pre>
 * question   66, era i64, configuration i64        the latest era and configuration that the sender knows
 * answer     67, list of bytes, list of succession the frames of the later {@link Link}s, in order, and
 *                                                  the later {@link Succession}s, in order
 * </pre>
 */
public final class EraProofChain {
    private static final byte QUESTION = 66;
    private static final byte ANSWER = 67;
    private static final int QUESTION_BYTES = 1 + 2 * Long.BYTES;

    /**
     * The size limit for the links in a response, and separately for its successions. The first link may exceed it. The
     * node sends a further request for the remainder.
     */
    public static final int BYTES_MAX = 1 << 20;

    static final int LINKS_MAX = 4_096;

    private EraProofChain() {}

    /** The latest era and configuration number that a node knows. */
    public record Known(long era, long configuration) {}

    /**
     * The result of following one response.
     *
     * @param proven the newest proven configuration, or the known one if the response proves none
     * @param next the starting point for the next request to the same replica. This may be {@code proven} with later
     *     administrators, because the first unproven link may need more successions than fit in one response. It is
     *     only a cursor for this replica, so a Byzantine replica's omissions affect only its own responses
     */
    public record Reached(ClusterConfig proven, ClusterConfig next) {
        /**
         * Returns whether {@code next} is newer than {@code known}, so that a further request is useful. The compared
         * numbers are signed, so a Byzantine replica cannot prolong the exchange indefinitely.
         */
        public boolean isBehind(ClusterConfig known) {
            long era = next.era().number();
            return era > known.era().number()
                    || (era == known.era().number()
                            && next.administrators().configuration()
                                    > known.administrators().configuration());
        }
    }

    /** The links and successions that a replica sends to an outdated node. */
    public record Answer(List<Link> links, List<Succession> successions) {
        public static final Answer NONE = new Answer(List.of(), List.of());

        public Answer {
            links = List.copyOf(links);
            successions = List.copyOf(successions);
        }
    }

    public static Bytes question(ClusterConfig known) {
        return question(new Known(known.era().number(), known.administrators().configuration()));
    }

    public static Bytes question(Known known) {
        return Bytes.wrap(ByteBuffer.allocate(QUESTION_BYTES)
                .put(QUESTION)
                .putLong(known.era())
                .putLong(known.configuration())
                .array());
    }

    /** Decodes a request, or returns empty if {@code frame} is not one. */
    public static Optional<Known> readQuestion(Bytes frame) {
        if (frame.size() != QUESTION_BYTES || frame.get(0) != QUESTION) {
            return Optional.empty();
        }
        ByteBuffer content = frame.asReadOnlyBuffer();
        return Optional.of(new Known(content.getLong(1), content.getLong(1 + Long.BYTES)));
    }

    /**
     * Encodes the response for a node that knows {@code known}, or returns empty if that node is up to date.
     *
     * @param links the links in ascending order, of which the response includes as many as fit
     * @param successions the successions in ascending order, of which the response includes as many as fit
     */
    public static Optional<Bytes> answer(Known known, Iterable<Link> links, List<Succession> successions) {
        List<Succession> later = new ArrayList<>();
        WireWriter size = new WireWriter();
        for (Succession succession : successions) {
            if (succession.number() > known.configuration() && size.size() < BYTES_MAX) {
                succession.put(size);
                later.add(succession);
            }
        }
        Answer answer = new Answer(behind(known.era(), links), later);
        return answer.equals(Answer.NONE) ? Optional.empty() : Optional.of(encode(answer));
    }

    static Bytes encode(Answer answer) {
        WireWriter out = new WireWriter();
        out.u8(ANSWER);
        out.u32(answer.links().size());
        answer.links().forEach(link -> out.bytes(Bytes.wrap(Codec.encode(link))));
        out.u32(answer.successions().size());
        answer.successions().forEach(succession -> succession.put(out));
        return out.toBytes();
    }

    private static List<Link> behind(long era, Iterable<Link> links) {
        List<Link> behind = new ArrayList<>();
        long bytes = 0;
        for (Link link : links) {
            if (link.plan().plan().era() != era + 1 + behind.size()) {
                continue;
            }
            bytes += Codec.encode(link).length;
            if (behind.size() == LINKS_MAX || (!behind.isEmpty() && bytes > BYTES_MAX)) {
                break;
            }
            behind.add(link);
        }
        return behind;
    }

    public static boolean isAnswer(Bytes frame) {
        return !frame.isEmpty() && frame.get(0) == ANSWER;
    }

    /**
     * Decodes a response.
     *
     * @throws MalformedMessage if {@code frame} is invalid
     */
    public static Answer readAnswer(Bytes frame) {
        WireReader in = new WireReader(frame);
        in.u8("code", ANSWER);
        int count = in.count("links", LINKS_MAX, Integer.BYTES);
        List<Link> links = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            if (!(Codec.decode(in.bytes("link", Limits.FRAME_BYTES_MAX)) instanceof Link link)) {
                throw in.malformed(Reason.UNKNOWN_CODE, "link", "a LINK", i);
            }
            links.add(link);
        }
        int changes = in.count("successions", BYTES_MAX / Succession.BYTES_MIN, Succession.BYTES_MIN);
        List<Succession> successions = new ArrayList<>(changes);
        try {
            for (int i = 0; i < changes; i++) {
                successions.add(Succession.read(in));
            }
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
        in.end();
        return new Answer(links, successions);
    }

    /**
     * Finds the newest configuration that {@code shown} proves. Each link must be signed by a quorum of the preceding
     * replicas and by the required number of administrators. The keys of former replicas may have leaked, so they are
     * not sufficient. The administrators are derived from the known ones through the successions, each of which their
     * predecessors must have approved.
     *
     * <p>A {@link Renewal} needs the recovery key of its replica instead of the administrators.
     *
     * <p>A succession is applied only together with a link that needs it. An administrator may change keys after
     * signing a plan whose era has not started or whose link is in the next response, and that link can only be
     * verified with the earlier key.
     *
     * @param known the trusted configuration, or {@link Reached#next} from the same replica's previous response
     */
    public static Reached follow(ClusterConfig known, Answer shown, SignatureScheme scheme) {
        Successors administrators = new Successors(known, shown.successions(), scheme);
        Reached reached = new Reached(known, known);
        try {
            for (Link link : shown.links()) {
                ClusterConfig newest = reached.proven();
                if (link.plan().plan().era() <= newest.era().number()) {
                    continue;
                }
                if (Renewal.signer(newest.era().recovery(), link.plan()).isPresent()) {
                    if (!isProvenRenewal(newest, link, scheme)) {
                        break;
                    }
                    ClusterConfig renewed = newest.next(link);
                    reached = new Reached(renewed, renewed);
                    continue;
                }
                administrators.seek(link.plan().approvals());
                ClusterConfig before = newest.with(administrators.now());
                reached = new Reached(newest, before);
                if (!isProven(before, link, scheme)) {
                    break;
                }
                administrators.trustThose();
                ClusterConfig next = before.next(link);
                reached = new Reached(next, next);
            }
        } catch (ConfigException e) {
            // If the response omits changes, two nodes can appear to share a key. Return the part that is proven.
            return reached;
        }
        return reached;
    }

    private static boolean isProvenRenewal(ClusterConfig before, Link link, SignatureScheme scheme) {
        RecoveryPolicy policy = before.era().recovery();
        return Renewal.signer(policy, link.plan())
                        .filter(agent -> Renewal.replacesOnlyOwnKey(
                                before.replicas(), policy, agent, link.plan().plan()))
                        .isPresent()
                && isSigned(before, link, scheme);
    }

    private static boolean isProven(ClusterConfig before, Link link, SignatureScheme scheme) {
        return before.administrators().approve(link.plan().approvals()) && isSigned(before, link, scheme);
    }

    private static boolean isSigned(ClusterConfig before, Link link, SignatureScheme scheme) {
        NodeId member = NodeId.replica(before.replicas().get(0).id());
        return link.plan().isSigned(before.clusterId(), scheme)
                && new Verifier(VerifierContext.of(before), scheme, 0).verify(member, link) instanceof Verdict.Accepted;
    }
}
