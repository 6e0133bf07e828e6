package io.pbft.simulator;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.simulator.byzantine.ReplicaKeyThief;
import io.pbft.simulator.check.CoverageProbes;
import io.pbft.simulator.node.AdministratorNode;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Injects the node faults in a run's options at their scheduled times. Not thread-safe. */
final class FaultSchedule {
    private final SimOptions options;
    private final World world;
    private final List<ReplicaNode> replicas;
    private final List<ClientNode> clients;
    private final Optional<AdministratorNode> administrators;
    private final ReplicaProcesses processes;
    private final Optional<ReplicaKeyThief> intruder;

    FaultSchedule(
            SimOptions options,
            World world,
            List<ReplicaNode> replicas,
            List<ClientNode> clients,
            Optional<AdministratorNode> administrators,
            ReplicaProcesses processes) {
        this.options = options;
        this.world = world;
        this.replicas = replicas;
        this.clients = clients;
        this.administrators = administrators;
        this.processes = processes;
        this.intruder = options.hasFault(NodeFault.Kind.BREAK_IN)
                ? Optional.of(new ReplicaKeyThief(world, replicas))
                : Optional.empty();
    }

    /** Starts the replicas that run from the beginning. */
    void startReplicas() {
        for (ReplicaNode replica : replicas) {
            processes.registerExitHandlers(replica);
            if (!options.hasFaultOn(NodeFault.Kind.INSTALL_JARS, replica.index())) {
                world.application().installJars(replica.name());
            }
            if (!startsLate(replica)) {
                replica.start(false);
            }
        }
        replicas.forEach(processes::reportAbsentPeers);
    }

    /** Starts the initial clients, and schedules the remaining clients and all faults. */
    void scheduleFaults() {
        for (ClientNode client : clients) {
            afterRegistration(() -> options.joinTimeMicros(client.index())
                    .ifPresentOrElse(
                            at -> world.eventQueue().scheduleAfter(at, () -> addClient(client)), client::start));
        }
        for (NodeFault fault : options.faults()) {
            if (isLateStart(fault)) {
                world.faultCounts().add(fault);
            } else {
                Runnable beginning = startAction(fault);
                Runnable schedule = () -> world.eventQueue().scheduleAfter(fault.atMicros(), () -> {
                    world.hitProbe(CoverageProbes.faultProbe(fault.kind()));
                    if (actsAtStart(fault)) {
                        world.faultCounts().add(fault);
                    }
                    beginning.run();
                });
                if (fault.kind().needsAdministrators() || fault.kind() == NodeFault.Kind.INSTALL_JARS) {
                    afterRegistration(schedule);
                } else {
                    schedule.run();
                }
                if (fault.kind().hasDuration()) {
                    world.eventQueue().scheduleAt(fault.untilMicros(), endAction(fault));
                }
            }
        }
    }

    /**
     * Under a charter, the workload starts once the clients are registered. Administrative changes count their time from
     * then, because they would otherwise often precede every operation.
     */
    private void afterRegistration(Runnable action) {
        administrators.ifPresentOrElse(node -> node.afterRegistration(action), action);
    }

    private void addClient(ClientNode client) {
        client.start();
        submitAdminTask(NodeFault.Kind.ADD_CLIENT, client.index());
    }

    private void submitAdminTask(NodeFault.Kind kind, int node) {
        administrators.orElseThrow().addTask(kind, node);
    }

    /** A crash at time zero means that the replica's process starts later than its peers. */
    private static boolean isLateStart(NodeFault fault) {
        return fault.kind() == NodeFault.Kind.CRASH && fault.atMicros() == 0;
    }

    private boolean startsLate(ReplicaNode node) {
        return node.index() >= options.replicas()
                || options.faults().stream().anyMatch(fault -> isLateStart(fault) && fault.targetId() == node.index());
    }

    private ReplicaNode targetReplica(NodeFault fault) {
        return replicas.get(fault.targetId());
    }

    /** Returns whether the fault has an immediate effect. Disks, clients and other components count later effects. */
    private boolean actsAtStart(NodeFault fault) {
        return switch (fault.kind()) {
            case CRASH, STOP -> targetReplica(fault).isAlive();
            case PAUSE -> targetReplica(fault).isUp();
            case RESTART -> !targetReplica(fault).isUp() || targetReplica(fault).isHandingOver();
            case INSTALL_JARS -> world.application().jars().size() > 1;
            case LOSE_DISK, LOSE_JOURNAL, STEP_CLOCK, STEP_CLIENT_CLOCK, RESTART_CLIENT -> true;
            default -> false;
        };
    }

    private Runnable startAction(NodeFault fault) {
        return switch (fault.kind()) {
            case CRASH -> () -> processes.stopAndNotifyPeers(targetReplica(fault), targetReplica(fault)::crash);
            case STOP -> () -> processes.stopGracefully(targetReplica(fault));
            case RESTART -> () -> processes.startAndNotifyPeers(targetReplica(fault));
            case PAUSE -> targetReplica(fault)::pause;
            case FAIL_DISK -> () -> targetReplica(fault).diskHealth().setFailing(true);
            case SLOW_DISK -> () -> targetReplica(fault).diskHealth().setSlow(true);
            case STALL_STATE -> () -> targetReplica(fault).diskHealth().stallStateWrites(fault.untilMicros());
            case LOSE_DISK -> () -> rejoinAfter(targetReplica(fault), targetReplica(fault)::loseDisk);
            case LOSE_JOURNAL -> () -> rejoinAfter(targetReplica(fault), targetReplica(fault)::loseJournal);
            // Processes read the period directly from the options.
            case DIVERGE -> () -> traceFault(fault, targetReplica(fault).name());
            case TRUST_REPLICA -> () -> clients.forEach(client -> client.trust(fault.targetId()));
            case CORRUPT_DISK -> () -> targetReplica(fault).journalDisk().corruptFutureWrites();
            case MISDIRECT_DISK -> () -> targetReplica(fault).journalDisk().misdirectFutureWrites();
            case CONFIGURE -> () -> applyOfflineConfiguration(fault);
            // Clocks read their steps directly from the options, so a step only needs to be traced here.
            case STEP_CLOCK -> () -> traceFault(fault, targetReplica(fault).name());
            case STEP_CLIENT_CLOCK ->
                () -> traceFault(fault, clients.get(fault.targetId()).name());
            case RESTART_CLIENT -> clients.get(fault.targetId())::restart;
            // Handled in begin(), which notifies the administrators when each added client joins.
            case ADD_CLIENT -> () -> {};
            case REVOKE_CLIENT,
                    ROTATE_CLIENT,
                    CHANGE_RIGHTS,
                    ROTATE_ADMINISTRATOR,
                    ACTIVATE_VERSION,
                    SET_QUOTA,
                    REPLACE_REPLICA,
                    ROTATE_REPLICA,
                    RECOVER_REPLICA -> () -> submitAdminTask(fault.kind(), fault.targetId());
            case INSTALL_JARS -> () -> installJars(fault);
            case BREAK_IN -> () -> intruder.orElseThrow().stealKeyOf(targetReplica(fault));
            case STEAL_RECOVERY_KEY ->
                () -> administrators.orElseThrow().recoveryAgents().stealRecoveryKey(fault.targetId());
            case CHANGE_PARAMETERS ->
                () -> administrators
                        .orElseThrow()
                        .addParameterChange(parameters -> ParameterFields.withOverrides(parameters, fault.settings()));
        };
    }

    private void installJars(NodeFault fault) {
        ReplicaNode replica = targetReplica(fault);
        traceFault(fault, replica.name());
        world.application().installJars(replica.name());
        if (replica.isWaitingForJar()) {
            processes.startAndNotifyPeers(replica);
        }
    }

    private void rejoinAfter(ReplicaNode replica, Runnable loss) {
        processes.stopAndNotifyPeers(replica, loss);
        replica.start(true);
        processes.notifyPeers(replica, true);
    }

    private void restartIfRunning(ReplicaNode replica) {
        if (replica.isUp() && !replica.isHandingOver()) {
            processes.stopAndNotifyPeers(replica, replica::stop);
            processes.startAndNotifyPeers(replica);
        }
    }

    private Runnable endAction(NodeFault fault) {
        return switch (fault.kind()) {
            case PAUSE -> targetReplica(fault)::resume;
            case DIVERGE -> () -> restartIfRunning(targetReplica(fault));
            case SLOW_DISK -> () -> targetReplica(fault).diskHealth().setSlow(false);
            // The stalled writes are already scheduled for this moment.
            case STALL_STATE -> () -> {};
            case FAIL_DISK ->
                () -> {
                    targetReplica(fault).diskHealth().setFailing(false);
                    if (targetReplica(fault).wasStoppedByDisk()) {
                        targetReplica(fault).start(targetReplica(fault).mustRejoin());
                        processes.notifyPeers(targetReplica(fault), true);
                    }
                };
            case CRASH,
                    STOP,
                    RESTART,
                    LOSE_DISK,
                    LOSE_JOURNAL,
                    TRUST_REPLICA,
                    CORRUPT_DISK,
                    MISDIRECT_DISK,
                    STEP_CLOCK,
                    CONFIGURE,
                    STEP_CLIENT_CLOCK,
                    RESTART_CLIENT,
                    ADD_CLIENT,
                    REVOKE_CLIENT,
                    ROTATE_CLIENT,
                    CHANGE_RIGHTS,
                    ROTATE_ADMINISTRATOR,
                    ACTIVATE_VERSION,
                    SET_QUOTA,
                    INSTALL_JARS,
                    REPLACE_REPLICA,
                    ROTATE_REPLICA,
                    RECOVER_REPLICA,
                    BREAK_IN,
                    STEAL_RECOVERY_KEY,
                    CHANGE_PARAMETERS -> throw new IllegalStateException(fault.kind() + " has no end");
        };
    }

    /**
     * Mirrors the server's {@code ExecutionParametersChange}. The new execution parameters apply after a sequence number that no
     * replica has reached.
     */
    private void applyOfflineConfiguration(NodeFault fault) {
        if (replicas.stream().anyMatch(ReplicaNode::isUp) || options.eraChangeCount() > 0) {
            world.trace().recordEvent("configure", "world", 0, 0, "refused, a replica runs: " + fault.argument());
            return;
        }
        traceFault(fault, "world");
        world.faultCounts().add(fault);
        long after = 0;
        for (ReplicaNode replica : replicas) {
            List<ExecutionParameters> parameterHistory = replica.config().terms();
            after = Math.max(
                    after, parameterHistory.get(parameterHistory.size() - 1).afterSeq() + 1);
            // A corrupt disk cannot be read, and its replica does not restart.
            after = Math.max(after, replica.isCorrect() ? replica.highWatermarkOnDisk() : 0);
        }
        for (ReplicaNode replica : replicas) {
            replica.setNextStartConfig(withSettings(replica.config(), fault, after));
        }
    }

    private static Config withSettings(Config config, NodeFault fault, long after) {
        ProtocolParameters parameters = ParameterFields.withOverrides(config.parameters(), fault.settings());
        List<ExecutionParameters> parameterHistory = new ArrayList<>(config.terms());
        ExecutionParameters next = ExecutionParameters.of(after, 0, parameters);
        if (!parameterHistory.get(parameterHistory.size() - 1).hasSameValues(next)) {
            parameterHistory.add(next);
        }
        return new Config(
                config.self(), config.quorum(), config.clients(), parameters, parameterHistory, config.founders());
    }

    private void traceFault(NodeFault fault, String name) {
        String faultName = fault.kind().option().substring(2);
        world.trace().recordEvent(faultName, name, 0, 0, fault.argument());
    }
}
