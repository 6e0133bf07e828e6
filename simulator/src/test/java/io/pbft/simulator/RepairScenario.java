package io.pbft.simulator;

import static io.pbft.simulator.RepairCluster.CORRECT;
import static io.pbft.simulator.RepairCluster.SERVICE;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.recovery.RecoveryException;
import io.pbft.replica.recovery.RepairPlanner;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.summary.RequestedFault;
import io.pbft.simulator.summary.RequestedFaults;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Stops a cluster with a bug in its service, offers invalid repairs, repairs it and activates a corrected jar. At the end, every
 * correct replica must have each acknowledged write that the repair does not list, and the same ledger.
 */
public final class RepairScenario {
    /** The first two behaviors vote correctly, so the cluster works while replica 3 is offline. */
    private static final List<String> BEHAVIOURS =
            List.of("lie-reply", "bad-state-chunk", "equivocate", "bad-checkpoint", "mute");

    private static final String POISON = "poison";
    private static final String DIFFER = "differ";

    private enum Stop {
        OUT_OF_MEMORY,
        DIVERGENCE,
        /** The operation returns after the repair was approved, and the cluster continues. */
        SLOW_OPERATION
    }

    private final Random random;
    private final RepairCluster cluster;
    private final RecoveryOperator operator;
    private final Stop stop;
    private final boolean confirmsOutcomes;
    private final boolean isCooperative;
    private final boolean hasOfflineReplica;
    private final Set<Long> listedSessions = new TreeSet<>();
    private long count;

    /** Whether {@link #POISON} exhausts the memory. It is false once a slow operation has returned. */
    private boolean isPoisonous = true;

    /** Whether an operator has installed a build that stores different values. */
    private boolean hasChangedBuild;

    private RepairScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 1));
        stop = Stop.values()[Math.floorMod(seed, 3)];
        int behaviour = Math.floorMod(seed, BEHAVIOURS.size());
        isCooperative = behaviour < 2;
        hasOfflineReplica = isCooperative && stop != Stop.SLOW_OPERATION;
        // Only a jar without confirmation has its diverged states signed. OutcomeScenario covers the other jars.
        confirmsOutcomes = stop != Stop.DIVERGENCE && seed % 2 != 0;
        cluster = new RepairCluster(
                "--seed " + seed + " --byzantine 0=" + BEHAVIOURS.get(behaviour),
                confirmsOutcomes ? FeatureLevel.NEWEST : JarRules.FIRST_LEVEL,
                (version, node) -> new Writer(version == 1, node));
        operator = new RecoveryOperator(cluster, new Random(SplitMix64.mix(seed, 3)));
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        return firstViolation(seed, new ArrayList<>());
    }

    /** @param faults receives the Byzantine behavior of a run that has passed */
    static String firstViolation(long seed, List<RequestedFault> faults) {
        try {
            RepairScenario scenario = new RepairScenario(seed);
            scenario.run();
            faults.addAll(RequestedFaults.of(scenario.cluster.world));
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        } catch (RecoveryException e) {
            return "repair: " + e.getMessage();
        }
    }

    /** Returns the trace hash of a run that must pass. */
    static long traceHash(long seed) {
        RepairScenario scenario = new RepairScenario(seed);
        scenario.run();
        return scenario.cluster.world.trace().hash();
    }

    private void run() {
        cluster.start(0);
        for (int left = random.nextInt(20); left > 0; left--) {
            cluster.await(write());
        }
        if (hasOfflineReplica && random.nextBoolean()) {
            cluster.stop(3);
        }
        RepairFile repair = stop == Stop.DIVERGENCE ? diverge() : exhaustMemory();
        cluster.stop(3);
        if (stop == Stop.SLOW_OPERATION) {
            continueWithoutRepair(repair);
        } else {
            offerInvalidRepairs(repair);
            repair = execute(repair);
            offerAgain(repair);
        }
        checkEnd(repair);
    }

    private long write() {
        String payload = "write " + ++count;
        return random.nextBoolean() ? call(payload) : cluster.submit(0, "client", Bytes.utf8(payload));
    }

    private long call(String payload) {
        return cluster.submit(0, "client", Service.prefix(SERVICE).concat(Bytes.utf8(payload)));
    }

    private List<Integer> online() {
        return hasOfflineReplica ? List.of(1, 2) : CORRECT;
    }

    private RepairFile exhaustMemory() {
        long poisoned = call(POISON);
        for (int left = random.nextInt(4); left > 0; left--) {
            cluster.sleep(random.nextInt(3));
            write();
        }
        cluster.runUntil(
                "the halt",
                () -> online().stream()
                                .filter(id -> !cluster.replicas.get(id).isUp())
                                .count()
                        > 1);
        cluster.sleep(random.nextInt(2_000));
        List<Integer> halted =
                online().stream().filter(id -> !cluster.replicas.get(id).isUp()).toList();
        online().forEach(cluster::stop);
        long seq = cluster.preparedBatches(0, cluster.genesis.era()).values().stream()
                .filter(each -> sessions(each).anyMatch(session -> session == poisoned))
                .mapToLong(each -> each.certificate().seq())
                .min()
                .orElseThrow();
        checkRestore(seq - 1);
        RepairFile file = operator.prepare(halted, RecoveryOperator.planner(false), online());
        require(
                file.repair().firstDroppedSeq() == seq
                        && file.repair().service().equals(SERVICE),
                "the planner misses the call at " + seq + ": " + file.repair().describe());
        return file;
    }

    private RepairFile diverge() {
        long differing = cluster.await(call(DIFFER)).seq();
        long seq = (differing + 7) / 8 * 8 + 8L * random.nextInt(2);
        while (cluster.signed(1, seq).isEmpty()
                && cluster.replicas.get(1).report().orElseThrow().lastExecuted() < seq) {
            long executed = cluster.replicas.get(1).report().orElseThrow().lastExecuted();
            write();
            cluster.runUntil(
                    "the next batch",
                    () -> cluster.replicas.get(1).report().orElseThrow().lastExecuted() > executed);
            cluster.sleep(50);
        }
        cluster.runUntil("the checkpoint", () -> cluster.signed(1, seq).isPresent());
        // This write is lost, so the repair must list it.
        write();
        cluster.sleep(random.nextInt(2_000));
        online().forEach(cluster::stop);
        RepairPlanner keeping = new RepairPlanner(true, Optional.of(SERVICE), Optional.of(seq + 1), true, false);
        return operator.prepare(List.of(1), keeping, online());
    }

    private static Stream<Long> sessions(PreparedBatch prepared) {
        return prepared.batch().requests().stream()
                .map(request -> request.statement().epoch());
    }

    private LedgerReader ledger(int replica) {
        return new LedgerReader(cluster.replicas.get(replica).ledger().durableContent());
    }

    private RepairFile vary(RepairFile file, String service, long later) {
        return vary(
                file,
                service,
                later,
                file.repair().firstDroppedSeq(),
                file.repair().permittedLoss());
    }

    private RepairFile vary(RepairFile file, String service, long later, long firstDropped, Repair.Loss loss) {
        Repair old = file.repair();
        return cluster.approve(
                new Repair(
                        old.clusterId(),
                        0,
                        old.baseSeq(),
                        firstDropped,
                        old.resumeSeq() + later,
                        service,
                        old.batches(),
                        old.kept(),
                        loss),
                file,
                "b",
                "c",
                "d");
    }

    private void requireRejected(int replica, RepairFile file, String description) {
        require(!cluster.offer(replica, file), "replica " + replica + " accepts " + description);
        cluster.stop(replica);
    }

    private void offerInvalidRepairs(RepairFile valid) {
        Repair repair = valid.repair();
        requireRejected(
                1, cluster.approve(repair, valid, "a", "b", "b operator", "stranger"), "a repair below the threshold");
        requireRejected(
                1,
                vary(valid, "", 0).withApprovals(valid.approved().approvals()),
                "the approvals of a different repair");
        long toWindowEnd = repair.baseSeq() + cluster.genesis.parameters().window() - repair.resumeSeq();
        requireRejected(1, vary(valid, SERVICE, toWindowEnd + 1), "a repair beyond its window");
        requireRejected(1, vary(valid, SERVICE, toWindowEnd), "a repair that ends at a regular checkpoint");

        // The Byzantine replica prepares a repair that would drop acknowledged writes without listing them.
        RepairFile empty = new RepairFile(valid.approved(), valid.base(), Map.of(), List.of(), OutcomeHistory.EMPTY);
        Repair silent = new Repair(
                repair.clusterId(),
                0,
                repair.baseSeq(),
                repair.baseSeq() + 1,
                repair.resumeSeq(),
                SERVICE,
                List.of(),
                Optional.empty());
        for (int id : online()) {
            long replied = cluster.repliedSeqs[id];
            if (replied > repair.startSeq()) {
                requireRejected(
                        id, vary(valid, SERVICE, 0, replied, Repair.Loss.NONE), "a repair that drops its reply");
            }
            if (cluster.journal(id).batches().stream()
                    .filter(each -> each.certificate().seq() > repair.baseSeq())
                    .anyMatch(each -> sessions(each).findAny().isPresent())) {
                requireRejected(id, cluster.approve(silent, empty, "a", "b", "c"), "a repair that hides its votes");
            }
        }
        if (repair.kept().isPresent()) {
            cluster.offer(
                    2,
                    new RepairFile(
                            valid.approved(),
                            valid.base(),
                            valid.batches(),
                            valid.keptEntries().subList(1, valid.keptEntries().size()),
                            OutcomeHistory.EMPTY));
            cluster.sleep(500);
            require(cluster.signed(2, repair.resumeSeq()).isEmpty(), "a replica signs a kept state without its ledger");
        } else if (!confirmsOutcomes && cluster.repliedSeqs[2] > Math.max(repair.baseSeq(), cluster.registrationSeq)) {
            cluster.stop(0);
            hasChangedBuild = true;
            cluster.offer(2, valid);
            cluster.sleep(500);
            require(cluster.signed(2, repair.resumeSeq()).isEmpty(), "a replica signs a repair that changes its reply");
            cluster.stop(2);
            hasChangedBuild = false;
            cluster.restart(0);
        }
    }

    private RepairFile execute(RepairFile first) {
        RepairFile repair = first;
        if (random.nextBoolean()) {
            // The operators hand out two different repairs, so neither has a quorum until they approve a third.
            require(cluster.offer(2, first) && cluster.offer(1, vary(first, "", 0)), "a valid repair is rejected");
            cluster.runUntil(
                    "two repairs",
                    () -> Stream.of(1, 2)
                            .allMatch(id -> cluster.signed(id, first.repair().resumeSeq())
                                    .isPresent()));
            cluster.acknowledged.keySet().forEach(cluster::send);
            cluster.sleep(random.nextInt(3_000));
            requireRejected(1, vary(first, SERVICE, 0), "a second repair at a sequence number that it has signed");
            repair = vary(first, SERVICE, 1);
        }
        repair.dropped().stream().flatMap(RepairScenario::sessions).forEach(listedSessions::add);
        cluster.offer(0, repair);
        for (int id : online()) {
            require(cluster.offer(id, repair), "replica " + id + " rejects a valid repair");
            cluster.sleep(random.nextInt(300));
            if (random.nextBoolean()) {
                cluster.restart(id);
            }
            if (id == 1 && stop == Stop.DIVERGENCE) {
                requireNoSignatureWithoutFile(repair);
            }
        }
        long end = repair.repair().resumeSeq();
        cluster.runUntil("the repaired state", () -> online().stream().allMatch(id -> cluster.stableSeq(id) >= end));
        if (hasOfflineReplica) {
            cluster.restart(3);
            cluster.runUntil("the offline replica", () -> cluster.stableSeq(3) >= end);
        }
        require(cluster.await(call("suspended")).outcome() == Outcome.FAILED, "the suspended service still runs");
        cluster.enact(new Action.ChangeJar(cluster.jar(2, "").version(), Digest.ZERO));
        return repair;
    }

    /** Replica 3 has not checked its journal, so it must not complete the quorum of the f + 1 replicas with the repair. */
    private void requireNoSignatureWithoutFile(RepairFile repair) {
        cluster.restart(3);
        cluster.sleep(8_000);
        require(cluster.signed(3, repair.repair().resumeSeq()).isEmpty(), "replica 3 signs a repair that it lacks");
        cluster.stop(3);
    }

    private void offerAgain(RepairFile repair) {
        int id = 1 + random.nextInt(3);
        require(!cluster.offer(id, vary(repair, SERVICE, 2)), "replica " + id + " accepts an outdated repair");
    }

    /** The replicas that have voted since the review refuse the repair, so it cannot reach a quorum. */
    private void continueWithoutRepair(RepairFile repair) {
        isPoisonous = false;
        // One replica may accept it in time. It then abstains until its peers have passed the repair without it.
        boolean isEarly = isCooperative && cluster.offer(3, repair);
        IntStream.range(0, isEarly ? 3 : 4).forEach(cluster::restart);
        long session = cluster.await(write()).epoch();
        // A restore that applied the pending repair would lose this write.
        checkRestore(Long.MAX_VALUE);
        cluster.sleep(100);
        for (int id : CORRECT) {
            if (cluster.journal(id).batches().stream()
                    .flatMap(RepairScenario::sessions)
                    .anyMatch(voted -> voted == session)) {
                require(!cluster.offer(id, repair), "replica " + id + " accepts a repair that discards a later write");
            }
        }
    }

    private void checkEnd(RepairFile repair) {
        require(cluster.await(call("corrected")).outcome() == Outcome.EXECUTED, "the service does not run again");
        long last = cluster.await(write()).seq();
        checkRestore(Long.MAX_VALUE);
        for (int left = 100; CORRECT.stream().anyMatch(id -> cluster.stableSeq(id) < last); left--) {
            require(left > 0, "no checkpoint becomes stable on all correct replicas");
            cluster.await(write());
            cluster.sleep(200);
        }
        cluster.runUntil(
                "complete ledgers",
                () -> CORRECT.stream()
                        .allMatch(id -> cluster.replicas
                                .get(id)
                                .ledger()
                                .status()
                                .filter(status -> !status.hasGaps())
                                .isPresent()));
        cluster.sleep(1_000);
        for (int id : CORRECT) {
            cluster.stop(id);
            List<ApprovedRepair> recorded = LedgerScan.repairs(
                    ledger(id), HeadFrames.tree(LedgerReader.await(ledger(id).head())), 0);
            require(
                    recorded.equals(stop == Stop.SLOW_OPERATION ? List.of() : List.of(repair.approved())),
                    "the ledger does not record the repair");
            requireWrites(
                    "replica " + id, cluster.replicas.get(id).openDurableState().state(), last);
        }
    }

    private void checkRestore(long limit) {
        operator.restore(limit).ifPresent(restored -> requireWrites("the restore", restored.state(), limit));
    }

    private void requireWrites(String owner, State state, long last) {
        cluster.acknowledged.forEach((session, payload) -> {
            Optional<Bytes> value = state.get(Bytes.utf8(payload))
                    .or(() -> state.get(Service.prefix(SERVICE).concat(Bytes.utf8(payload))));
            require(
                    value.equals(Optional.of(Bytes.utf8(payload.equals(DIFFER) ? "r1" : payload)))
                            || listedSessions.contains(session)
                            || cluster.replies.get(session).seq() > last,
                    owner + " has lost '" + payload + "', which the repair does not list");
        });
    }

    /** Stores and emits each payload. The buggy version runs out of memory, or stores the name of its replica. */
    private final class Writer implements ServiceProvider, StateMachine {
        private final boolean isBuggy;
        private final String node;

        Writer(boolean isBuggy, String node) {
            this.isBuggy = isBuggy;
            this.node = node;
        }

        @Override
        public String name() {
            return SERVICE;
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            String payload = operation.payload().toUtf8();
            if (isBuggy && isPoisonous && payload.equals(POISON)) {
                // A server records every call through the tracker of its thread, which simulated replicas share.
                cluster.replicas.stream()
                        .filter(replica -> replica.name().equals(node))
                        .forEach(replica -> replica.executedBatches()
                                .recordCall(ServiceCallTracker.ofThisThread().current()));
                throw new OutOfMemoryError("simulated");
            }
            Bytes value = Bytes.utf8(hasChangedBuild || (isBuggy && payload.equals(DIFFER)) ? node : payload);
            state.put(operation.payload(), value);
            state.emit(operation.payload(), value);
            return value;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.EMPTY;
        }
    }

    static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new Violation("repair", otherwise);
        }
    }
}
