package io.pbft.simulator.node;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.KeyRenewal;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.membership.RecoveryAgentIds;
import io.pbft.protocol.membership.RecoveryPolicy;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Request;
import io.pbft.protocol.validation.ApprovalVerifier;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SendOnlyEndpoint;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * Simulates the recovery agents of the initial replicas, and thieves of their keys. {@link AdministratorNode} supplies
 * the current era and runs one recovery at a time, as the slots of real agents do. Not thread-safe.
 */
public final class RecoveryAgentNodes {
    private static final int RECOVERY_PERIOD_SECONDS = 1;
    private static final long RESEND_INTERVAL_MICROS = 300_000;
    private static final long THIEF_INTERVAL_MICROS = 60_000;
    private static final int FORBIDDEN_PLAN_KINDS = 7;
    private static final int FLOOD_REQUESTS = 5;

    private final World world;
    private final ReplicaHosts hosts;
    private final List<NodeKey> agentKeys = new ArrayList<>();
    private final List<Integer> endpoints = new ArrayList<>();

    /** The latest plan that an agent has seen. */
    private Optional<Plan> currentPlan = Optional.empty();

    /** The new key of the replica that is stopped for its recovery. */
    private Optional<NodeKey> nextKey = Optional.empty();

    private long nextResendAtMicros;
    private long sentCount;
    private boolean hasFlooded;

    RecoveryAgentNodes(World world, ReplicaHosts hosts) {
        this.world = world;
        this.hosts = hosts;
        for (int replica = 0; replica < world.options().replicas(); replica++) {
            NodeId node = NodeId.client(RecoveryAgentIds.clientId(replica));
            agentKeys.add(world.newKey(node));
            endpoints.add(world.network().addEndpoint(new SendOnlyEndpoint(node, "agent-" + replica, false)));
        }
    }

    private long nowMillis() {
        return World.START_WALL_MILLIS + world.now() / 1_000;
    }

    /** Returns {@code plan} with proactive recovery enabled. */
    Plan withRecoveryEnabled(Plan plan) {
        List<RecoveryPolicy.Agent> agents = IntStream.range(0, agentKeys.size())
                .mapToObj(replica ->
                        new RecoveryPolicy.Agent(replica, agentKeys.get(replica).publicKey(), nowMillis()))
                .toList();
        return modifiedPlan(
                plan,
                plan.replicas(),
                new RecoveryPolicy(RECOVERY_PERIOD_SECONDS, 0, agents).restrictedTo(plan.replicas()));
    }

    /** Advances the recovery of {@code replica}, and returns whether it is over. */
    boolean advanceRecovery(int replica, AdminResult.EraStatus now) {
        Plan plan = now.plan().orElseThrow().plan();
        currentPlan = Optional.of(plan);
        Optional<RecoveryPolicy.Agent> agent = plan.recovery().agent(replica);
        if (nextKey.isPresent() && plan.keys().contains(nextKey.get().publicKey())) {
            hosts.reinstall(replica, nextKey.get(), now);
            world.hitProbe(CoverageProbes.REPLICA_RECOVERED);
            nextKey = Optional.empty();
            return true;
        }
        List<Integer> peers = plan.members().ids().stream()
                .filter(id -> id != replica
                        && !world.options().faultyReplicas().contains(id)
                        && !world.options().permanentlyDownReplicas().contains(id))
                .toList();
        int quorum = plan.members().quorum().quorum();
        if (agent.isEmpty() || peers.size() < quorum || mayAgreedTimeBeAhead()) {
            // A real agent would find no fault margin, or give up and restart its replica.
            return true;
        }
        if (nextKey.isEmpty()
                && nowMillis() >= plan.recovery().nextRenewalMillis(agent.get())
                && peers.stream().filter(hosts::isVoting).count() >= quorum) {
            hosts.stopUntilReinstall(replica);
            nextKey = Optional.of(world.newKey(NodeId.replica(replica)));
        }
        if (nextKey.isPresent() && now.boundary() == 0 && world.now() >= nextResendAtMicros) {
            nextResendAtMicros = world.now() + RESEND_INTERVAL_MICROS;
            submitPlan(
                    replica,
                    KeyRenewal.buildPlan(plan, replica, nextKey.get().publicKey(), peers.get(0), nowMillis()),
                    plan);
        }
        return false;
    }

    /** Replicas reject every renewal as expired while the agreed time is far ahead of the agents' clocks. */
    private boolean mayAgreedTimeBeAhead() {
        return world.options().faults().stream()
                        .filter(fault -> fault.kind() == NodeFault.Kind.STEP_CLOCK)
                        .map(NodeFault::targetId)
                        .distinct()
                        .count()
                > world.options().quorum().faulty();
    }

    /** Makes a thief of the replica's recovery key submit forbidden plans until the last fault ends. */
    public void stealRecoveryKey(int replica) {
        world.eventQueue().scheduleAfter(THIEF_INTERVAL_MICROS, () -> {
            currentPlan.ifPresent(
                    plan -> plan.recovery().agent(replica).ifPresent(agent -> submitForbiddenPlan(plan, agent)));
            if (world.now() < world.options().faultsEndMicros()) {
                stealRecoveryKey(replica);
            }
        });
    }

    /** Submits a plan that breaks exactly one of the rules for renewals. */
    private void submitForbiddenPlan(Plan plan, RecoveryPolicy.Agent agent) {
        int agentReplica = agent.replica();
        world.faultCounts().addToActive(NodeFault.Kind.STEAL_RECOVERY_KEY, agentReplica);
        int other = plan.members().ids().stream()
                .filter(id -> id != agentReplica)
                .findFirst()
                .orElseThrow();
        PublicKey key = world.newKey(NodeId.client(RecoveryAgentIds.clientId(agentReplica)))
                .publicKey();
        Plan legal = KeyRenewal.buildPlan(plan, agentReplica, key, other, nowMillis());
        RecoveryPolicy policy = legal.recovery();
        Plan forbidden = switch ((int) world.keyedRandom()
                .randomBetween(
                        RandomDecisionKind.KEY,
                        SplitMix64.mix(9, agentReplica),
                        sentCount,
                        0,
                        FORBIDDEN_PLAN_KINDS - 1)) {
            case 0 ->
                modifiedPlan(
                        legal,
                        KeyRenewal.buildPlan(legal, other, newUnusedKey(), agentReplica, 0)
                                .replicas(),
                        policy);
            case 1 ->
                modifiedPlan(
                        legal, legal.replicas(), new RecoveryPolicy(RECOVERY_PERIOD_SECONDS + 1, 0, policy.agents()));
            case 2 ->
                new Plan(
                        legal.era(),
                        legal.replicas(),
                        legal.parameters().toBuilder()
                                .batchOperationsMax(legal.parameters().batchOperationsMax() + 1)
                                .build(),
                        other,
                        legal.validUntilMillis(),
                        policy);
            case 3 -> KeyRenewal.buildPlan(plan, agentReplica, key, other, agent.renewedMillis() + 1);
            case 4 -> KeyRenewal.buildPlan(plan, agentReplica, key, other, nowMillis() + 3_600_000);
            case 5 ->
                KeyRenewal.buildPlan(
                        plan,
                        agentReplica,
                        world.genesis().registrations().get(0).key(),
                        other,
                        nowMillis());
            default -> KeyRenewal.buildPlan(plan, agentReplica, world.replicaKey(agentReplica), other, nowMillis());
        };
        world.hitProbe("a thief abuses a recovery key");
        submitPlan(agentReplica, forbidden, plan);
        if (!hasFlooded) {
            hasFlooded = true;
            // The first request exceeds the limit on approvals and keys. The later requests exceed it only together.
            int copiesMax = ApprovalVerifier.CHECKS_MAX / (1 + forbidden.keys().size());
            for (int i = 0; i < FLOOD_REQUESTS; i++) {
                submitCopies(agentReplica, forbidden, plan, i == 0 ? copiesMax + 1 : copiesMax);
            }
        }
    }

    private PublicKey newUnusedKey() {
        return world.newKey(NodeId.client(RecoveryAgentIds.LAST_ID)).publicKey();
    }

    private static Plan modifiedPlan(Plan plan, List<ClusterConfig.ReplicaInfo> replicas, RecoveryPolicy policy) {
        return new Plan(plan.era(), replicas, plan.parameters(), plan.firstPrimary(), plan.validUntilMillis(), policy);
    }

    private void submitPlan(int replica, Plan plan, Plan before) {
        submitCopies(replica, plan, before, 1);
    }

    private void submitCopies(int replica, Plan plan, Plan before, int copies) {
        NodeKey key = agentKeys.get(replica);
        Bytes operation = new AdminOperation.AdoptPlan(plan.approve(world.clusterId(), List.of(key.signer()))).encode();
        long epoch = nowMillis() << 20 | ++sentCount;
        Message request = key.sealer()
                .seal(new Request(
                        RecoveryAgentIds.clientId(replica), epoch, 1, 1, -1, Collections.nCopies(copies, operation)))
                .message();
        for (int to : before.members().ids()) {
            world.network().send(endpoints.get(replica), NodeId.replica(to), request, 0);
        }
    }
}
