package io.pbft.simulator;

import static io.pbft.simulator.RepairScenario.require;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.driver.ReplayDriver;
import io.pbft.replica.recovery.ExecutedBatches;
import io.pbft.replica.recovery.RecoveryException;
import io.pbft.replica.recovery.RepairEvidence;
import io.pbft.replica.recovery.RepairPlanner;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.replica.recovery.ReportedStatus;
import io.pbft.replica.recovery.RestorePlan;
import io.pbft.simulator.node.ReplicaNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Runs the planners of {@code pbft repair prepare} and {@code pbft restore} with the information that an operator has. Each
 * replica is on a separate machine, and replica 0 lies in its status and its backup.
 */
record RecoveryOperator(RepairCluster cluster, Random random) {
    static final String RESTORING_NODE = "restore";

    /** @param lastSeq the sequence number up to which the restore promises every acknowledged write */
    record Restored(State state, long lastSeq) {}

    static RepairPlanner planner(boolean allowLoss) {
        return new RepairPlanner(allowLoss, Optional.empty(), Optional.empty(), false, false);
    }

    ReplicaHistory history(int id) {
        ReplicaNode node = cluster.replicas.get(id);
        ClusterConfig config = cluster.genesis;
        for (Link link : node.config().links()) {
            config = config.next(link);
        }
        return new ReplicaHistory(
                id,
                config,
                cluster.world.verifier(node.config()),
                status(id),
                cluster.journal(id),
                node.executedBatches(),
                node.acceptedRepair().map(RepairFile::repair),
                new SimStateReader(node));
    }

    private Optional<ReportedStatus> status(int id) {
        return cluster.replicas
                .get(id)
                .report()
                .map(now -> new ReportedStatus(
                        id,
                        now.status().name(),
                        now.lastExecuted(),
                        now.stableCheckpoint(),
                        now.stateRoot().toHex(),
                        cluster.isBound(id),
                        now.concerns(),
                        Optional.empty()));
    }

    /** Claims that the cluster has continued, or that a different service is stuck in a later batch. */
    private ReportedStatus falseStatus(long seq) {
        return new ReportedStatus(
                0,
                "NORMAL",
                seq,
                seq,
                "",
                false,
                List.of(),
                Optional.of(new ExecutedBatches.UnfinishedCall(seq, "innocent")).filter(any -> random.nextBoolean()));
    }

    /** Prepares a repair on the machine of one replica, and has it approved. */
    RepairFile prepareOn(int id, RepairPlanner planner, Optional<RepairFile> given) {
        ReplicaHistory local = history(id);
        List<ReportedStatus> reports =
                new ArrayList<>(List.of(falseStatus(local.journal().highestSeq() + 1)));
        RepairCluster.CORRECT.forEach(peer -> status(peer).ifPresent(reports::add));
        RepairEvidence evidence = new RepairEvidence(
                List.of(local),
                given,
                cluster.replicas.get(id).acceptedRepair().stream().toList(),
                reports);
        RepairFile file = planner.prepare(evidence).orElseGet(() -> planner.prepareWithLocalState(evidence));
        return cluster.approve(file.repair(), file, "b", "c", "d");
    }

    /**
     * Prepares a repair on one machine at a time, until all {@code reviewers} can accept it. If no single disk suffices, each
     * replica that rejects the file updates it.
     *
     * @throws RecoveryException if that fails
     */
    RepairFile prepare(List<Integer> machines, RepairPlanner planner, List<Integer> reviewers) {
        Optional<RepairFile> file = Optional.empty();
        List<RecoveryException> failures = new ArrayList<>();
        for (int id : machines) {
            try {
                file = Optional.of(prepareOn(id, planner, Optional.empty()));
                if (rejecting(reviewers, file.get()).isEmpty()) {
                    break;
                }
            } catch (RecoveryException e) {
                failures.add(e);
            }
        }
        RepairFile repair = file.orElseThrow(() -> failures.get(0));
        for (int updates = 0; rejecting(reviewers, repair).isPresent(); updates++) {
            int id = rejecting(reviewers, repair).orElseThrow();
            require(
                    updates < reviewers.size(),
                    "no update satisfies replica " + id + ": " + history(id).refusal(repair));
            repair = prepareOn(id, planner, Optional.of(repair));
        }
        return repair;
    }

    private Optional<Integer> rejecting(List<Integer> reviewers, RepairFile file) {
        return reviewers.stream()
                .filter(id -> history(id).refusal(file).isPresent())
                .findFirst();
    }

    /**
     * Restores the backups of a random quorum, as if the cluster were lost now. Returns empty if a replica cannot be backed up,
     * or its journal does not count because it is from an earlier era.
     */
    Optional<Restored> restore(long limit) {
        int lost = random.nextInt(4);
        List<ReplicaHistory> sources = IntStream.range(0, 4)
                .filter(id -> id != lost)
                .mapToObj(this::history)
                .toList();
        ReplicaHistory main = Collections.max(
                sources,
                Comparator.comparingLong(each -> each.journal().stable().seq()));
        CheckpointCertificate checkpoint = main.journal().stable();
        Optional<Set<StateEntry>> entries =
                new SimStateReader(cluster.replicas.get(main.id())).entries(checkpoint.seq(), checkpoint.state());
        if (checkpoint.seq() == 0
                || entries.isEmpty()
                || sources.stream()
                        .anyMatch(each -> each.cluster().era().number()
                                != main.cluster().era().number())) {
            return Optional.empty();
        }
        MemoryStateStore store = new MemoryStateStore(new MemoryStateStore.Disk());
        Map<Bytes, Optional<Bytes>> system = new TreeMap<>();
        for (StateEntry entry : entries.get()) {
            if (entry.system()) {
                system.put(entry.key(), Optional.of(entry.value()));
            } else {
                store.state().put(entry.key(), entry.value());
            }
        }
        store.takeCheckpoint(checkpoint.seq(), system, root -> {});
        return Optional.of(replay(plan(sources, main, limit), main.cluster(), store, limit));
    }

    /** Replica 0 withholds batches, and may attach a null request to a genuine certificate. */
    private RestorePlan plan(List<ReplicaHistory> sources, ReplicaHistory main, long limit) {
        List<PreparedBatch> batches = new ArrayList<>();
        boolean hasLiar = sources.get(0).id() == 0;
        for (ReplicaHistory source : sources) {
            for (PreparedBatch each : source.journal().batches()) {
                if (source.id() > 0 || random.nextBoolean()) {
                    batches.add(
                            source.id() == 0 && random.nextInt(4) == 0
                                    ? new PreparedBatch(each.certificate(), Batch.NULL)
                                    : each);
                }
            }
        }
        List<OutcomeHistory> outcomes =
                sources.stream().map(each -> each.journal().outcomes()).toList();
        try {
            return RestorePlan.of(main.journal().stable().seq(), batches, outcomes, main.verifier(), limit, true);
        } catch (RecoveryException e) {
            require(hasLiar, "a restore rejects the backups of correct replicas: " + e.getMessage());
            return plan(sources.subList(1, sources.size()), main, limit);
        }
    }

    private Restored replay(RestorePlan plan, ClusterConfig era, StateStore store, long limit) {
        ReplayDriver driver = new ReplayDriver(cluster.genesis, era, store, cluster.newMachine(RESTORING_NODE));
        for (PreparedBatch prepared : plan.executed()) {
            long seq = prepared.certificate().seq();
            Digest parent = driver.lastOutcome();
            plan.history().certifiedAt(seq).ifPresent(driver::addOutcome);
            driver.execute(prepared.certificate().digest(), prepared.batch());
            if (plan.history().contradictsCertificate(seq, driver.lastOutcome())
                    || plan.history().contradictsJournal(seq, parent, driver.lastOutcome())) {
                // The command fails here, and leaves the decision to the operator.
                return new Restored(store.state(), seq - 1);
            }
        }
        return new Restored(store.state(), limit);
    }
}
