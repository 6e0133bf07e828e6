package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.Era;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.governance.Charter;
import io.pbft.protocol.governance.Proposal;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/**
 * The complete configuration of the next {@link Era}, in the form that administrators sign. A plan names the era that
 * it creates, so it can be applied only once and cannot be replayed.
 *
 * @param replicas the members, in ascending ID order
 * @param firstPrimary the ID of the first primary
 * @param validUntilMillis the agreed time at which the plan expires, in milliseconds since 1970
 * @param recovery the settings of proactive recovery
 * @param charter the organizations that govern the era, if it has a charter
 * @param proposal the proposal from which this plan was derived. The plan then needs no separate approvals, and
 *     {@code validUntilMillis} is the time of its adoption
 */
public record Plan(
        long era,
        List<ReplicaInfo> replicas,
        ProtocolParameters parameters,
        int firstPrimary,
        long validUntilMillis,
        RecoveryPolicy recovery,
        Charter charter,
        Optional<Proposal.Approved> proposal) {
    private static final byte[] SIGNING_DOMAIN = "pbft.plan.v1".getBytes(StandardCharsets.US_ASCII);

    /** The signing domain of a plan that waits for its new replicas, so that it cannot be applied earlier. */
    private static final byte[] PENDING_SIGNING_DOMAIN = "pbft.plan.waiting.v1".getBytes(StandardCharsets.US_ASCII);

    private static final int HOST_BYTES_MAX = 255;

    /** The bit of the encoded leader that announces a recovery policy. Plans without one keep their encoding. */
    private static final int HAS_RECOVERY_FLAG = 0x80;

    /** The bit of the encoded leader that announces a charter. */
    private static final int HAS_CHARTER_FLAG = 0x40;

    /**
     * The number of parameters that every plan encodes. Newer parameters follow only up to the last one that differs
     * from its default, so an old plan has the same digest in every build.
     */
    private static final int BASE_PARAMETER_COUNT = 16;

    /**
     * Validates the plan.
     *
     * @throws IllegalArgumentException if it does not describe a valid era
     */
    public Plan {
        replicas = List.copyOf(replicas);
        if (era < 1 || era > Era.NUMBER_MAX) {
            throw new IllegalArgumentException("era: expected 1 to " + Era.NUMBER_MAX + ", found " + era);
        }
        try {
            ClusterConfigRules.checkReplicas("plan", replicas);
            ClusterConfigRules.checkNewViewFits("plan", new Quorum(replicas.size()), parameters, true);
        } catch (ConfigException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
        if (!members(replicas).has(firstPrimary)) {
            throw new IllegalArgumentException("leader: expected a member, found " + firstPrimary);
        }
        recovery.checkAgents(replicas);
        charter.check(replicas, recovery);
        if (proposal.isPresent() && !charter.exists()) {
            throw new IllegalArgumentException("a charter needs at least one organization");
        }
    }

    /** Creates a plan without a charter. */
    public Plan(
            long era,
            List<ReplicaInfo> replicas,
            ProtocolParameters parameters,
            int firstPrimary,
            long validUntilMillis,
            RecoveryPolicy recovery) {
        this(era, replicas, parameters, firstPrimary, validUntilMillis, recovery, Charter.NONE, Optional.empty());
    }

    /** Returns a plan that describes the era of {@code cluster}, which must not be era 0. */
    public static Plan of(ClusterConfig cluster) {
        Era era = cluster.era();
        return new Plan(era.number(), cluster.replicas(), cluster.parameters(), era.leader(), 0, era.recovery())
                .withCharter(era.charter());
    }

    /** Returns this plan with a charter and without a proposal. */
    public Plan withCharter(Charter next) {
        return new Plan(era, replicas, parameters, firstPrimary, validUntilMillis, recovery, next, Optional.empty());
    }

    /** Creates a plan without proactive recovery. */
    public Plan(
            long era,
            List<ReplicaInfo> replicas,
            ProtocolParameters parameters,
            int firstPrimary,
            long validUntilMillis) {
        this(era, replicas, parameters, firstPrimary, validUntilMillis, RecoveryPolicy.NONE);
    }

    /** A plan with its approvals. */
    public record Approved(Plan plan, List<Change.Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
        }

        /**
         * Returns whether the signatures and the replicas' keys are valid, for either an immediate or a waiting plan.
         * Use it to verify a plan that has already taken effect.
         */
        public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
            return plan.proposal()
                    .map(approved -> approved.isSigned(scheme))
                    .orElseGet(() -> isSigned(clusterId, scheme, false) || isSigned(clusterId, scheme, true));
        }

        /** Verifies a plan that is to take effect immediately or, if {@code awaitsLearners}, once its learners are ready. */
        public boolean isSigned(Digest clusterId, SignatureScheme scheme, boolean awaitsLearners) {
            return Approvals.areValid(plan.signingPayload(clusterId, awaitsLearners), approvals, scheme)
                    && plan.keys().stream().allMatch(key -> Registration.isValidKey(key, scheme));
        }

        public Bytes encode() {
            WireWriter out = new WireWriter();
            put(out);
            return out.toBytes();
        }

        public void put(WireWriter out) {
            plan.put(out);
            if (plan.proposal().isEmpty()) {
                Approvals.put(out, approvals);
            }
        }

        /**
         * Decodes an approved plan.
         *
         * @throws MalformedMessage if {@code encoding} is invalid
         */
        public static Approved decode(Bytes encoding) {
            WireReader in = new WireReader(encoding);
            Approved approved = read(in);
            in.requireEnd();
            return approved;
        }

        public static Approved read(WireReader in) {
            Plan plan = Plan.read(in);
            return new Approved(plan, plan.proposal().isEmpty() ? Approvals.read(in) : List.of());
        }
    }

    /** Returns the keys of the replicas, their recovery agents and the organizations. */
    public List<PublicKey> keys() {
        return EraConfig.of(this).keys();
    }

    public Members members() {
        return members(replicas);
    }

    private static Members members(List<ReplicaInfo> replicas) {
        return new Members(replicas.stream().map(ReplicaInfo::id).toList());
    }

    /** Returns the digest by which CHECKPOINTs name this plan. */
    public Digest digest() {
        WireWriter out = new WireWriter();
        put(out);
        return Digest.of(out.toBytes());
    }

    private byte[] signingPayload(Digest clusterId, boolean awaitsLearners) {
        return Approvals.signingPayload(awaitsLearners ? PENDING_SIGNING_DOMAIN : SIGNING_DOMAIN, clusterId, digest());
    }

    /** Signs this plan with the given administrators' keys, for {@link AdminOperation.AdoptPlan}. */
    public Approved approve(Digest clusterId, List<Signer> signers) {
        return new Approved(this, Approvals.sign(signingPayload(clusterId, false), signers));
    }

    /** Signs this plan with the given administrators' keys, for {@link AdminOperation.StagePlanForLearners}. */
    public Approved approveAsPending(Digest clusterId, List<Signer> signers) {
        return new Approved(this, Approvals.sign(signingPayload(clusterId, true), signers));
    }

    private void put(WireWriter out) {
        out.i64(era);
        putReplicas(out, replicas);
        putParameters(out, parameters);
        out.u8(firstPrimary
                | (recovery.isEnabled() ? HAS_RECOVERY_FLAG : 0)
                | (charter.exists() ? HAS_CHARTER_FLAG : 0));
        out.i64(validUntilMillis);
        if (recovery.isEnabled()) {
            recovery.put(out);
        }
        if (charter.exists()) {
            charter.put(out);
            out.bool(proposal.isPresent());
            proposal.ifPresent(approved -> approved.put(out));
        }
    }

    public static void putReplicas(WireWriter out, List<ReplicaInfo> replicas) {
        out.list(replicas, replica -> {
            out.u8(replica.id());
            out.bytes(Bytes.utf8(replica.host()));
            out.u32(replica.port());
            Registration.putKey(out, replica.publicKey());
        });
    }

    public static void putParameters(WireWriter out, ProtocolParameters parameters) {
        int[] values = ParameterValues.toArray(parameters);
        int[] unset = ParameterValues.toArray(ProtocolParameters.DEFAULT);
        int count = values.length;
        while (count > BASE_PARAMETER_COUNT && values[count - 1] == unset[count - 1]) {
            count--;
        }
        out.u32(count);
        for (int i = 0; i < count; i++) {
            out.u32(values[i]);
        }
    }

    private static int[] readParameters(WireReader in) {
        int[] values = ParameterValues.toArray(ProtocolParameters.DEFAULT);
        int count = in.u32("parameters", values.length);
        int last = count == 0 ? 0 : values[count - 1];
        for (int i = 0; i < count; i++) {
            values[i] = in.u32(ParameterValues.names().get(i), Integer.MAX_VALUE);
        }
        boolean superfluous = count > BASE_PARAMETER_COUNT && values[count - 1] == last;
        if (count < BASE_PARAMETER_COUNT || superfluous) {
            throw in.malformed(
                    MalformedMessage.Reason.OUT_OF_RANGE,
                    "parameters",
                    BASE_PARAMETER_COUNT + ", and more up to the last that is set",
                    count);
        }
        return values;
    }

    private static ReplicaInfo readReplica(WireReader in) {
        int id = in.u8("id", Limits.REPLICAS_MAX - 1);
        Bytes host = in.bytes("host", HOST_BYTES_MAX);
        if (!Bytes.utf8(host.toUtf8()).equals(host)) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "host", "UTF-8", host);
        }
        return new ReplicaInfo(id, host.toUtf8(), in.u32("port", 65_535), Registration.readKey(in));
    }

    private static Plan read(WireReader in) {
        long era = in.i64("era");
        List<ReplicaInfo> replicas =
                in.list("replicas", Limits.REPLICAS_MAX, 1 + 2 * Integer.BYTES + PublicKey.SIZE, () -> readReplica(in));
        int[] values = readParameters(in);
        int leader = in.u8("leader", HAS_RECOVERY_FLAG | HAS_CHARTER_FLAG | (Limits.REPLICAS_MAX - 1));
        long validUntilMillis = in.i64("validUntilMillis");
        try {
            RecoveryPolicy recovery = (leader & HAS_RECOVERY_FLAG) == 0 ? RecoveryPolicy.NONE : RecoveryPolicy.read(in);
            Charter charter = (leader & HAS_CHARTER_FLAG) == 0 ? Charter.NONE : Charter.read(in);
            return new Plan(
                    era,
                    replicas,
                    ParameterValues.fromArray(values),
                    leader & ~(HAS_RECOVERY_FLAG | HAS_CHARTER_FLAG),
                    validUntilMillis,
                    recovery,
                    charter,
                    charter.exists() && in.bool("proposal present")
                            ? Optional.of(Proposal.Approved.read(in))
                            : Optional.empty());
        } catch (IllegalArgumentException e) {
            throw new MalformedMessage(MalformedMessage.Reason.OUT_OF_RANGE, String.valueOf(e.getMessage()));
        }
    }
}
