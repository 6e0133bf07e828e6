package io.pbft.simulator;

import io.pbft.protocol.MessageType;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.Topology;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Combinations of faults that have exposed bugs or are likely to. Each scenario adds one combination to the options and
 * randomizes the details. It returns the virtual time in microseconds at which the network stabilizes, or 0 if the
 * network is always stable. Not thread-safe.
 */
final class FaultScenarios {
    /** Generates a random number in an inclusive range. */
    interface RandomRange {
        long between(long min, long max);
    }

    /** A time that is longer than any run but still valid in an option. */
    private static final long FOREVER_MICROS = 3_600_000_000L;

    private final SimOptions.Builder options;
    private final int replicas;
    private final RandomRange random;
    private final long requestTimeoutMicros;

    FaultScenarios(SimOptions.Builder options, int replicas, RandomRange random) {
        this.options = options;
        this.replicas = replicas;
        this.random = random;
        this.requestTimeoutMicros = 1_000L * options.parameters.requestTimeoutMillis();
    }

    private boolean chance(int percent) {
        return random.between(0, 99) < percent;
    }

    private int randomReplica() {
        return (int) random.between(0, replicas - 1L);
    }

    /** Partitions {@code alone} from all its peers. */
    private void isolateReplica(int alone, long from, long to) {
        SortedSet<Integer> others = new TreeSet<>();
        for (int i = 0; i < replicas; i++) {
            others.add(i);
        }
        others.remove(alone);
        options.partitions.add(new Partition(from, to, List.of(new TreeSet<>(List.of(alone)), others)));
    }

    private void dropMessages(MessageType type, int minPercent, int maxPercent) {
        options.dropRateByType.put(type, random.between(minPercent, maxPercent) / 100.0);
    }

    private void makeByzantine(int replica, long fromMicros, String... names) {
        List<BehaviourSpec> specs = new ArrayList<>();
        for (String name : names) {
            specs.add(new BehaviourSpec(name, "", fromMicros, fromMicros == 0 ? Long.MAX_VALUE : FOREVER_MICROS));
        }
        options.byzantineReplicas.put(replica, specs);
    }

    /**
     * Isolates replicas one at a time, each for about the duration of a view change, while votes are dropped. The same
     * sequence number then prepares in different views at different replicas, so their certificates differ.
     */
    long isolateOneAtATime(long horizonMicros) {
        long now = random.between(0, horizonMicros / 2);
        boolean inOrder = chance(50);
        int turn = randomReplica();
        for (long left = random.between(2, 8); left > 0; left--) {
            long end = now + random.between(requestTimeoutMicros / 3, 5 * requestTimeoutMicros / 2);
            isolateReplica(turn, now, end);
            turn = inOrder ? (turn + 1) % replicas : randomReplica();
            now = end + (chance(30) ? random.between(0, requestTimeoutMicros) : 0);
        }
        if (chance(70)) {
            dropMessages(MessageType.PREPARE, 20, 90);
        }
        if (chance(60)) {
            dropMessages(MessageType.COMMIT, 30, 90);
        }
        if (chance(20)) {
            dropMessages(MessageType.DECISION, 50, 100);
        }
        if (chance(40)) {
            useFrequentCheckpoints();
        }
        switch ((int) random.between(0, 4)) {
            case 0, 1 -> makeByzantine(randomReplica(), 0, "conflicting-view-change");
            case 2 -> makeByzantine(randomReplica(), 0, "sequence-jump");
            // Leaves exactly a quorum.
            case 3 -> makeByzantine(randomReplica(), now, "mute");
            default -> {}
        }
        options.thinkTimeMicros = Math.max(1_000, now * options.clients / 48);
        return now;
    }

    /**
     * A Byzantine replica returns stale reads while COMMITs are dropped and replicas are occasionally partitioned from
     * their peers, but not from clients. Correct replicas therefore lag and could return the same stale values.
     */
    long staleReads(long horizonMicros) {
        options.workload = Workload.KV;
        options.clients = (int) random.between(2, 5);
        options.readShare = random.between(30, 70) / 100.0;
        makeByzantine(randomReplica(), 0, "lie-read");
        dropMessages(MessageType.COMMIT, 30, 80);
        if (chance(50)) {
            dropMessages(MessageType.DECISION, 50, 100);
        }
        long end = horizonMicros + random.between(0, horizonMicros);
        for (long left = random.between(0, 4); left > 0; left--) {
            long from = random.between(0, end);
            isolateReplica(randomReplica(), from, from + random.between(0, requestTimeoutMicros));
        }
        options.thinkTimeMicros = random.between(2_000, Math.max(2_000, end * options.clients / 48));
        return end;
    }

    /**
     * A replica loses its disk, and with it its votes. Two other replicas are isolated before and after the loss, so
     * they have seen different messages.
     *
     * @param withByzantine whether a second replica misreports its state after the loss. Two replicas are then faulty, one
     *     of which cannot vote. If that exceeds f, the cluster may stall but must remain safe.
     */
    long diskLoss(long horizonMicros, boolean withByzantine) {
        int wipedReplica = randomReplica();
        int byzantine = (wipedReplica + 1 + (int) random.between(0, replicas - 2L)) % replicas;
        long at = random.between(horizonMicros / 8, horizonMicros);
        options.addFault(NodeFault.Kind.LOSE_DISK, wipedReplica, at);
        String extraBehaviour = chance(50) ? "silent" : "random";
        if (withByzantine) {
            makeByzantine(byzantine, at, "conflicting-view-change", extraBehaviour);
        }
        long end = at + random.between(2 * requestTimeoutMicros, 8 * requestTimeoutMicros);
        List<Integer> others = new ArrayList<>();
        for (int i = 0; i < replicas; i++) {
            if (i != wipedReplica && i != byzantine) {
                others.add(i);
            }
        }
        int first = (int) random.between(0, others.size() - 1L);
        int early = others.get(first);
        others.subList(first, first + 1).clear();
        int late = others.get((int) random.between(0, others.size() - 1L));
        isolateReplica(early, random.between(0, at), at + random.between(0, requestTimeoutMicros / 2));
        if (chance(80)) {
            isolateReplica(late, at, end);
        }
        options.thinkTimeMicros = Math.max(1_000, at * options.clients / 40);
        return end;
    }

    /** Blocks progress until every timeout has backed off to its maximum. */
    long longOutage() {
        long end = random.between(15_000_000, 40_000_000);
        if (chance(30)) {
            options.dropRate = random.between(50, 90) / 100.0;
        } else {
            // Every view change reaches a quorum, but no view ever starts.
            options.dropRateByType.put(MessageType.PROPOSAL, 1.0);
            options.dropRateByType.put(MessageType.NEW_VIEW, 1.0);
        }
        options.thinkTimeMicros = random.between(1_000, end * options.clients / 48);
        return end;
    }

    /**
     * Isolates a replica until it falls behind the log window and needs a state transfer, partly from a Byzantine peer.
     */
    long laggingReplica(long horizonMicros) {
        int late = randomReplica();
        int byzantine = (late + 1 + (int) random.between(0, replicas - 2L)) % replicas;
        makeByzantine(byzantine, 0, "bad-state-chunk", chance(50) ? "bad-checkpoint" : "replay");
        long from = random.between(0, horizonMicros / 4);
        long end = from + random.between(horizonMicros / 2, 2 * horizonMicros);
        isolateReplica(late, from, end);
        useFrequentCheckpoints();
        options.thinkTimeMicros = Math.max(1_000, end * options.clients / 60);
        return end;
    }

    /** Restarts replicas from frequent checkpoints, singly or all together, while old messages are replayed. */
    long restartAndReplay(long horizonMicros) {
        useFrequentCheckpoints();
        long end = horizonMicros;
        for (long i = random.between(1, 6); i > 0; i--) {
            long at = random.between(horizonMicros / 10, horizonMicros);
            boolean all = chance(30);
            int chosenReplica = randomReplica();
            for (int replica = 0; replica < replicas; replica++) {
                if (all || replica == chosenReplica) {
                    long back = at + random.between(1_000, 200_000);
                    options.addFault(NodeFault.Kind.CRASH, replica, at);
                    options.addFault(NodeFault.Kind.RESTART, replica, back);
                    end = Math.max(end, back);
                }
            }
        }
        makeByzantine(randomReplica(), 0, "replay", chance(50) ? "equivocate" : "bad-time");
        if (options.clients > 1 && chance(50)) {
            options.byzantineClients.put(
                    options.clients - 1, List.of(new BehaviourSpec("replay", "", 0, Long.MAX_VALUE)));
        }
        if (chance(50)) {
            // Clients then retransmit executed requests after the replicas have restarted.
            dropMessages(MessageType.REPLY, 30, 95);
        }
        options.duplicateRate = random.between(0, 30) / 100.0;
        options.tailLatencyRate = random.between(0, 20) / 100.0;
        if (chance(40)) {
            options.diskMaxMicros = random.between(5_000, 80_000);
        }
        return end;
    }

    /**
     * The first primary fails. During the view change, replicas with slow disks crash and restart, singly or all
     * together, sometimes between two journal writes. The next primary may be Byzantine.
     */
    long crashDuringViewChange(long horizonMicros) {
        if (chance(50)) {
            useFrequentCheckpoints();
        }
        long diskMicros = random.between(5_000, 80_000);
        options.diskMaxMicros = diskMicros;
        long at = random.between(0, horizonMicros / 2);
        long end = at;
        long rounds = random.between(1, 3);
        for (int first = 0; first < rounds; first++) {
            long left = at + requestTimeoutMicros;
            isolateReplica(first, at, left + random.between(0, requestTimeoutMicros));
            // VIEW-CHANGE, NEW-VIEW and the resulting votes need three writes and two messages.
            long change = 3 * diskMicros + 2 * options.latencyMaxMicros + requestTimeoutMicros / 8;
            boolean all = chance(30);
            for (int replica = 0; replica < replicas; replica++) {
                long died = left + random.between(0, change);
                // Some replicas crash repeatedly, each time slightly later in the view change.
                for (long times = all || chance(40) ? random.between(1, 4) : 0; times > 0; times--) {
                    long back = died + random.between(1_000, 50_000);
                    options.addFault(NodeFault.Kind.CRASH, replica, died);
                    options.addFault(NodeFault.Kind.RESTART, replica, back);
                    end = Math.max(end, back);
                    died = back + random.between(1_000, 1_000 + change / 2);
                }
            }
            end = Math.max(end, left + requestTimeoutMicros);
            at = left + change + random.between(0, 2 * requestTimeoutMicros);
        }
        if (chance(60)) {
            makeByzantine(
                    (int) random.between(1, rounds), 0, "equivocate", chance(50) ? "sequence-jump" : "bad-new-view");
        }
        options.thinkTimeMicros = Math.max(1_000, end * options.clients / 48);
        if (chance(50)) {
            // Leaves batches prepared but undecided, so the next view has to carry them over.
            dropMessages(MessageType.COMMIT, 30, 90);
            dropMessages(MessageType.DECISION, 30, 90);
        }
        return end;
    }

    /**
     * A replica misses several checkpoints and returns when the first primary fails. It takes part in a view change
     * whose new view starts beyond its log and has a Byzantine primary. With a slow disk, it may crash before it has
     * persisted the new view.
     */
    long returnToByzantinePrimary(long horizonMicros) {
        useFrequentCheckpoints();
        int late = (int) random.between(2, replicas - 1L);
        long fails = random.between(horizonMicros / 4, horizonMicros);
        long back = fails + random.between(0, 2 * requestTimeoutMicros);
        isolateReplica(late, random.between(0, fails / 2), back);
        long end = back + random.between(requestTimeoutMicros, 4 * requestTimeoutMicros);
        isolateReplica(0, fails, end);
        makeByzantine(1, 0, "sequence-jump", chance(50) ? "equivocate" : "bad-time");
        if (chance(60)) {
            options.diskMaxMicros = random.between(5_000, 80_000);
            long died = back + random.between(0, 2 * requestTimeoutMicros);
            long again = died + random.between(1_000, 100_000);
            options.addFault(NodeFault.Kind.CRASH, late, died);
            options.addFault(NodeFault.Kind.RESTART, late, again);
            end = Math.max(end, again);
        }
        options.thinkTimeMicros = Math.max(1_000, fails * options.clients / 40);
        return end;
    }

    /**
     * A replica misses more than a log window. On its return it immediately votes beyond its old position while a slow
     * state transfer runs, and crashes one or more times. The primary is then isolated, so the peers need this
     * replica's VIEW-CHANGE.
     */
    long crashDuringTransfer(long horizonMicros) {
        useFrequentCheckpoints();
        int late = (int) random.between(1, replicas - 1L);
        long back = random.between(horizonMicros / 2, horizonMicros);
        isolateReplica(late, random.between(0, back / 4), back);
        dropMessages(MessageType.STATE_NODES, 50, 95);
        if (chance(50)) {
            // Leaves batches prepared but undecided, so the next view has to carry them over.
            dropMessages(MessageType.COMMIT, 30, 80);
            dropMessages(MessageType.DECISION, 30, 80);
        }
        long died = back + random.between(0, requestTimeoutMicros);
        long end = died;
        for (long times = random.between(1, 3); times > 0; times--) {
            end = died + random.between(1_000, 50_000);
            options.addFault(NodeFault.Kind.CRASH, late, died);
            options.addFault(NodeFault.Kind.RESTART, late, end);
            died = end + random.between(1_000, requestTimeoutMicros / 2);
        }
        long fails = Math.max(back, end - random.between(0, requestTimeoutMicros / 2));
        end = Math.max(end, fails + random.between(requestTimeoutMicros, 3 * requestTimeoutMicros));
        isolateReplica(0, fails, end);
        options.thinkTimeMicros = Math.max(1_000, back * options.clients / 40);
        return end;
    }

    /**
     * One replica starts late and needs a slow state transfer, a second has crashed permanently, and the remaining
     * replicas restart once or twice during the transfer. Only they have the checkpoint that the late replica needs,
     * and they need its vote.
     */
    long restartPeersDuringTransfer(long horizonMicros) {
        useFrequentCheckpoints();
        int late = (int) random.between(1, replicas - 1L);
        int dead = (late + 1 + (int) random.between(0, replicas - 2L)) % replicas;
        long back = random.between(horizonMicros / 2, horizonMicros);
        options.addFault(NodeFault.Kind.CRASH, late, 0);
        options.addFault(NodeFault.Kind.RESTART, late, back);
        options.addFault(NodeFault.Kind.CRASH, dead, back - random.between(0, 20_000));
        dropMessages(MessageType.STATE_NODES, 100, 100);
        long end = back;
        for (long times = random.between(1, 2); times > 0; times--) {
            long at = end + random.between(requestTimeoutMicros / 2, 2 * requestTimeoutMicros);
            for (int replica = 0; replica < replicas; replica++) {
                if (replica != late && replica != dead) {
                    options.addFault(chance(50) ? NodeFault.Kind.CRASH : NodeFault.Kind.STOP, replica, at);
                    options.addFault(NodeFault.Kind.RESTART, replica, at + 50_000);
                }
            }
            end = at + 50_000;
        }
        options.thinkTimeMicros = Math.max(1_000, back * options.clients / 30);
        return end + random.between(0, requestTimeoutMicros);
    }

    /**
     * Votes are dropped, so each replica misses different messages. Just before the network stabilizes, one replica
     * (often the primary) crashes permanently and a second restarts. The second has executed more than its peers, but
     * has lost the certificates that prove it.
     */
    long restartAfterLostVotes(long horizonMicros) {
        int interval = (int) random.between(1, 3);
        setParameters(interval, (int) random.between(2L * interval + 2, 8), 4, options.parameters.batchOperationsMax());
        int dead = chance(60) ? 0 : randomReplica();
        int wipedReplica = (dead + 1 + (int) random.between(0, replicas - 2L)) % replicas;
        dropMessages(MessageType.PREPARE, 20, 60);
        dropMessages(MessageType.COMMIT, 30, 70);
        dropMessages(MessageType.DECISION, 30, 100);
        if (chance(70)) {
            dropMessages(MessageType.PROPOSAL, 10, 60);
        }
        long end = random.between(horizonMicros / 4, horizonMicros);
        options.addFault(NodeFault.Kind.CRASH, dead, Math.max(0, end - random.between(10_000, 100_000)));
        long died = Math.max(0, end - random.between(0, 30_000));
        options.addFault(NodeFault.Kind.CRASH, wipedReplica, died);
        options.addFault(NodeFault.Kind.RESTART, wipedReplica, died + random.between(10_000, 60_000));
        options.thinkTimeMicros = Math.max(1_000, end * options.clients / 30);
        return end;
    }

    /**
     * A replica is offline while the cluster agrees on the end of the era. It returns either after the next era has
     * started, or shortly before the boundary, just as a peer crashes. In the latter case the era, which has a
     * Byzantine primary, cannot end until the returning replica completes a slow state transfer.
     */
    long missEraBoundary(long horizonMicros) {
        // With a pipeline depth of one, reaching the boundary takes long enough for a crash to occur.
        setParameters(3, (int) random.between(8, 12), 1, options.parameters.batchOperationsMax());
        options.parameters = ParameterFields.withOverrides(options.parameters, Map.of("statusIntervalMillis", 50));
        int late = (int) random.between(1, replicas - 1L);
        long eraEndMicros = random.between(horizonMicros / 4, horizonMicros);
        long left = random.between(0, eraEndMicros / 2);
        boolean isOver = chance(40);
        long back = eraEndMicros
                + (isOver
                        ? random.between(100_000, 100_000 + 2 * requestTimeoutMicros)
                        : random.between(5, 25) * options.latencyMaxMicros);
        scheduleEraChange(eraEndMicros);
        if (chance(50)) {
            isolateReplica(late, left, back);
        } else {
            options.addFault(NodeFault.Kind.CRASH, late, left);
            options.addFault(NodeFault.Kind.RESTART, late, back);
        }
        long end = back + random.between(requestTimeoutMicros, 3 * requestTimeoutMicros);
        if (!isOver) {
            int other = late == 1 ? 2 : late - 1;
            options.addFault(NodeFault.Kind.CRASH, other, back);
            options.addFault(NodeFault.Kind.RESTART, other, end);
        }
        dropMessages(MessageType.STATE_NODES, 60, 98);
        makeByzantine(0, 0, "beyond-border");
        options.thinkTimeMicros = Math.max(1_000, back * options.clients / 40);
        return end;
    }

    /** A replica loses its disk soon after an era starts, and with it its votes in this era and the previous era. */
    long loseDiskAfterBoundary(long horizonMicros) {
        useFrequentCheckpoints();
        long eraEndMicros = random.between(0, horizonMicros / 2);
        scheduleEraChange(eraEndMicros);
        long at = eraEndMicros + random.between(100_000, horizonMicros);
        options.addFault(NodeFault.Kind.LOSE_DISK, randomReplica(), at);
        options.thinkTimeMicros = Math.max(1_000, at * options.clients / 40);
        return at;
    }

    private void scheduleEraChange(long atMicros) {
        int interval = (int) random.between(3, 6);
        options.addFault(
                NodeFault.Kind.CHANGE_PARAMETERS,
                0,
                atMicros,
                "checkpointInterval=" + interval + ",window=" + random.between(2L * interval + 2, 4L * interval));
    }

    private void useFrequentCheckpoints() {
        int depth = Math.min(options.parameters.pipelineDepth(), 6);
        setParameters(3, (int) random.between(6, 9), depth, options.parameters.batchOperationsMax());
    }

    private void setParameters(int checkpointInterval, int window, int pipelineDepth, int batchOperationsMax) {
        options.parameters = ParameterFields.withOverrides(
                options.parameters,
                Map.of(
                        "checkpointInterval", checkpointInterval,
                        "window", window,
                        "pipelineDepth", pipelineDepth,
                        "batchOperationsMax", batchOperationsMax));
    }

    /**
     * No faults occur. The cluster is either overloaded or idle for long periods, and neither justifies a view change.
     */
    long faultFree() {
        setParameters(options.parameters.checkpointInterval(), options.parameters.window(), 1, 1);
        options.topology = Topology.LAN;
        options.latencyMinMicros = requestTimeoutMicros / 20;
        options.latencyMaxMicros = requestTimeoutMicros / 9;
        options.diskMaxMicros = 500;
        options.clients = (int) random.between(2, 4);
        boolean busy = chance(60);
        options.thinkTimeMicros = busy
                ? random.between(1_000, 20_000)
                : random.between(requestTimeoutMicros, 3 * requestTimeoutMicros) * options.clients;
        return 0;
    }
}
