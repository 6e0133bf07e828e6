package io.pbft.simulator;

import static io.pbft.simulator.RepairCluster.CORRECT;
import static io.pbft.simulator.RepairCluster.SERVICE;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.KeptState;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerScan;
import io.pbft.replica.server.disk.BackupJournal;
import io.pbft.replica.service.ServiceProvider;
import io.pbft.simulator.CharterCluster.Violation;
import io.pbft.simulator.world.SplitMix64;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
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
    private final Stop stop;
    private final boolean isCooperative;
    private final boolean hasOfflineReplica;
    private final Set<Long> listedSessions = new TreeSet<>();
    private long count;

    /** Whether {@link #POISON} exhausts the memory. It is false once a slow operation has returned. */
    private boolean isPoisonous = true;

    private RepairScenario(long seed) {
        random = new Random(SplitMix64.mix(seed, 1));
        stop = Stop.values()[Math.floorMod(seed, 3)];
        int behaviour = Math.floorMod(seed, BEHAVIOURS.size());
        isCooperative = behaviour < 2;
        hasOfflineReplica = isCooperative && stop != Stop.SLOW_OPERATION;
        // Only a jar without confirmation has its diverged states signed. OutcomeScenario covers the other jars.
        cluster = new RepairCluster(
                "--seed " + seed + " --byzantine 0=" + BEHAVIOURS.get(behaviour),
                stop == Stop.DIVERGENCE || seed % 2 == 0 ? JarRules.FIRST_LEVEL : FeatureLevel.NEWEST,
                (version, node) -> new Writer(version == 1, node));
    }

    /** Returns the first violation as {@code CHECK: TEXT}, or an empty string if the run passed. */
    public static String firstViolation(long seed) {
        try {
            new RepairScenario(seed).run();
            return "";
        } catch (Violation violation) {
            return violation.getMessage();
        }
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
        online().forEach(cluster::stop);
        long seq = cluster.preparedBatches(0, cluster.genesis.era()).values().stream()
                .filter(each -> sessions(each).anyMatch(session -> session == poisoned))
                .mapToLong(each -> each.certificate().seq())
                .min()
                .orElseThrow();
        return prepare(seq, Optional.empty());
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
        return prepare(seq + 1, cluster.signed(1, seq));
    }

    private static Stream<Long> sessions(PreparedBatch prepared) {
        return prepared.batch().requests().stream()
                .map(request -> request.statement().epoch());
    }

    private RepairFile prepare(long firstDropped, Optional<Checkpoint> kept) {
        CheckpointCertificate base = cluster.stableCheckpoint(CORRECT, cluster.genesis.era());
        Map<Long, PreparedBatch> batches = cluster.preparedBatches(base.seq(), cluster.genesis.era());
        List<RepairFile.KeptEntry> entries = new ArrayList<>();
        kept.flatMap(Checkpoint::ledger)
                .ifPresent(head -> LedgerScan.forEach(
                        ledger(1),
                        head,
                        HeadFrames.tree(base).size(),
                        head.size(),
                        (record, body) -> entries.add(new RepairFile.KeptEntry(
                                record.entry().seq(), record.entry().timeMillis(), body.batch(), body.leaves()))));
        Repair repair = new Repair(
                cluster.genesis.clusterId(),
                0,
                base.seq(),
                firstDropped,
                base.seq() + 28,
                SERVICE,
                RepairFile.digests(base.seq(), batches),
                kept.map(vote -> keptState(base.seq(), vote)));
        return cluster.approve(
                repair, new RepairFile(new ApprovedRepair(repair, List.of()), base, batches, entries), "b", "c", "d");
    }

    private LedgerReader ledger(int replica) {
        return new LedgerReader(cluster.replicas.get(replica).ledger().durableContent());
    }

    private KeptState keptState(long baseSeq, Checkpoint vote) {
        StateStore store = cluster.replicas.get(1).openStoppedState();
        Set<StateEntry> before = entries(store, baseSeq, Bytes.EMPTY).collect(Collectors.toSet());
        Set<StateEntry> after = entries(store, vote.seq(), Bytes.EMPTY).collect(Collectors.toSet());
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
        Map<Bytes, Optional<Bytes>> application = new TreeMap<>();
        before.stream()
                .filter(entry -> !after.contains(entry))
                .forEach(entry -> (entry.system() ? system : application).put(entry.key(), Optional.empty()));
        after.stream()
                .filter(entry -> !before.contains(entry))
                .forEach(entry -> (entry.system() ? system : application).put(entry.key(), Optional.of(entry.value())));
        return new KeptState(vote.seq(), vote.state(), system, application);
    }

    private static Stream<StateEntry> entries(StateStore store, long seq, Bytes path) {
        TreeNode node =
                TreeInstall.decodeValidated(store.node(seq, path).orElseThrow().content());
        if (node instanceof TreeNode.Inner inner) {
            return IntStream.range(0, StateTree.FANOUT)
                    .filter(i -> inner.child(i) != null)
                    .boxed()
                    .flatMap(i -> entries(store, seq, StateTree.childPath(path, i)));
        }
        List<TreeNode.LeafEntry> leaf = ((TreeNode.Leaf) node).entries();
        return IntStream.range(0, leaf.size())
                .mapToObj(i -> StateEntry.of(
                        leaf.get(i).key(),
                        leaf.get(i).isLarge()
                                ? store.node(seq, StateTree.valuePath(path, i))
                                        .orElseThrow()
                                        .content()
                                : leaf.get(i).requireValue()));
    }

    private RepairFile vary(RepairFile file, String service, long later) {
        Repair old = file.repair();
        return cluster.approve(
                new Repair(
                        old.clusterId(),
                        0,
                        old.baseSeq(),
                        old.firstDroppedSeq(),
                        old.resumeSeq() + later,
                        service,
                        old.batches(),
                        old.kept()),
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
        requireRejected(1, vary(valid, SERVICE, 5), "a repair beyond its window");
        requireRejected(1, vary(valid, SERVICE, 4), "a repair that ends at a regular checkpoint");

        // The Byzantine replica prepares a repair that would drop acknowledged writes without listing them.
        RepairFile empty = new RepairFile(valid.approved(), valid.base(), Map.of(), List.of());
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
            if (BackupJournal.preparedAfter(repair.baseSeq(), cluster.genesis.era(), cluster.journal(id)).stream()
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
                            valid.keptEntries().subList(1, valid.keptEntries().size())));
            cluster.sleep(500);
            require(cluster.signed(2, repair.resumeSeq()).isEmpty(), "a replica signs a kept state without its ledger");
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
        cluster.sleep(100);
        for (int id : CORRECT) {
            if (BackupJournal.preparedAfter(0, cluster.genesis.era(), cluster.journal(id)).stream()
                    .flatMap(RepairScenario::sessions)
                    .anyMatch(voted -> voted == session)) {
                require(!cluster.offer(id, repair), "replica " + id + " accepts a repair that discards a later write");
            }
        }
    }

    private void checkEnd(RepairFile repair) {
        require(cluster.await(call("corrected")).outcome() == Outcome.EXECUTED, "the service does not run again");
        long last = cluster.await(write()).seq();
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
            State state = cluster.replicas.get(id).openStoppedState().state();
            cluster.acknowledged.forEach((session, payload) -> {
                Optional<Bytes> value = state.get(Bytes.utf8(payload))
                        .or(() -> state.get(Service.prefix(SERVICE).concat(Bytes.utf8(payload))));
                require(
                        value.equals(Optional.of(Bytes.utf8(payload.equals(DIFFER) ? "r1" : payload)))
                                || listedSessions.contains(session)
                                || cluster.replies.get(session).seq() > last,
                        "replica " + id + " has lost '" + payload + "', which the repair does not list");
            });
        }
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
                throw new OutOfMemoryError("simulated");
            }
            Bytes value = Bytes.utf8(isBuggy && payload.equals(DIFFER) ? node : payload);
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
