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
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.membership.Successors;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * How whoever knows a cluster by an old {@code cluster.json} learns of its replicas of today, from a single one that it still
 * knows: that one sends the {@link Link}s, and each is proven by the configuration before it. Two frames beside the protocol's
 * messages carry question and answer. Stateless and thread-safe.
 *
 * <pre>
 *   question   66, era i64, configuration i64      up to which the asker knows the cluster
 *   answer     67, list of bytes, list of succession
 *              the links behind that era, in order, each as the frame of a {@link Link}; the {@link Succession}s behind that
 *              configuration, in order
 * </pre>
 */
public final class EraProofChain {
    private static final byte QUESTION = 66;
    private static final byte ANSWER = 67;
    private static final int QUESTION_BYTES = 1 + 2 * Long.BYTES;

    /**
     * Of all links in an answer, unless the first is longer, and as much again of successions. For more there is another
     * question.
     */
    public static final int BYTES_MAX = 1 << 20;

    private static final int LINKS_MAX = 4_096;

    private EraProofChain() {}

    /** Up to where somebody knows a cluster. */
    public record Known(long era, long configuration) {}

    /**
     * How far an answer leads.
     *
     * @param proven the newest configuration that it proves; what was known where it proves none
     * @param next what the one that gave it is to be asked from next. That may be {@code proven} with later administrators: those
     *     before did not sign the first link that is not proven, and more successions than fit into an answer may lead to those
     *     who did. It is no more than a place in what this one shows: what a liar leaves out it hides from its own answers alone
     */
    public record Reached(ClusterConfig proven, ClusterConfig next) {
        /**
         * Whether there is something to ask for behind {@code known}. The numbers that this goes by are signed, so nobody can
         * make it go on without an end.
         */
        public boolean isBehind(ClusterConfig known) {
            long era = next.era().number();
            return era > known.era().number()
                    || (era == known.era().number()
                            && next.administrators().configuration()
                                    > known.administrators().configuration());
        }
    }

    /** What somebody who knows less is shown. */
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

    /** What is known to who asks; empty where {@code frame} is no question. */
    public static Optional<Known> readQuestion(Bytes frame) {
        if (frame.size() != QUESTION_BYTES || frame.get(0) != QUESTION) {
            return Optional.empty();
        }
        ByteBuffer content = frame.asReadOnlyBuffer();
        return Optional.of(new Known(content.getLong(1), content.getLong(1 + Long.BYTES)));
    }

    /**
     * What follows after {@code known}; empty where that is nothing.
     *
     * @param links in ascending order; only as many are taken as fit
     * @param successions likewise
     */
    public static Optional<Bytes> answer(Known known, Iterable<Link> links, List<Succession> successions) {
        WireWriter later = new WireWriter();
        int changes = 0;
        for (Succession succession : successions) {
            if (succession.number() > known.configuration() && later.size() < BYTES_MAX) {
                succession.put(later);
                changes++;
            }
        }
        List<byte[]> behind = behind(known.era(), links);
        if (behind.isEmpty() && changes == 0) {
            return Optional.empty();
        }
        WireWriter out = new WireWriter();
        out.u8(ANSWER);
        out.u32(behind.size());
        behind.forEach(frame -> out.bytes(Bytes.wrap(frame)));
        out.u32(changes);
        out.raw(later.toBytes().toByteArray());
        return Optional.of(out.toBytes());
    }

    private static List<byte[]> behind(long era, Iterable<Link> links) {
        List<byte[]> behind = new ArrayList<>();
        long bytes = 0;
        for (Link link : links) {
            if (link.plan().plan().era() != era + 1 + behind.size()) {
                continue;
            }
            byte[] frame = Codec.encode(link);
            bytes += frame.length;
            if (behind.size() == LINKS_MAX || (!behind.isEmpty() && bytes > BYTES_MAX)) {
                break;
            }
            behind.add(frame);
        }
        return behind;
    }

    public static boolean isAnswer(Bytes frame) {
        return !frame.isEmpty() && frame.get(0) == ANSWER;
    }

    /** @throws MalformedMessage when it is no answer */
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
     * The newest configuration that {@code shown} proves. A link has to be signed by a quorum of the replicas before it, and by
     * as many administrators as are needed: old replicas' keys alone, which may be known to others by now, name no new ones. Who
     * the administrators are is known from the start, and from the successions, each signed by enough of those before.
     *
     * <p>A succession counts only together with a link that needs it. An administrator may have got another key after it signed a
     * plan whose era has not begun, or whose link is in the next answer: whoever forgot the key before could not follow there.
     *
     * @param known what is trusted already, or what the same one was asked from: {@link Reached#next}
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
            // Where some changes are left out, two nodes can seem to have one key. That proves nothing.
            return reached;
        }
        return reached;
    }

    private static boolean isProven(ClusterConfig before, Link link, SignatureScheme scheme) {
        NodeId member = NodeId.replica(before.replicas().get(0).id());
        return before.administrators().approve(link.plan().approvals())
                && link.plan().isSigned(before.clusterId(), scheme)
                && new Verifier(VerifierContext.of(before), scheme, 0).verify(member, link) instanceof Verdict.Accepted;
    }
}
