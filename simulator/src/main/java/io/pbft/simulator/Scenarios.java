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
final class Scenarios {
    /** Generates a random number in an inclusive range. */
    interface Chance {
        long between(long min, long max);
    }

    /** A time that is longer than any run but still valid in an option. */
    private static final long FOR_EVER_MICROS = 3_600_000_000L;

    private final SimOptions.Builder options;
    private final int replicas;
    private final Chance chance;
    private final long requestMicros;

    Scenarios(SimOptions.Builder options, int replicas, Chance chance) {
        this.options = options;
        this.replicas = replicas;
        this.chance = chance;
        this.requestMicros = 1_000L * options.parameters.requestTimeoutMillis();
    }

    private boolean chance(int percent) {
        return chance.between(0, 99) < percent;
    }

    private int replica() {
        return (int) chance.between(0, replicas - 1L);
    }

    /** Partitions {@code alone} from all its peers. */
    private void isolate(int alone, long from, long to) {
        SortedSet<Integer> others = new TreeSet<>();
        for (int i = 0; i < replicas; i++) {
            others.add(i);
        }
        others.remove(alone);
        options.partitions.add(new Partition(from, to, List.of(new TreeSet<>(List.of(alone)), others)));
    }

    private void lose(MessageType type, int minPercent, int maxPercent) {
        options.dropTypes.put(type, chance.between(minPercent, maxPercent) / 100.0);
    }

    private void lie(int replica, long fromMicros, String... names) {
        List<BehaviourSpec> specs = new ArrayList<>();
        for (String name : names) {
            specs.add(new BehaviourSpec(name, "", fromMicros, fromMicros == 0 ? Long.MAX_VALUE : FOR_EVER_MICROS));
        }
        options.byzantine.put(replica, specs);
    }

    /**
     * Isolates replicas one at a time, each for about the duration of a view change, while votes are dropped. The same
     * sequence number then prepares in different views at different replicas, so their certificates differ.
     */
    long isolateInTurn(long horizonMicros) {
        long now = chance.between(0, horizonMicros / 2);
        boolean inOrder = chance(50);
        int turn = replica();
        for (long left = chance.between(2, 8); left > 0; left--) {
            long end = now + chance.between(requestMicros / 3, 5 * requestMicros / 2);
            isolate(turn, now, end);
            turn = inOrder ? (turn + 1) % replicas : replica();
            now = end + (chance(30) ? chance.between(0, requestMicros) : 0);
        }
        if (chance(70)) {
            lose(MessageType.PREPARE, 20, 90);
        }
        if (chance(60)) {
            lose(MessageType.COMMIT, 30, 90);
        }
        if (chance(20)) {
            lose(MessageType.DECISION, 50, 100);
        }
        if (chance(40)) {
            checkpointOften();
        }
        switch ((int) chance.between(0, 4)) {
            case 0, 1 -> lie(replica(), 0, "conflicting-view-change");
            case 2 -> lie(replica(), 0, "sequence-jump");
            // Leaves exactly a quorum.
            case 3 -> lie(replica(), now, "mute");
            default -> {}
        }
        options.thinkMicros = Math.max(1_000, now * options.clients / 48);
        return now;
    }

    /**
     * A Byzantine replica returns stale reads while COMMITs are dropped and replicas are occasionally partitioned from
     * their peers, but not from clients. Correct replicas therefore lag and could return the same stale values.
     */
    long lieToReaders(long horizonMicros) {
        options.workload = Workload.KV;
        options.clients = (int) chance.between(2, 5);
        options.readShare = chance.between(30, 70) / 100.0;
        lie(replica(), 0, "lie-read");
        lose(MessageType.COMMIT, 30, 80);
        if (chance(50)) {
            lose(MessageType.DECISION, 50, 100);
        }
        long end = horizonMicros + chance.between(0, horizonMicros);
        for (long left = chance.between(0, 4); left > 0; left--) {
            long from = chance.between(0, end);
            isolate(replica(), from, from + chance.between(0, requestMicros));
        }
        options.thinkMicros = chance.between(2_000, Math.max(2_000, end * options.clients / 48));
        return end;
    }

    /**
     * A replica loses its disk, and with it its votes. Two other replicas are isolated before and after the loss, so
     * they have seen different messages.
     *
     * @param withLiar whether a second replica misreports its state after the loss. Two replicas are then faulty, one
     *     of which cannot vote. If that exceeds f, the cluster may stall but must remain safe.
     */
    long loseMemory(long horizonMicros, boolean withLiar) {
        int forgetful = replica();
        int liar = (forgetful + 1 + (int) chance.between(0, replicas - 2L)) % replicas;
        long at = chance.between(horizonMicros / 8, horizonMicros);
        options.fault(NodeFault.Kind.LOSE_DISK, forgetful, at);
        String besides = chance(50) ? "silent" : "random";
        if (withLiar) {
            lie(liar, at, "conflicting-view-change", besides);
        }
        long end = at + chance.between(2 * requestMicros, 8 * requestMicros);
        List<Integer> others = new ArrayList<>();
        for (int i = 0; i < replicas; i++) {
            if (i != forgetful && i != liar) {
                others.add(i);
            }
        }
        int first = (int) chance.between(0, others.size() - 1L);
        int early = others.get(first);
        others.subList(first, first + 1).clear();
        int late = others.get((int) chance.between(0, others.size() - 1L));
        isolate(early, chance.between(0, at), at + chance.between(0, requestMicros / 2));
        if (chance(80)) {
            isolate(late, at, end);
        }
        options.thinkMicros = Math.max(1_000, at * options.clients / 40);
        return end;
    }

    /** Blocks progress until every timeout has backed off to its maximum. */
    long longStorm() {
        long end = chance.between(15_000_000, 40_000_000);
        if (chance(30)) {
            options.drop = chance.between(50, 90) / 100.0;
        } else {
            // Every view change reaches a quorum, but no view ever starts.
            options.dropTypes.put(MessageType.PROPOSAL, 1.0);
            options.dropTypes.put(MessageType.NEW_VIEW, 1.0);
        }
        options.thinkMicros = chance.between(1_000, end * options.clients / 48);
        return end;
    }

    /**
     * Isolates a replica until it falls behind the log window and needs a state transfer, partly from a Byzantine peer.
     */
    long farBehind(long horizonMicros) {
        int late = replica();
        int liar = (late + 1 + (int) chance.between(0, replicas - 2L)) % replicas;
        lie(liar, 0, "bad-state-chunk", chance(50) ? "bad-checkpoint" : "replay");
        long from = chance.between(0, horizonMicros / 4);
        long end = from + chance.between(horizonMicros / 2, 2 * horizonMicros);
        isolate(late, from, end);
        checkpointOften();
        options.thinkMicros = Math.max(1_000, end * options.clients / 60);
        return end;
    }

    /** Restarts replicas from frequent checkpoints, singly or all together, while old messages are replayed. */
    long restartAndReplay(long horizonMicros) {
        checkpointOften();
        long end = horizonMicros;
        for (long i = chance.between(1, 6); i > 0; i--) {
            long at = chance.between(horizonMicros / 10, horizonMicros);
            boolean all = chance(30);
            int one = replica();
            for (int replica = 0; replica < replicas; replica++) {
                if (all || replica == one) {
                    long back = at + chance.between(1_000, 200_000);
                    options.fault(NodeFault.Kind.CRASH, replica, at);
                    options.fault(NodeFault.Kind.RESTART, replica, back);
                    end = Math.max(end, back);
                }
            }
        }
        lie(replica(), 0, "replay", chance(50) ? "equivocate" : "bad-time");
        if (options.clients > 1 && chance(50)) {
            options.byzantineClients.put(
                    options.clients - 1, List.of(new BehaviourSpec("replay", "", 0, Long.MAX_VALUE)));
        }
        if (chance(50)) {
            // Clients then retransmit executed requests after the replicas have restarted.
            lose(MessageType.REPLY, 30, 95);
        }
        options.duplicate = chance.between(0, 30) / 100.0;
        options.tail = chance.between(0, 20) / 100.0;
        if (chance(40)) {
            options.diskMaxMicros = chance.between(5_000, 80_000);
        }
        return end;
    }

    /**
     * The first primary fails. During the view change, replicas with slow disks crash and restart, singly or all
     * together, sometimes between two journal writes. The next primary may be Byzantine.
     */
    long dieWhileTheViewChanges(long horizonMicros) {
        if (chance(50)) {
            checkpointOften();
        }
        long diskMicros = chance.between(5_000, 80_000);
        options.diskMaxMicros = diskMicros;
        long at = chance.between(0, horizonMicros / 2);
        long end = at;
        long rounds = chance.between(1, 3);
        for (int first = 0; first < rounds; first++) {
            long left = at + requestMicros;
            isolate(first, at, left + chance.between(0, requestMicros));
            // VIEW-CHANGE, NEW-VIEW and the resulting votes need three writes and two messages.
            long change = 3 * diskMicros + 2 * options.latencyMaxMicros + requestMicros / 8;
            boolean all = chance(30);
            for (int replica = 0; replica < replicas; replica++) {
                long died = left + chance.between(0, change);
                // Some replicas crash repeatedly, each time slightly later in the view change.
                for (long times = all || chance(40) ? chance.between(1, 4) : 0; times > 0; times--) {
                    long back = died + chance.between(1_000, 50_000);
                    options.fault(NodeFault.Kind.CRASH, replica, died);
                    options.fault(NodeFault.Kind.RESTART, replica, back);
                    end = Math.max(end, back);
                    died = back + chance.between(1_000, 1_000 + change / 2);
                }
            }
            end = Math.max(end, left + requestMicros);
            at = left + change + chance.between(0, 2 * requestMicros);
        }
        if (chance(60)) {
            lie((int) chance.between(1, rounds), 0, "equivocate", chance(50) ? "sequence-jump" : "bad-new-view");
        }
        options.thinkMicros = Math.max(1_000, end * options.clients / 48);
        if (chance(50)) {
            // Leaves batches prepared but undecided, so the next view has to carry them over.
            lose(MessageType.COMMIT, 30, 90);
            lose(MessageType.DECISION, 30, 90);
        }
        return end;
    }

    /**
     * A replica misses several checkpoints and returns when the first primary fails. It takes part in a view change
     * whose new view starts beyond its log and has a Byzantine primary. With a slow disk, it may crash before it has
     * persisted the new view.
     */
    long comeBackToALiar(long horizonMicros) {
        checkpointOften();
        int late = (int) chance.between(2, replicas - 1L);
        long fails = chance.between(horizonMicros / 4, horizonMicros);
        long back = fails + chance.between(0, 2 * requestMicros);
        isolate(late, chance.between(0, fails / 2), back);
        long end = back + chance.between(requestMicros, 4 * requestMicros);
        isolate(0, fails, end);
        lie(1, 0, "sequence-jump", chance(50) ? "equivocate" : "bad-time");
        if (chance(60)) {
            options.diskMaxMicros = chance.between(5_000, 80_000);
            long died = back + chance.between(0, 2 * requestMicros);
            long again = died + chance.between(1_000, 100_000);
            options.fault(NodeFault.Kind.CRASH, late, died);
            options.fault(NodeFault.Kind.RESTART, late, again);
            end = Math.max(end, again);
        }
        options.thinkMicros = Math.max(1_000, fails * options.clients / 40);
        return end;
    }

    /**
     * A replica misses more than a log window. On its return it immediately votes beyond its old position while a slow
     * state transfer runs, and crashes one or more times. The primary is then isolated, so the peers need this
     * replica's VIEW-CHANGE.
     */
    long dieWhileTheStateComes(long horizonMicros) {
        checkpointOften();
        int late = (int) chance.between(1, replicas - 1L);
        long back = chance.between(horizonMicros / 2, horizonMicros);
        isolate(late, chance.between(0, back / 4), back);
        lose(MessageType.STATE_NODES, 50, 95);
        if (chance(50)) {
            // Leaves batches prepared but undecided, so the next view has to carry them over.
            lose(MessageType.COMMIT, 30, 80);
            lose(MessageType.DECISION, 30, 80);
        }
        long died = back + chance.between(0, requestMicros);
        long end = died;
        for (long times = chance.between(1, 3); times > 0; times--) {
            end = died + chance.between(1_000, 50_000);
            options.fault(NodeFault.Kind.CRASH, late, died);
            options.fault(NodeFault.Kind.RESTART, late, end);
            died = end + chance.between(1_000, requestMicros / 2);
        }
        long fails = Math.max(back, end - chance.between(0, requestMicros / 2));
        end = Math.max(end, fails + chance.between(requestMicros, 3 * requestMicros));
        isolate(0, fails, end);
        options.thinkMicros = Math.max(1_000, back * options.clients / 40);
        return end;
    }

    /**
     * One replica starts late and needs a slow state transfer, a second has crashed permanently, and the remaining
     * replicas restart once or twice during the transfer. Only they have the checkpoint that the late replica needs,
     * and they need its vote.
     */
    long restartWhileOneFetches(long horizonMicros) {
        checkpointOften();
        int late = (int) chance.between(1, replicas - 1L);
        int dead = (late + 1 + (int) chance.between(0, replicas - 2L)) % replicas;
        long back = chance.between(horizonMicros / 2, horizonMicros);
        options.fault(NodeFault.Kind.CRASH, late, 0);
        options.fault(NodeFault.Kind.RESTART, late, back);
        options.fault(NodeFault.Kind.CRASH, dead, back - chance.between(0, 20_000));
        lose(MessageType.STATE_NODES, 100, 100);
        long end = back;
        for (long times = chance.between(1, 2); times > 0; times--) {
            long at = end + chance.between(requestMicros / 2, 2 * requestMicros);
            for (int replica = 0; replica < replicas; replica++) {
                if (replica != late && replica != dead) {
                    options.fault(chance(50) ? NodeFault.Kind.CRASH : NodeFault.Kind.STOP, replica, at);
                    options.fault(NodeFault.Kind.RESTART, replica, at + 50_000);
                }
            }
            end = at + 50_000;
        }
        options.thinkMicros = Math.max(1_000, back * options.clients / 30);
        return end + chance.between(0, requestMicros);
    }

    /**
     * Votes are dropped, so each replica misses different messages. Just before the network stabilizes, one replica
     * (often the primary) crashes permanently and a second restarts. The second has executed more than its peers, but
     * has lost the certificates that prove it.
     */
    long forgetWhatOthersLack(long horizonMicros) {
        int interval = (int) chance.between(1, 3);
        agreeOn(interval, (int) chance.between(2L * interval + 2, 8), 4, options.parameters.batchOperationsMax());
        int dead = chance(60) ? 0 : replica();
        int forgetful = (dead + 1 + (int) chance.between(0, replicas - 2L)) % replicas;
        lose(MessageType.PREPARE, 20, 60);
        lose(MessageType.COMMIT, 30, 70);
        lose(MessageType.DECISION, 30, 100);
        if (chance(70)) {
            lose(MessageType.PROPOSAL, 10, 60);
        }
        long end = chance.between(horizonMicros / 4, horizonMicros);
        options.fault(NodeFault.Kind.CRASH, dead, Math.max(0, end - chance.between(10_000, 100_000)));
        long died = Math.max(0, end - chance.between(0, 30_000));
        options.fault(NodeFault.Kind.CRASH, forgetful, died);
        options.fault(NodeFault.Kind.RESTART, forgetful, died + chance.between(10_000, 60_000));
        options.thinkMicros = Math.max(1_000, end * options.clients / 30);
        return end;
    }

    /**
     * A replica is offline while the cluster agrees on the end of the era. It returns either after the next era has
     * started, or shortly before the boundary, just as a peer crashes. In the latter case the era, which has a
     * Byzantine primary, cannot end until the returning replica completes a slow state transfer.
     */
    long missTheBorder(long horizonMicros) {
        // With a pipeline depth of one, reaching the boundary takes long enough for a crash to occur.
        agreeOn(3, (int) chance.between(8, 12), 1, options.parameters.batchOperationsMax());
        options.parameters = ParameterFields.with(options.parameters, Map.of("statusIntervalMillis", 50));
        int late = (int) chance.between(1, replicas - 1L);
        long asked = chance.between(horizonMicros / 4, horizonMicros);
        long left = chance.between(0, asked / 2);
        boolean isOver = chance(40);
        long back = asked
                + (isOver
                        ? chance.between(100_000, 100_000 + 2 * requestMicros)
                        : chance.between(5, 25) * options.latencyMaxMicros);
        endEra(asked);
        if (chance(50)) {
            isolate(late, left, back);
        } else {
            options.fault(NodeFault.Kind.CRASH, late, left);
            options.fault(NodeFault.Kind.RESTART, late, back);
        }
        long end = back + chance.between(requestMicros, 3 * requestMicros);
        if (!isOver) {
            int other = late == 1 ? 2 : late - 1;
            options.fault(NodeFault.Kind.CRASH, other, back);
            options.fault(NodeFault.Kind.RESTART, other, end);
        }
        lose(MessageType.STATE_NODES, 60, 98);
        lie(0, 0, "beyond-border");
        options.thinkMicros = Math.max(1_000, back * options.clients / 40);
        return end;
    }

    /** A replica loses its disk soon after an era starts, and with it its votes in this era and the previous era. */
    long loseDiskBehindTheBorder(long horizonMicros) {
        checkpointOften();
        long asked = chance.between(0, horizonMicros / 2);
        endEra(asked);
        long at = asked + chance.between(100_000, horizonMicros);
        options.fault(NodeFault.Kind.LOSE_DISK, replica(), at);
        options.thinkMicros = Math.max(1_000, at * options.clients / 40);
        return at;
    }

    private void endEra(long atMicros) {
        int interval = (int) chance.between(3, 6);
        options.fault(
                NodeFault.Kind.CHANGE_PARAMETERS,
                0,
                atMicros,
                "checkpointInterval=" + interval + ",window=" + chance.between(2L * interval + 2, 4L * interval));
    }

    private void checkpointOften() {
        int depth = Math.min(options.parameters.pipelineDepth(), 6);
        agreeOn(3, (int) chance.between(6, 9), depth, options.parameters.batchOperationsMax());
    }

    private void agreeOn(int checkpointInterval, int window, int pipelineDepth, int batchOperationsMax) {
        options.parameters = ParameterFields.with(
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
    long calm() {
        agreeOn(options.parameters.checkpointInterval(), options.parameters.window(), 1, 1);
        options.topology = Topology.LAN;
        options.latencyMinMicros = requestMicros / 20;
        options.latencyMaxMicros = requestMicros / 9;
        options.diskMaxMicros = 500;
        options.clients = (int) chance.between(2, 4);
        boolean busy = chance(60);
        options.thinkMicros = busy
                ? chance.between(1_000, 20_000)
                : chance.between(requestMicros, 3 * requestMicros) * options.clients;
        return 0;
    }
}
