package io.pbft.protocol.membership;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The settings of proactive recovery in one era. They are part of the era's {@link Plan}, so replicas agree on them and
 * clients learn them from the transition proofs. See docs/explanation/proactive-recovery.md.
 *
 * @param periodSeconds the time in which every replica is recovered once
 * @param keyLifetimeSeconds the age after which clients stop trusting a replica's key, or 0 if keys never expire
 * @param agents the recovery agents, in ascending order of replica ID
 */
public record RecoveryPolicy(int periodSeconds, int keyLifetimeSeconds, List<Agent> agents) {
    /** The policy of a cluster without proactive recovery. */
    public static final RecoveryPolicy NONE = new RecoveryPolicy(0, 0, List.of());

    /** The latest accepted time, which keeps all arithmetic on times free of overflow. */
    private static final long TIMESTAMP_MILLIS_MAX = 1L << 56;

    /**
     * The recovery agent of one replica.
     *
     * @param key the recovery key, which may replace only this replica's key
     * @param renewedMillis when the agent last replaced the replica's key, or when it was registered
     */
    public record Agent(int replica, PublicKey key, long renewedMillis) {}

    /**
     * Validates the policy.
     *
     * @throws IllegalArgumentException if a value is out of range or the agents are not in order
     */
    public RecoveryPolicy {
        agents = List.copyOf(agents);
        if (agents.isEmpty() ? periodSeconds != 0 || keyLifetimeSeconds != 0 : periodSeconds < 1) {
            throw new IllegalArgumentException("recovery: expected a period of at least 1 s and at least one agent");
        }
        if (keyLifetimeSeconds != 0 && keyLifetimeSeconds < 2L * periodSeconds) {
            throw new IllegalArgumentException("recovery: expected a key lifetime of at least two periods");
        }
        int previous = -1;
        for (Agent agent : agents) {
            if (agent.replica() <= previous
                    || agent.renewedMillis() < 0
                    || agent.renewedMillis() > TIMESTAMP_MILLIS_MAX) {
                throw new IllegalArgumentException("recovery: expected agents in ascending order with valid times");
            }
            previous = agent.replica();
        }
    }

    public boolean isEnabled() {
        return !agents.isEmpty();
    }

    public Optional<Agent> agent(int replica) {
        return agents.stream().filter(agent -> agent.replica() == replica).findFirst();
    }

    public long periodMillis() {
        return 1_000L * periodSeconds;
    }

    /** Returns the earliest time of the agent's next renewal. Half a period leaves room for a late previous renewal. */
    public long nextRenewalMillis(Agent agent) {
        return agent.renewedMillis() + periodMillis() / 2;
    }

    /** Returns whether clients must ignore the replica's key. If keys expire, so does a key that no agent renews. */
    public boolean isKeyExpired(int replica, long nowMillis) {
        return keyLifetimeSeconds > 0
                && agent(replica)
                        .filter(agent -> nowMillis <= agent.renewedMillis() + 1_000L * keyLifetimeSeconds)
                        .isEmpty();
    }

    /** Returns this policy without the agents of replicas that are not in {@code replicas}. */
    public RecoveryPolicy restrictedTo(List<ReplicaInfo> replicas) {
        List<Agent> retained = agents.stream()
                .filter(agent -> replicas.stream().anyMatch(replica -> replica.id() == agent.replica()))
                .toList();
        return retained.isEmpty() ? NONE : new RecoveryPolicy(periodSeconds, keyLifetimeSeconds, retained);
    }

    RecoveryPolicy withRenewal(int replica, long timeMillis) {
        return new RecoveryPolicy(
                periodSeconds,
                keyLifetimeSeconds,
                agents.stream()
                        .map(agent -> agent.replica() == replica ? new Agent(replica, agent.key(), timeMillis) : agent)
                        .toList());
    }

    /**
     * Checks that every agent belongs to one of {@code replicas} and has a distinct key.
     *
     * @throws IllegalArgumentException otherwise
     */
    public void checkAgents(List<ReplicaInfo> replicas) {
        if (!restrictedTo(replicas).equals(this)) {
            throw new IllegalArgumentException("recovery: expected agents only for members");
        }
        Set<PublicKey> keys = new HashSet<>();
        replicas.forEach(replica -> keys.add(replica.publicKey()));
        for (Agent agent : agents) {
            if (!keys.add(agent.key())) {
                throw new IllegalArgumentException("recovery: the recovery key of replica " + agent.replica()
                        + " is already used by a replica or another agent");
            }
        }
    }

    void put(WireWriter out) {
        out.u32(periodSeconds);
        out.u32(keyLifetimeSeconds);
        out.list(agents, agent -> {
            out.u8(agent.replica());
            Registration.putKey(out, agent.key());
            out.i64(agent.renewedMillis());
        });
    }

    /** Reads an enabled policy. {@link #NONE} is never encoded, so that every plan has exactly one encoding. */
    static RecoveryPolicy read(WireReader in) {
        int period = in.u32("periodSeconds", Integer.MAX_VALUE);
        int lifetime = in.u32("keyLifetimeSeconds", Integer.MAX_VALUE);
        List<Agent> agents =
                in.list("agents", Limits.REPLICAS_MAX, 1 + PublicKey.SIZE + Long.BYTES, () -> readAgent(in));
        if (agents.isEmpty()) {
            throw new IllegalArgumentException("recovery: expected at least one agent");
        }
        return new RecoveryPolicy(period, lifetime, agents);
    }

    private static Agent readAgent(WireReader in) {
        return new Agent(in.u8("replica", Limits.REPLICAS_MAX - 1), Registration.readKey(in), in.i64("renewedMillis"));
    }
}
