package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.simulator.FaultScenarios.RandomRange;
import io.pbft.simulator.world.LinkCut;
import io.pbft.simulator.world.Topology;
import java.util.List;
import java.util.Map;

/**
 * Makes a replica diverge, restart or roll back at an era boundary, or miss it. A boundary normally lasts only a few
 * messages, so random faults rarely meet it. Here, Byzantine replicas prolong it, and the latency is nearly constant, so
 * that faults can be timed in sequence numbers. Not thread-safe.
 */
final class BoundaryScenario {
    private static final int STATUS_INTERVAL_MILLIS = 50;

    private final SimOptions.Builder options;
    private final RandomRange random;

    /** The approximate time to order one batch. */
    private final long batchMicros;

    /** The correct replica that the scenario is about. */
    private final int victim;

    BoundaryScenario(SimOptions.Builder options, RandomRange random) {
        this.options = options;
        this.random = random;
        this.batchMicros = random.between(10_000, 25_000);
        this.victim = (int) random.between(0, options.replicas - 1L);
    }

    private boolean chance(int percent) {
        return random.between(0, 99) < percent;
    }

    void addFaults() {
        int interval = (int) random.between(4, 7);
        int window = (int) random.between(2L * interval, 3L * interval);
        configureCluster(interval, window);
        long planAt = random.between(0, 10 * batchMicros);
        // The last interval with client requests starts at about this time, and the boundary is two intervals later.
        long lastRequestsAt =
                planAt + (window - 2L * interval + random.between(interval / 2 + 2L, interval + 4L)) * batchMicros;
        long boundaryAt = lastRequestsAt + 2L * interval * batchMicros;
        long end = boundaryAt + random.between(500_000, 1_500_000);
        options.gstMicros = Math.max(options.gstMicros, end);
        addEraChange(planAt);
        switch ((int) random.between(0, 4)) {
            case 0, 1 -> waitForAbsentPeer(planAt, boundaryAt, end);
            case 2, 3 -> divergeBeforeBoundary(lastRequestsAt, boundaryAt, end);
            default -> missBoundary(planAt, end);
        }
    }

    /** The victim signs the boundary and restarts while the era cannot end. */
    private void waitForAbsentPeer(long planAt, long boundaryAt, long end) {
        holdBoundary(end);
        options.addFault(NodeFault.Kind.CRASH, peer(1), random.between(0, planAt));
        options.addFault(NodeFault.Kind.RESTART, peer(1), end);
        addRestartsAndReads(victim, boundaryAt, end);
    }

    /** The victim reaches the boundary before it has compared its state, and restarts while it fetches the right one. */
    private void divergeBeforeBoundary(long lastRequestsAt, long boundaryAt, long end) {
        holdBoundary(end);
        long stalledUntil = boundaryAt + random.between(50_000, 200_000);
        options.addFault(NodeFault.Kind.STALL_STATE, victim, lastRequestsAt, stalledUntil);
        options.addFault(NodeFault.Kind.DIVERGE, victim, lastRequestsAt, end);
        options.dropRateByType.put(MessageType.STATE_NODES, random.between(70, 100) / 100.0);
        options.thinkTimeMicros = options.clients * batchMicros;
        options.readShare /= 2;
        addRestartsAndReads(victim, stalledUntil, end);
        if (chance(30)) {
            addRestartsAndReads(peer(1), boundaryAt, end);
        }
    }

    /** The victim is down until the next era, and at first receives messages from only one peer. */
    private void missBoundary(long planAt, long end) {
        long back = end - 4_000L * STATUS_INTERVAL_MILLIS;
        options.addFault(NodeFault.Kind.CRASH, victim, random.between(0, planAt));
        options.addFault(NodeFault.Kind.RESTART, victim, back);
        for (int distance = 2; distance < options.replicas; distance++) {
            options.linkCuts.add(new LinkCut(back, end, peer(distance), victim));
        }
        if (chance(75)) {
            options.byzantine(peer(1), "alter-proofs");
        }
    }

    /** Usually makes f replicas withhold their correct vote at the boundary, for a while or permanently. */
    private void holdBoundary(long end) {
        BehaviourSpec behaviour = new BehaviourSpec("bad-boundary", "", 0, chance(40) ? end : Long.MAX_VALUE);
        for (int i = chance(80) ? options.build().quorum().faulty() : 0; i > 0; i--) {
            options.byzantineReplicas.put(peer(1 + i), List.of(behaviour));
        }
    }

    private int peer(int distance) {
        return (victim + distance) % options.replicas;
    }

    private void configureCluster(int interval, int window) {
        options.parameters = ParameterFields.withOverrides(
                options.parameters,
                Map.of(
                        "checkpointInterval", interval,
                        "window", window,
                        "pipelineDepth", 1,
                        "statusIntervalMillis", STATUS_INTERVAL_MILLIS));
        options.topology = Topology.LAN;
        options.latencyMinMicros = batchMicros / 4;
        options.latencyMaxMicros = batchMicros / 3;
        options.diskMaxMicros = chance(50) ? 500 : batchMicros / 4;
        options.readShare = random.between(30, 80) / 100.0;
        options.thinkTimeMicros = options.clients * batchMicros * random.between(2, 6) / 2;
    }

    private void addEraChange(long atMicros) {
        int replica = (int) random.between(0, options.replicas - 1L);
        switch ((int) random.between(0, 3)) {
            case 0 -> options.addFault(NodeFault.Kind.ROTATE_REPLICA, replica, atMicros);
            case 1 -> options.addFault(NodeFault.Kind.REPLACE_REPLICA, replica, atMicros);
            default -> options.addFault(NodeFault.Kind.CHANGE_PARAMETERS, 0, atMicros, "pipelineDepth=2");
        }
    }

    /** Restarts a replica repeatedly. Clients restart too, because their waiting writes would hold back new reads. */
    private void addRestartsAndReads(int replica, long fromMicros, long toMicros) {
        long at = fromMicros + random.between(0, chance(50) ? 80_000 : 300_000);
        for (long left = random.between(1, 3); left > 0 && at < toMicros; left--) {
            long back = at + random.between(1_000, 30_000);
            options.addFault(NodeFault.Kind.CRASH, replica, at);
            options.addFault(NodeFault.Kind.RESTART, replica, back);
            for (int client = 0; client < options.clients; client++) {
                long rollbackAt = back + random.between(2_000, 6_000) * STATUS_INTERVAL_MILLIS;
                options.addFault(NodeFault.Kind.RESTART_CLIENT, client, rollbackAt);
            }
            at = back + random.between(20_000, 500_000);
        }
    }
}
