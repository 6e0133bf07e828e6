package io.pbft.simulator.node;

import io.pbft.crypto.Signer;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.Plan;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.SplitMix64;
import java.util.List;
import java.util.Optional;

/** Replaces replicas, rotates their keys, changes parameters and starts recoveries. Not thread-safe. */
final class EraTasks {
    private final World world;
    private final AdministratorNode admin;
    private final List<ClientNode> clients;
    private final ReplicaHosts hosts;
    private final EraPlanBuilder planBuilder;
    private final Optional<RecoveryAgentNodes> recoveryAgents;

    /** Whether the next new replica was started as a learner. */
    private boolean learnerStarted;

    EraTasks(World world, AdministratorNode admin, List<ClientNode> clients, ReplicaHosts hosts) {
        this.world = world;
        this.admin = admin;
        this.clients = clients;
        this.hosts = hosts;
        this.planBuilder = new EraPlanBuilder(world);
        boolean recovers = world.options().hasFault(NodeFault.Kind.RECOVER_REPLICA)
                || world.options().hasFault(NodeFault.Kind.STEAL_RECOVERY_KEY);
        this.recoveryAgents = recovers ? Optional.of(new RecoveryAgentNodes(world, hosts)) : Optional.empty();
    }

    RecoveryAgentNodes recoveryAgents() {
        return recoveryAgents.orElseThrow();
    }

    /** Each plan names the era that it creates, so a repeated plan is rejected and the administrators poll again. */
    void onEraStatus(AdminTask task, AdminResult.EraStatus now) {
        if (task.kind() == NodeFault.Kind.RECOVER_REPLICA) {
            advanceRecovery(task, now);
            return;
        }
        if (task.kind() == NodeFault.Kind.ROTATE_REPLICA && task.nextKey().isEmpty()) {
            hosts.stageNextEraKey(task.targetId(), task.generateNextKey(world, NodeId.replica(task.targetId())));
        }
        Optional<Plan> wanted =
                planBuilder.planForChange(task.kind(), task.targetId(), task.nextKey(), task.parameterChange(), now);
        if (wanted.isEmpty()) {
            if (task.kind() == NodeFault.Kind.REPLACE_REPLICA && hasNewReplicaJoined(now)) {
                hosts.stop(task.targetId());
                if (!learnerStarted) {
                    hosts.start(planBuilder.nextReplicaId(), now);
                }
                learnerStarted = false;
                planBuilder.advanceNextReplicaId();
            }
            admin.completeTask();
            if (now.number() > 0) {
                distributeClusterFile(now);
            }
        } else if (now.boundary() > 0) {
            admin.pollLater();
        } else if (task.kind() == NodeFault.Kind.REPLACE_REPLICA && awaitsNewReplica(now)) {
            admin.pollLater();
            if (!learnerStarted) {
                learnerStarted = true;
                hosts.start(planBuilder.nextReplicaId(), now);
            } else if ((randomBits(8, task, admin.currentTicket()) & 7) == 0) {
                // Occasionally cancel the pending plan. A later poll submits it again.
                List<Signer> signers = admin.chooseSigners(task.targetId());
                admin.submit(new AdminOperation.StagePlanForLearners(
                        planBuilder.unchangedPlan(now).approveAsPending(world.clusterId(), signers)));
            }
        } else {
            admin.pollLater();
            List<Signer> signers = admin.chooseSigners(task.targetId());
            // Usually let the new replica copy the state as a learner first, but sometimes skip that step.
            boolean waits = task.kind() == NodeFault.Kind.REPLACE_REPLICA
                    && (learnerStarted || (randomBits(7, task, admin.finishedTaskCount()) & 3) != 0);
            admin.submit(
                    waits
                            ? new AdminOperation.StagePlanForLearners(
                                    wanted.get().approveAsPending(world.clusterId(), signers))
                            : new AdminOperation.AdoptPlan(wanted.get().approve(world.clusterId(), signers)));
        }
    }

    private void distributeClusterFile(AdminResult.EraStatus now) {
        world.eras().distributeToClients(hosts.anyReplicaConfig(), now);
        clients.forEach(ClientNode::restart);
        admin.restartProcess();
    }

    /** Administrators only enable proactive recovery. The agent then needs none of their keys. */
    private void advanceRecovery(AdminTask task, AdminResult.EraStatus now) {
        boolean enabled = EraPlanBuilder.recoveryPolicy(now).isEnabled();
        if (enabled && recoveryAgents().advanceRecovery(task.targetId(), now)) {
            admin.completeTask();
            distributeClusterFile(now);
            return;
        }
        admin.pollLater();
        if (!enabled && now.boundary() == 0) {
            Plan plan = recoveryAgents().withRecoveryEnabled(planBuilder.unchangedPlan(now));
            admin.submit(new AdminOperation.AdoptPlan(
                    plan.approve(world.clusterId(), admin.chooseSigners(task.targetId()))));
        }
    }

    private boolean awaitsNewReplica(AdminResult.EraStatus now) {
        return now.waitingPlan()
                .filter(approved -> approved.plan().members().has(planBuilder.nextReplicaId()))
                .isPresent();
    }

    /** Returns whether the next new replica is a member. It is not if the replica to be replaced had already left. */
    private boolean hasNewReplicaJoined(AdminResult.EraStatus now) {
        return now.plan()
                .filter(approved -> approved.plan().members().has(planBuilder.nextReplicaId()))
                .isPresent();
    }

    private long randomBits(int decision, AdminTask task, long attempt) {
        return world.keyedRandom()
                .randomBits(RandomDecisionKind.KEY, SplitMix64.mix(decision, task.targetId()), attempt);
    }
}
