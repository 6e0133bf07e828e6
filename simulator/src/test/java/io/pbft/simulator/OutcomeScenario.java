package io.pbft.simulator;

import static io.pbft.simulator.RepairCluster.CORRECT;
import static io.pbft.simulator.RepairCluster.SERVICE;

import io.pbft.checkpoint.State;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Place;
import io.pbft.protocol.Statement;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.service.JarVersion;
import io.pbft.protocol.service.Service;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;

/**
 * Runs a {@link RandomService} with crashes and administrative changes, and repairs the cluster whenever it stops.
 * {@link OutcomeCheck} judges the responses. The cluster may need a repair only if more than f replicas are faulty or deviate.
 */
public final class OutcomeScenario {
    private static final int ROUNDS = 3;
    private static final int REPAIR_ATTEMPTS_MAX = 4;
    private static final Bytes PREFIX = Service.prefix(SERVICE);

    /** The fault of replica 0. */
    private enum Fault {
        NONE,
        COPIES_ALL_VOTES,
        /** Only replica 1 receives the missing vote for an outcome, but every replica receives help with a repair. */
        COPIES_VOTES_OF_ONE,
        WITHHOLDS_VOTES,
        LOSES_JOURNAL
    }

    private final Random random;
    private final Fault fault;
    private final RepairCluster cluster;
    private final OutcomeRepairs repairs;
    private final RecoveryOperator operator;
    private final Set<String> deviatingReplicas = new TreeSet<>();
    private final List<Long> sessions = new ArrayList<>();
    private double deviationRate;
    private int highestVersion = 1;
    private int count;

    private OutcomeScenario(long seed, int level) {
        random = new Random(SplitMix64.mix(seed, 2));
        fault = Fault.values()[Math.floorMod(seed, Fault.values().length)];
        String options = List.of("", " --disk-latency 1ms..20ms", " --drop 0.05 --reorder 0.2 --gst 5s")
                .get(random.nextInt(3));
        cluster = new RepairCluster(
                "--seed " + seed + options,
                level,
                (version, node) -> new RandomService(
                        () -> deviates(node), () -> highestVersion = Math.max(highestVersion, version)));
        repairs = new OutcomeRepairs(cluster, random);
        operator = new RecoveryOperator(cluster, new Random(SplitMix64.mix(seed, 3)));
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed, int level) {
        return firstViolation(seed, level, () -> {});
    }

    /** @param onRepaired runs whenever the cluster has stopped and continues after a repair */
    static String firstViolation(long seed, int level, Runnable onRepaired) {
        try {
            new OutcomeScenario(seed, level).run(onRepaired);
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
    }

    private boolean deviates(String node) {
        if (node.equals(RecoveryOperator.RESTORING_NODE) || random.nextDouble() >= deviationRate) {
            return false;
        }
        deviatingReplicas.add(node);
        return true;
    }

    private boolean isCopied(Statement statement) {
        return fault == Fault.COPIES_ALL_VOTES
                || (fault == Fault.COPIES_VOTES_OF_ONE
                        && (!(statement instanceof OutcomeVote vote)
                                || vote.replica() == 1
                                || cluster.isBound(vote.replica())));
    }

    private void run(Runnable onRepaired) {
        if (fault != Fault.NONE) {
            deviatingReplicas.add("r0");
        }
        if (fault != Fault.NONE && fault != Fault.LOSES_JOURNAL) {
            new OutcomeLiar(cluster.world, cluster.replicas.get(0), this::isCopied, -1).install();
        }
        cluster.start(random.nextInt(2) * 100_000L);
        for (int round = 0; round < ROUNDS; round++) {
            deviationRate = List.of(0.0, 0.003, 0.01, 0.03, 0.2).get(random.nextInt(5));
            for (int left = 5 + random.nextInt(20); left > 0; left--) {
                step();
            }
            if (fault == Fault.COPIES_VOTES_OF_ONE && deviatingReplicas.size() > 1) {
                repairs.offerRepairWithoutFirstJournal();
            }
            for (int left = random.nextInt(3); left > 0 && deviatingReplicas.size() > 1; left--) {
                repairs.offerCarelessRepair();
                observe();
                cluster.sleep(random.nextInt(500));
            }
            deviationRate = 0;
            checkRestore();
            recover(onRepaired);
            activate(false);
        }
        for (int id : CORRECT) {
            cluster.stop(id);
            requireNoLoss(cluster.replicas.get(id).openDurableState().state(), cluster.storedSeqs[id]);
        }
    }

    private void requireNoLoss(State state, long seq) {
        cluster.outcomeCheck.requireNoLoss(
                state.get(PREFIX.concat(RandomService.HISTORY_KEY))
                        .orElse(Bytes.EMPTY)
                        .toUtf8(),
                seq);
    }

    private void checkRestore() {
        operator.restore(Long.MAX_VALUE).ifPresent(restored -> {
            OutcomeCheck.require(
                    restored.lastSeq() == Long.MAX_VALUE || !deviatingReplicas.isEmpty(),
                    "a restore fails although the service was deterministic");
            requireNoLoss(restored.state(), restored.lastSeq());
        });
    }

    private void step() {
        write();
        cluster.sleep(random.nextInt(30));
        observe();
        cluster.sleep(random.nextInt(30));
        switch (random.nextInt(40)) {
            case 0, 1, 2 -> cluster.restart(random.nextInt(4));
            case 3, 4 -> CORRECT.forEach(cluster::restart);
            case 5 -> cluster.stop(random.nextInt(4));
            case 6 -> cluster.sleep(random.nextInt(1_500));
            case 7, 8 -> activate(true);
            case 9 -> {
                cluster.propose(new Action.ChangeJar(
                        JarVersion.retired(SERVICE, highestVersion),
                        jar(highestVersion).digest()));
                cluster.sleep(random.nextInt(60));
                activate(false);
            }
            case 10 -> cluster.propose(new Action.SetParameter("eventBytesMax", 65_536 + ++count));
            case 11 -> cluster.propose(new Action.SetQuota(0, 100_000L + ++count));
            case 12, 13 -> {
                if (fault == Fault.LOSES_JOURNAL) {
                    cluster.replicas.get(0).loseJournal();
                    cluster.restart(0);
                }
            }
            case 14, 15, 16, 17, 18, 19 -> checkRestore();
            default -> {}
        }
    }

    private JarVersion jar(int version) {
        return cluster.jar(version, "").version();
    }

    /** Proposes two versions, because the last migration may have failed or been dropped. */
    private void activate(boolean isUpgrade) {
        int highest = Math.min(highestVersion + 1, RepairCluster.VERSION_MAX);
        for (int version = highest; version >= Math.max(2, highest - 1); version--) {
            cluster.propose(new Action.ChangeJar(
                    jar(version), isUpgrade ? jar(version - 1).digest() : Digest.ZERO));
        }
    }

    private long write() {
        long session = cluster.submit(0, "client", PREFIX.concat(Bytes.utf8("" + ++count)));
        sessions.add(session);
        return session;
    }

    /** Requests a cached reply, recent events, and more reads than a small budget admits in one tick. */
    private void observe() {
        cluster.send(sessions.get(Math.max(0, sessions.size() - 1 - random.nextInt(4))));
        Place after = Place.endOf(cluster.stableSeq(1));
        long era = cluster.replicas.get(1).config().era().number();
        cluster.send(0, new FollowRequest(0, random.nextInt(1 << 30), PREFIX, Bytes.EMPTY, after, 0, false, true, era));
        for (int nonce = 0; nonce < 4; nonce++) {
            cluster.send(0, new ReadRequest(nonce, random.nextBoolean(), true, PREFIX.concat(Bytes.utf8("get")), era));
        }
    }

    private void recover(Runnable onRepaired) {
        IntStream.range(0, 4).filter(id -> !cluster.replicas.get(id).isAlive()).forEach(cluster::restart);
        boolean mayStop = deviatingReplicas.size() > 1;
        int attempt = 0;
        for (; !reachesCheckpoint(mayStop ? 2_000 << attempt : 120_000); attempt++) {
            cluster.outcomeCheck.requireNoContradiction();
            if (!mayStop || attempt == REPAIR_ATTEMPTS_MAX) {
                throw cluster.livenessViolation("a checkpoint after " + attempt + " repairs");
            }
            boolean announces = fault == Fault.COPIES_ALL_VOTES || fault == Fault.COPIES_VOTES_OF_ONE;
            repairs.offerPlannedRepair(operator, !announces && (attempt > 0 || random.nextBoolean()));
        }
        cluster.outcomeCheck.requireNoContradiction();
        if (attempt > 0) {
            onRepaired.run();
        }
    }

    /** Returns whether a new write gets a reply and becomes stable on every correct replica. */
    private boolean reachesCheckpoint(long timeoutMillis) {
        long deadline = cluster.nowMillis() + timeoutMillis;
        long first = write();
        long last = first;
        while (cluster.nowMillis() < deadline) {
            cluster.sleep(50);
            if (cluster.replies.containsKey(last)) {
                observe();
                long seq = cluster.replies.get(first).seq();
                if (CORRECT.stream().allMatch(id -> cluster.storedSeqs[id] >= seq && !cluster.isBound(id))) {
                    return true;
                }
                last = write();
            }
        }
        return false;
    }
}
