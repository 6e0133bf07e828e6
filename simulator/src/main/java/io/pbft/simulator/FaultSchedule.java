package io.pbft.simulator;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.simulator.byzantine.Intruder;
import io.pbft.simulator.check.Probes;
import io.pbft.simulator.node.AdministratorNode;
import io.pbft.simulator.node.ClientNode;
import io.pbft.simulator.node.ReplicaNode;
import io.pbft.simulator.node.World;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Injects the node faults in a run's options at their scheduled times. Not thread-safe. */
final class FaultSchedule {
    private final SimOptions options;
    private final World world;
    private final List<ReplicaNode> replicas;
    private final List<ClientNode> clients;
    private final Optional<AdministratorNode> administrators;
    private final Processes processes;
    private final Optional<Intruder> intruder;

    FaultSchedule(
            SimOptions options,
            World world,
            List<ReplicaNode> replicas,
            List<ClientNode> clients,
            Optional<AdministratorNode> administrators,
            Processes processes) {
        this.options = options;
        this.world = world;
        this.replicas = replicas;
        this.clients = clients;
        this.administrators = administrators;
        this.processes = processes;
        this.intruder =
                options.has(NodeFault.Kind.BREAK_IN) ? Optional.of(new Intruder(world, replicas)) : Optional.empty();
    }

    /** Starts the replicas that run from the beginning. */
    void start() {
        for (ReplicaNode replica : replicas) {
            processes.watch(replica);
            if (!startsLate(replica)) {
                replica.start(false);
            }
        }
        replicas.forEach(processes::tellWhoIsAbsent);
    }

    /** Starts the initial clients, and schedules the remaining clients and all faults. */
    void begin() {
        for (ClientNode client : clients) {
            options.joinsMicros(client.index())
                    .ifPresentOrElse(at -> world.events().at(at, () -> joins(client)), client::start);
        }
        for (NodeFault fault : options.faults()) {
            if (!isAbsence(fault)) {
                Runnable beginning = beginning(fault);
                world.events().at(fault.atMicros(), () -> {
                    world.probe(Probes.fault(fault.kind()));
                    beginning.run();
                });
                if (fault.kind().lasts()) {
                    world.events().at(fault.untilMicros(), end(fault));
                }
            }
        }
    }

    private void joins(ClientNode client) {
        client.start();
        tellAdministrators(NodeFault.Kind.ADD_CLIENT, client.index());
    }

    private void tellAdministrators(NodeFault.Kind kind, int node) {
        administrators.orElseThrow().tell(kind, node);
    }

    /** A crash at time zero means that the replica's process starts later than its peers. */
    private static boolean isAbsence(NodeFault fault) {
        return fault.kind() == NodeFault.Kind.CRASH && fault.atMicros() == 0;
    }

    private boolean startsLate(ReplicaNode node) {
        return node.index() >= options.replicas()
                || options.faults().stream().anyMatch(fault -> isAbsence(fault) && fault.replica() == node.index());
    }

    private ReplicaNode replica(NodeFault fault) {
        return replicas.get(fault.replica());
    }

    private Runnable beginning(NodeFault fault) {
        return switch (fault.kind()) {
            case CRASH -> () -> processes.goes(replica(fault), replica(fault)::crash);
            case STOP -> () -> processes.stops(replica(fault));
            case RESTART -> () -> processes.comes(replica(fault));
            case PAUSE -> replica(fault)::pause;
            case FAIL_DISK -> () -> replica(fault).health().failing(true);
            case SLOW_DISK -> () -> replica(fault).health().slow(true);
            case STALL_STATE -> () -> replica(fault).health().stallState(fault.untilMicros());
            case LOSE_DISK ->
                () -> {
                    processes.goes(replica(fault), replica(fault)::loseDisk);
                    replica(fault).start(true);
                    processes.tellOthers(replica(fault), true);
                };
            case CORRUPT_DISK -> () -> replica(fault).disk().corruptNext();
            case MISDIRECT_DISK -> () -> replica(fault).disk().misdirect();
            case CONFIGURE -> () -> configure(fault);
            // Clocks read their steps directly from the options, so a step only needs to be traced here.
            case STEP_CLOCK -> () -> tell(fault, replica(fault).name());
            case STEP_CLIENT_CLOCK ->
                () -> tell(fault, clients.get(fault.replica()).name());
            case RESTART_CLIENT -> clients.get(fault.replica())::restart;
            // Handled in begin(), which notifies the administrators when each added client joins.
            case ADD_CLIENT -> () -> {};
            case REVOKE_CLIENT,
                    ROTATE_CLIENT,
                    CHANGE_RIGHTS,
                    ROTATE_ADMINISTRATOR,
                    ACTIVATE_VERSION,
                    REPLACE_REPLICA,
                    ROTATE_REPLICA,
                    RECOVER_REPLICA -> () -> tellAdministrators(fault.kind(), fault.replica());
            case BREAK_IN -> () -> intruder.orElseThrow().breakInto(replica(fault));
            case STEAL_RECOVERY_KEY ->
                () -> administrators.orElseThrow().agents().steal(fault.replica());
            case CHANGE_PARAMETERS ->
                () -> administrators
                        .orElseThrow()
                        .tellToChange(parameters -> ParameterFields.with(parameters, fault.settings()));
        };
    }

    private Runnable end(NodeFault fault) {
        return switch (fault.kind()) {
            case PAUSE -> replica(fault)::resume;
            case SLOW_DISK -> () -> replica(fault).health().slow(false);
            // The stalled writes are already scheduled for this moment.
            case STALL_STATE -> () -> {};
            case FAIL_DISK ->
                () -> {
                    replica(fault).health().failing(false);
                    if (replica(fault).wasStoppedByDisk()) {
                        replica(fault).start(replica(fault).wasDiskLost());
                        processes.tellOthers(replica(fault), true);
                    }
                };
            case CRASH,
                    STOP,
                    RESTART,
                    LOSE_DISK,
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
                    REPLACE_REPLICA,
                    ROTATE_REPLICA,
                    RECOVER_REPLICA,
                    BREAK_IN,
                    STEAL_RECOVERY_KEY,
                    CHANGE_PARAMETERS -> throw new IllegalStateException(fault.kind() + " has no end");
        };
    }

    /**
     * Mirrors the server's {@code TermsChange}. The new execution parameters apply after a sequence number that no
     * replica has reached.
     */
    private void configure(NodeFault fault) {
        if (replicas.stream().anyMatch(ReplicaNode::isUp) || options.borders() > 0) {
            world.trace().event("configure", "world", 0, 0, "refused, a replica runs: " + fault.argument());
            return;
        }
        tell(fault, "world");
        long after = 0;
        for (ReplicaNode replica : replicas) {
            List<ExecutionParameters> terms = replica.config().terms();
            after = Math.max(after, terms.get(terms.size() - 1).after() + 1);
            // A corrupt disk cannot be read, and its replica does not restart.
            after = Math.max(after, replica.correct() ? replica.reached() : 0);
        }
        for (ReplicaNode replica : replicas) {
            replica.configure(changed(replica.config(), fault, after));
        }
    }

    private static Config changed(Config config, NodeFault fault, long after) {
        Map<String, Integer> settings = fault.settings();
        int registered = settings.getOrDefault(NodeFault.CLIENTS, config.clients());
        settings.remove(NodeFault.CLIENTS);
        ProtocolParameters parameters = ParameterFields.with(config.parameters(), settings);
        List<ExecutionParameters> terms = new ArrayList<>(config.terms());
        boolean inState = config.founders().needed() > 0;
        ExecutionParameters next = ExecutionParameters.of(after, inState ? 0 : registered, parameters);
        if (!terms.get(terms.size() - 1).sameAs(next)) {
            terms.add(next);
        }
        return new Config(config.self(), config.quorum(), registered, parameters, terms, config.founders());
    }

    private void tell(NodeFault fault, String name) {
        String what = fault.kind().option().substring(2);
        world.trace().event(what, name, 0, 0, fault.argument());
    }
}
