package io.pbft.simulator.node;

import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** Builds the reconfiguration plans that administrators submit. Not thread-safe. */
final class EraPlanBuilder {
    /** The validity period of a change, which exceeds any simulated clock error. */
    private static final long VALIDITY_PERIOD_MILLIS = 4 * 3_600_000L;

    private static final int FIRST_PORT = 7_000;

    private final World world;

    /** The number of new replicas that have joined, which determines the next replica ID. */
    private int joinedCount;

    EraPlanBuilder(World world) {
        this.world = world;
    }

    /** Returns the expiry of a change or proposal that is signed now. */
    static long expiryMillis(World world) {
        return World.START_WALL_MILLIS + world.now() / 1_000 + VALIDITY_PERIOD_MILLIS;
    }

    private ReplicaInfo replicaInfo(int replica) {
        return new ReplicaInfo(replica, "127.0.0.1", FIRST_PORT + replica, world.replicaKey(replica));
    }

    private List<ReplicaInfo> members(AdminResult.EraStatus now) {
        if (now.plan().isPresent()) {
            return now.plan().get().plan().replicas();
        }
        List<ReplicaInfo> first = new ArrayList<>();
        for (int replica = 0; replica < world.options().replicas(); replica++) {
            first.add(replicaInfo(replica));
        }
        return first;
    }

    private ProtocolParameters parameters(AdminResult.EraStatus now) {
        return now.plan()
                .map(approved -> approved.plan().parameters())
                .orElse(world.options().parameters());
    }

    static RecoveryPolicy recoveryPolicy(AdminResult.EraStatus now) {
        return now.plan().map(approved -> approved.plan().recovery()).orElse(RecoveryPolicy.NONE);
    }

    /** Returns the ID of the next replacement replica. */
    int nextReplicaId() {
        return world.options().replicas() + joinedCount;
    }

    void advanceNextReplicaId() {
        joinedCount++;
    }

    /**
     * Returns the plan that applies a change, or empty if the change is already in effect.
     *
     * @param next the replica's new key, if the change is a key rotation
     */
    Optional<Plan> planForChange(
            NodeFault.Kind kind,
            int replica,
            Optional<NodeKey> next,
            UnaryOperator<ProtocolParameters> change,
            AdminResult.EraStatus now) {
        List<ReplicaInfo> before = members(now);
        ProtocolParameters parameters = parameters(now);
        List<ReplicaInfo> replicas = new ArrayList<>(before);
        if (kind == NodeFault.Kind.CHANGE_PARAMETERS) {
            parameters = change.apply(parameters);
        } else {
            boolean left = replicas.removeIf(member -> member.id() == replica);
            if (left && kind == NodeFault.Kind.REPLACE_REPLICA) {
                replicas.add(replicaInfo(nextReplicaId()));
            } else if (left) {
                ReplicaInfo known = replicaInfo(replica);
                replicas.add(new ReplicaInfo(
                        replica, known.host(), known.port(), next.orElseThrow().publicKey()));
                replicas.sort((member, other) -> Integer.compare(member.id(), other.id()));
            }
        }
        if (replicas.equals(before) && parameters.equals(parameters(now))) {
            return Optional.empty();
        }
        return Optional.of(buildPlan(replica, replicas, parameters, now));
    }

    /** Returns a plan that keeps the current configuration, which cancels the wait for any learner. */
    Plan unchangedPlan(AdminResult.EraStatus now) {
        return buildPlan(0, members(now), parameters(now), now);
    }

    private Plan buildPlan(
            int about, List<ReplicaInfo> replicas, ProtocolParameters parameters, AdminResult.EraStatus now) {
        List<ReplicaInfo> before = members(now);
        List<ReplicaInfo> staying = before.stream().filter(replicas::contains).toList();
        long chance = world.keyedRandom().randomBits(RandomDecisionKind.KEY, SplitMix64.mix(6, now.number()), about);
        int leader = staying.get((int) Long.remainderUnsigned(chance, staying.size()))
                .id();
        return new Plan(
                now.number() + 1,
                replicas,
                parameters,
                leader,
                expiryMillis(world),
                recoveryPolicy(now).restrictedTo(replicas));
    }
}
