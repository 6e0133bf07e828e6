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
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.membership.AdminResult.Verdict;
import io.pbft.protocol.membership.EraConfig;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.membership.SuccessionWalker;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.protocol.validation.VerifierResult;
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
    private static final byte REQUEST_CODE = 66;
    private static final byte RESPONSE_CODE = 67;
    private static final int REQUEST_BYTES = 1 + 2 * Long.BYTES;

    /**
     * The size limit for the links in a response, and separately for its successions. The first link may exceed it. The
     * node sends a further request for the remainder.
     */
    public static final int BYTES_MAX = 1 << 20;

    static final int PROOFS_MAX = 4_096;

    private EraProofChain() {}

    /** The latest era and configuration number that a node knows. */
    public record KnownEra(long era, long configuration) {}

    /**
     * The result of following one response.
     *
     * @param provenConfig the newest proven configuration, or the known one if the response proves none
     * @param cursor the starting point for the next request to the same replica. This may be {@code provenConfig} with later
     *     administrators, because the first unproven link may need more successions than fit in one response. It is
     *     only a cursor for this replica, so a Byzantine replica's omissions affect only its own responses
     */
    public record ChainProgress(ClusterConfig provenConfig, ClusterConfig cursor) {
        /**
         * Returns whether {@code cursor} is newer than {@code known}, so that a further request is useful. The compared
         * numbers are signed, so a Byzantine replica cannot prolong the exchange indefinitely.
         */
        public boolean isAheadOf(ClusterConfig known) {
            long era = cursor.era().number();
            return era > known.era().number()
                    || (era == known.era().number()
                            && cursor.administrators().configuration()
                                    > known.administrators().configuration());
        }
    }

    /** The links and successions that a replica sends to an outdated node. */
    public record ProofResponse(List<Link> proofs, List<Succession> adminKeyChanges) {
        public static final ProofResponse NONE = new ProofResponse(List.of(), List.of());

        public ProofResponse {
            proofs = List.copyOf(proofs);
            adminKeyChanges = List.copyOf(adminKeyChanges);
        }
    }

    public static Bytes encodeRequest(ClusterConfig known) {
        return encodeRequest(
                new KnownEra(known.era().number(), known.administrators().configuration()));
    }

    public static Bytes encodeRequest(KnownEra known) {
        return Bytes.wrap(ByteBuffer.allocate(REQUEST_BYTES)
                .put(REQUEST_CODE)
                .putLong(known.era())
                .putLong(known.configuration())
                .array());
    }

    /** Decodes a request, or returns empty if {@code frame} is not one. */
    public static Optional<KnownEra> decodeRequest(Bytes frame) {
        if (frame.size() != REQUEST_BYTES || frame.get(0) != REQUEST_CODE) {
            return Optional.empty();
        }
        ByteBuffer content = frame.asReadOnlyBuffer();
        return Optional.of(new KnownEra(content.getLong(1), content.getLong(1 + Long.BYTES)));
    }

    /**
     * Encodes the response for a node that knows {@code known}, or returns empty if that node is up to date.
     *
     * @param proofs the links in ascending order, of which the response includes as many as fit
     * @param successions the successions in ascending order, of which the response includes as many as fit
     */
    public static Optional<Bytes> encodeResponse(KnownEra known, Iterable<Link> proofs, List<Succession> successions) {
        List<Succession> later = new ArrayList<>();
        WireWriter size = new WireWriter();
        for (Succession succession : successions) {
            if (succession.configuration() > known.configuration() && size.size() < BYTES_MAX) {
                succession.put(size);
                later.add(succession);
            }
        }
        ProofResponse response = new ProofResponse(proofsAfter(known.era(), proofs), later);
        return response.equals(ProofResponse.NONE) ? Optional.empty() : Optional.of(encode(response));
    }

    public static Bytes encode(ProofResponse response) {
        WireWriter out = new WireWriter();
        out.u8(RESPONSE_CODE);
        out.list(response.proofs(), proof -> out.bytes(Bytes.wrap(Codec.encode(proof))));
        out.list(response.adminKeyChanges(), succession -> succession.put(out));
        return out.toBytes();
    }

    private static List<Link> proofsAfter(long era, Iterable<Link> proofs) {
        List<Link> behind = new ArrayList<>();
        long bytes = 0;
        for (Link proof : proofs) {
            if (proof.plan().plan().era() != era + 1 + behind.size()) {
                continue;
            }
            bytes += Codec.encode(proof).length;
            if (behind.size() == PROOFS_MAX || (!behind.isEmpty() && bytes > BYTES_MAX)) {
                break;
            }
            behind.add(proof);
        }
        return behind;
    }

    public static boolean isResponse(Bytes frame) {
        return !frame.isEmpty() && frame.get(0) == RESPONSE_CODE;
    }

    /**
     * Decodes a response.
     *
     * @throws MalformedMessage if {@code frame} is invalid
     */
    public static ProofResponse decodeResponse(Bytes frame) {
        WireReader in = new WireReader(frame);
        in.u8("code", RESPONSE_CODE);
        int count = in.elementCount("links", PROOFS_MAX, Integer.BYTES);
        List<Link> proofs = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            if (!(Codec.decode(in.bytes("link", Limits.FRAME_BYTES_MAX)) instanceof Link proof)) {
                throw in.malformed(Reason.UNKNOWN_CODE, "link", "a LINK", i);
            }
            proofs.add(proof);
        }
        List<Succession> successions;
        try {
            successions = in.list(
                    "successions", BYTES_MAX / Succession.BYTES_MIN, Succession.BYTES_MIN, () -> Succession.read(in));
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
        in.requireEnd();
        return new ProofResponse(proofs, successions);
    }

    /**
     * Finds the newest configuration that {@code received} proves. Each link must be signed by a quorum of the preceding
     * replicas and by the required number of administrators. The keys of former replicas may have leaked, so they are
     * not sufficient. The administrators are derived from the known ones through the successions, each of which their
     * predecessors must have approved.
     *
     * <p>A {@link KeyRenewal} needs the recovery key of its replica instead of the administrators. Under a
     * charter, any other plan must follow from a proposal that the preceding charter's organizations approved.
     *
     * <p>A succession is applied only together with a link that needs it. An administrator may change keys after
     * signing a plan whose era has not started or whose link is in the next response, and that link can only be
     * verified with the earlier key.
     *
     * @param known the trusted configuration, or {@link ChainProgress#cursor} from the same replica's previous response
     */
    public static ChainProgress verifyChain(ClusterConfig known, ProofResponse received, SignatureScheme scheme) {
        SuccessionWalker administrators = new SuccessionWalker(known, received.adminKeyChanges(), scheme);
        ChainProgress reached = new ChainProgress(known, known);
        try {
            for (Link proof : received.proofs()) {
                ClusterConfig newest = reached.provenConfig();
                if (proof.plan().plan().era() <= newest.era().number()) {
                    continue;
                }
                if (KeyRenewal.signingAgent(newest.era().recovery(), proof.plan())
                        .isPresent()) {
                    if (!isProvenRenewal(newest, proof, scheme)) {
                        break;
                    }
                    ClusterConfig renewed = newest.next(proof);
                    reached = new ChainProgress(renewed, renewed);
                    continue;
                }
                if (newest.charter().exists()) {
                    if (!isProvenProposal(newest, proof, scheme)) {
                        break;
                    }
                    ClusterConfig next = newest.next(proof);
                    reached = new ChainProgress(next, next);
                    continue;
                }
                administrators.advanceToApprovers(proof.plan().approvals());
                ClusterConfig before = newest.with(administrators.currentAdmins());
                reached = new ChainProgress(newest, before);
                if (!isProven(before, proof, scheme)) {
                    break;
                }
                administrators.trustCurrent();
                ClusterConfig next = before.next(proof);
                reached = new ChainProgress(next, next);
            }
        } catch (ConfigException e) {
            // If the response omits changes, two nodes can appear to share a key. Return the part that is proven.
            return reached;
        }
        return reached;
    }

    private static boolean isProvenRenewal(ClusterConfig before, Link proof, SignatureScheme scheme) {
        RecoveryPolicy policy = before.era().recovery();
        Plan plan = proof.plan().plan();
        return KeyRenewal.signingAgent(policy, proof.plan())
                        .filter(agent -> before.charter().exists()
                                ? KeyRenewal.isRenewalOf(Plan.of(before), agent, plan)
                                : !plan.charter().exists()
                                        && KeyRenewal.replacesOnlyOwnKey(before.replicas(), policy, agent, plan))
                        .isPresent()
                && isSigned(before, proof, scheme);
    }

    private static boolean isProvenProposal(ClusterConfig before, Link proof, SignatureScheme scheme) {
        Plan plan = proof.plan().plan();
        Proposal.Approved approved = plan.proposal().orElse(null);
        try {
            return approved != null
                    && before.charter().judge(before.clusterId(), approved) == Verdict.DONE
                    && plan.validUntilMillis() <= approved.proposal().expiresMillis()
                    && plan.equals(EraConfig.of(before).apply(approved, plan.validUntilMillis()))
                    && isSigned(before, proof, scheme);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    private static boolean isProven(ClusterConfig before, Link proof, SignatureScheme scheme) {
        return proof.plan().plan().proposal().isEmpty()
                && before.administrators().approve(proof.plan().approvals())
                && isSigned(before, proof, scheme);
    }

    private static boolean isSigned(ClusterConfig before, Link proof, SignatureScheme scheme) {
        NodeId member = NodeId.replica(before.replicas().get(0).id());
        return proof.plan().isSigned(before.clusterId(), scheme)
                && new Verifier(VerifierContext.of(before), scheme, 0).verify(member, proof)
                        instanceof VerifierResult.Accepted;
    }
}
