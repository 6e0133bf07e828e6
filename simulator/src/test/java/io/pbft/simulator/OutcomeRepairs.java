package io.pbft.simulator;

import static io.pbft.simulator.RepairCluster.CORRECT;

import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.recovery.MergedHistory;
import io.pbft.replica.recovery.RecoveryException;
import io.pbft.simulator.node.ReplicaNode;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/** Prepares and distributes the repairs of an {@link OutcomeScenario}, with and without the mistakes of operators. */
final class OutcomeRepairs {
    private final RepairCluster cluster;
    private final Random random;

    /** The replicas that have accepted each repair, in any offer. */
    private final Map<Repair, Set<Integer>> acceptances = new HashMap<>();

    OutcomeRepairs(RepairCluster cluster, Random random) {
        this.cluster = cluster;
        this.random = random;
    }

    /** Offers a repair from only one journal, which may also drop too much or too little, to running replicas. */
    void offerCarelessRepair() {
        Repair.Loss loss = List.of(Repair.Loss.NONE, Repair.Loss.UNKNOWN, Repair.Loss.KNOWN)
                .get(Math.max(0, random.nextInt(5) - 2));
        prepare(List.of(1 + random.nextInt(3)), random.nextInt(4) - 1, loss)
                .ifPresent(file -> offer(file, random.nextInt(10)));
    }

    /** Offers a repair that drops every outcome which only replica 1 has confirmed. */
    void offerRepairWithoutFirstJournal() {
        prepare(List.of(2, 3), 0, Repair.Loss.NONE).ifPresent(file -> offer(file, -1));
        cluster.sleep(500);
    }

    /** Offers the repair that the planner derives, while the correct replicas run or after they have stopped. */
    void offerPlannedRepair(RecoveryOperator operator, boolean allowLoss) {
        CORRECT.stream().filter(id -> random.nextBoolean()).forEach(cluster::stop);
        List<Integer> machines = new ArrayList<>(CORRECT);
        Collections.shuffle(machines, random);
        try {
            RepairFile file = operator.prepare(machines, RecoveryOperator.planner(allowLoss), CORRECT);
            RepairScenario.require(
                    file.repair().permittedLoss() != Repair.Loss.KNOWN
                            || cluster.replicas.stream()
                                    .flatMap(replica -> replica.acceptedRepair().stream())
                                    .anyMatch(earlier -> earlier.repair().permittedLoss() == Repair.Loss.KNOWN),
                    "the planner needlessly asks to lose acknowledged results");
            offer(file, -1);
        } catch (RecoveryException e) {
            // The cluster may only be slow. Otherwise the scenario reports that it never continues.
            CORRECT.forEach(cluster::restart);
            if (String.valueOf(e.getMessage()).contains("'pbft repair apply'")) {
                offerPendingRepair();
            }
        }
    }

    /** Follows the planner's advice to finish a repair that it cannot replace, and that some replicas have missed. */
    private void offerPendingRepair() {
        CORRECT.stream()
                .filter(cluster::isBound)
                .flatMap(id -> cluster.replicas.get(id).acceptedRepair().stream())
                .max(Comparator.comparingLong(file -> file.repair().resumeSeq()))
                .ifPresent(file -> offer(file, -1));
    }

    private void offer(RepairFile file, int omittedReplica) {
        Set<Integer> accepting = acceptances.computeIfAbsent(file.repair(), first -> new TreeSet<>());
        cluster.outcomeCheck.permit(file.repair(), accepting::contains);
        List<Integer> order = new ArrayList<>(List.of(0, 1, 2, 3));
        Collections.shuffle(order, random);
        for (int id : order) {
            if (id != omittedReplica && cluster.offer(id, file)) {
                accepting.add(id);
            }
            cluster.sleep(random.nextInt(60));
        }
        for (int left = random.nextInt(3); left > 0; left--) {
            cluster.sleep(random.nextInt(200));
            cluster.restart(random.nextInt(4));
        }
    }

    /**
     * Builds a repair without the planner, to test the rules of the replicas. Returns empty if the window has
     * no sequence number left at which a repair could end.
     *
     * @param excessDropped the number of confirmed batches to drop, or -1 to keep even the unconfirmed ones
     */
    Optional<RepairFile> prepare(List<Integer> sources, int excessDropped, Repair.Loss loss) {
        Era era = sources.stream()
                .map(id -> cluster.replicas.get(id).config().era())
                .max(Comparator.comparingLong(Era::number))
                .orElseThrow();
        CheckpointCertificate base = cluster.stableCheckpoint(sources);
        Map<Long, PreparedBatch> batches = cluster.preparedBatches(base.seq(), era);
        OutcomeHistory outcomes = new MergedHistory(
                        base.seq(),
                        List.of(),
                        sources.stream()
                                .map(id -> cluster.journal(id).outcomes())
                                .toList())
                .outcomes();
        long firstDropped = Math.max(base.seq(), outcomes.lastCertifiedSeq()) + 1;
        List<Long> computed =
                outcomes.records().stream().map(OutcomeRecord::seq).toList();
        while (batches.containsKey(firstDropped) && (excessDropped < 0 || !computed.contains(firstDropped))) {
            firstDropped++;
        }
        List<Digest> digests = RepairFile.digests(base.seq(), batches);
        long end = Math.max(firstDropped, base.seq() + digests.size() + 1);
        for (ReplicaNode replica : cluster.replicas) {
            end = Math.max(
                    end,
                    replica.acceptedRepair()
                            .map(file -> file.repair().resumeSeq() + 1)
                            .orElse(0L));
        }
        end += RepairRules.mayEndAt(end, era, cluster.genesis.parameters()) ? 0 : 1;
        if (end > RepairRules.resumeSeqMax(base, cluster.genesis.parameters())) {
            return Optional.empty();
        }
        Repair repair = new Repair(
                cluster.genesis.clusterId(),
                era.number(),
                base.seq(),
                // The run could not continue without its client.
                Math.max(Math.max(base.seq(), cluster.registrationSeq) + 1, firstDropped - Math.max(0, excessDropped)),
                end,
                random.nextInt(4) == 0 ? RepairCluster.SERVICE : "",
                digests,
                Optional.empty(),
                loss);
        RepairFile data = new RepairFile(new ApprovedRepair(repair, List.of()), base, batches, List.of(), outcomes);
        return Optional.of(cluster.approve(repair, data, "b", "c", "d"));
    }
}
