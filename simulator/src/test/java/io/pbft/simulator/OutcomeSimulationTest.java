package io.pbft.simulator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Statement;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.protocol.service.Service;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.recovery.RepairEvidence;
import io.pbft.replica.recovery.RepairPlanner;
import io.pbft.replica.recovery.ReportedStatus;
import io.pbft.simulator.world.Topology;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OutcomeSimulationTest {
    /** A run depends on the cluster's ID, and so a seed reaches its recorded situation only at this feature level. */
    private static final int RECORDED_LEVEL = 7;

    private static void assertSeedsPass(int level, LongStream seeds) {
        AtomicInteger repairs = new AtomicInteger();
        assertThat(seeds.mapToObj(seed -> "seed " + seed + ": "
                                + OutcomeScenario.firstViolation(seed, level, repairs::incrementAndGet))
                        .filter(result -> !result.endsWith(": ")))
                .isEmpty();
        assertThat(repairs).hasPositiveValue();
    }

    @Test
    @Tag("slow")
    void noAcknowledgedResultIsContradictedOrLost() {
        assertSeedsPass(FeatureLevel.NEWEST, LongStream.rangeClosed(1, 10));
    }

    @Test
    @Tag("long")
    void noAcknowledgedResultIsContradictedOrLostInManySeeds() {
        assertSeedsPass(FeatureLevel.NEWEST, LongStream.rangeClosed(11, Long.getLong("outcome.seeds", 200)));
    }

    /** A replica has missed the certificate of one outcome, deviated in the next, and then executed an unchained batch. */
    @Test
    @Tag("slow")
    void repairDropsADeviationThatFollowsACertifiedOutcome() {
        assertSeedsPass(RECORDED_LEVEL, LongStream.of(72));
    }

    /** A replica that lags behind a jar's activation has accepted an earlier repair, and so cannot catch up. */
    @Test
    @Tag("slow")
    void laggingReplicaAcceptsARepairThatDropsOnlyHeldResults() {
        assertSeedsPass(RECORDED_LEVEL, LongStream.of(266));
    }

    /** The planner runs on the only replica that has confirmed the last batch, so it finds no batch to drop. */
    @Test
    @Tag("slow")
    void repairAfterTheLastCertifiedOutcomeNeedsNoPermission() {
        assertSeedsPass(RECORDED_LEVEL, LongStream.of(374));
    }

    @Test
    void excludedBackupDelaysRepliesByLessThanAStatusInterval() {
        assertThat(ConfirmationDelay.firstViolation(1)).isEmpty();
    }

    /** The run has more batches than the window, so it also includes the wait for checkpoints. */
    @Test
    @Tag("long")
    void confirmationAcrossSitesCostsOneMessageDelayUnderLoad() {
        long without = Collections.max(new ConfirmationDelay("--topology wan5", false, false).write(900, 10_000));
        long with = Collections.max(new ConfirmationDelay("--topology wan5", true, false).write(900, 10_000));
        assertThat(with - without).isBetween(1L, Topology.oneWayMicros(2, 3) / 1_000);
    }

    /** Returns a cluster in which replicas 1 and 2 have executed a write that they cannot confirm, and replica 3 is down. */
    private static RepairCluster withUnconfirmedWrite() {
        RepairCluster cluster = new RepairCluster(
                "--disk-latency 20ms..20ms",
                FeatureLevel.NEWEST,
                (version, node) -> new RandomService(() -> false, () -> {}));
        Predicate<Statement> copies =
                vote -> vote instanceof Checkpoint && vote.signer().index() == 1;
        new OutcomeLiar(cluster.world, cluster.replicas.get(0), copies, -1).install();
        cluster.start(0);
        cluster.stop(3);
        cluster.submit(0, "client", Service.prefix(RepairCluster.SERVICE).concat(Bytes.utf8("write")));
        cluster.sleep(200);
        assertThat(cluster.acknowledged).isEmpty();
        return cluster;
    }

    private static RepairFile keepAllBatches(RepairCluster cluster) {
        RepairFile file = new OutcomeRepairs(cluster, new Random(1))
                .prepare(RepairCluster.CORRECT, -1, Repair.Loss.NONE)
                .orElseThrow();
        assertThat(cluster.offer(1, file) && cluster.offer(2, file)).isTrue();
        return file;
    }

    /** Otherwise, the replica could crash and then accept a different repair that drops the write. */
    @Test
    void resultThatOnlyARepairCertifiesWaitsForTheDurableProof() {
        RepairCluster cluster = withUnconfirmedWrite();
        keepAllBatches(cluster);
        cluster.runUntil("the reply", () -> !cluster.acknowledged.isEmpty());
    }

    /** A repair may execute a batch that has only prepared, while a different batch has prepared in a later view. */
    @Test
    void repairThatExchangesABatchOfASignedRepairWaitsForEveryMember() {
        RepairCluster cluster = withUnconfirmedWrite();
        RepairFile first = keepAllBatches(cluster);
        cluster.runUntil("the proof", () -> cluster.stableSeq(1) > 0);
        cluster.stop(1);

        long seq = first.repair().firstDroppedSeq() - 1;
        Digest other = Batch.NULL.digest();
        PreparedCertificate later = new PreparedCertificate(
                cluster.replicas
                        .get(1)
                        .sealer()
                        .seal(new PrePrepare(1, seq, other, 1))
                        .message(),
                Stream.of(0, 3)
                        .map(id -> cluster.replicas
                                .get(id)
                                .sealer()
                                .seal(new Prepare(1, seq, other, id))
                                .message())
                        .toList());
        Map<Long, PreparedBatch> batches = new TreeMap<>(first.batches());
        batches.put(seq, new PreparedBatch(later, Batch.NULL));
        long end = first.repair().resumeSeq() + 1;
        Repair second = new Repair(
                cluster.genesis.clusterId(), 0, 0, seq + 1, end, "", RepairFile.digests(0, batches), Optional.empty());
        RepairFile data = new RepairFile(first.approved(), first.base(), batches, List.of(), OutcomeHistory.EMPTY);

        assertThat(new RecoveryOperator(cluster, new Random(1))
                        .history(2)
                        .acceptance()
                        .needsEveryMember(second))
                .isTrue();
        assertThat(cluster.offer(2, cluster.approve(second, data, "b", "c", "d")))
                .isTrue();
        cluster.sleep(2_000);
        assertThat(cluster.signed(2, end)).isEmpty();
    }

    @Test
    void replacementWithTheSameBatchesNeedsNoPermission() {
        RepairCluster cluster = withUnconfirmedWrite();
        RepairFile first = keepAllBatches(cluster);
        RepairPlanner continuing = new RepairPlanner(true, Optional.empty(), Optional.empty(), false, true);

        RepairFile second = new RecoveryOperator(cluster, new Random(1)).prepareOn(2, continuing, Optional.of(first));

        assertThat(second.repair().permittedLoss()).isEqualTo(Repair.Loss.NONE);
    }

    /** No unused sequence number remains for a replacement, so only the pending repair can resume the cluster. */
    @Test
    void pendingRepairAtTheEndOfTheWindowResumesTheClusterOnceItsPeersHaveIt() {
        RepairCluster cluster = withUnconfirmedWrite();
        OutcomeRepairs repairs = new OutcomeRepairs(cluster, new Random(1));
        RepairFile data =
                repairs.prepare(RepairCluster.CORRECT, -1, Repair.Loss.NONE).orElseThrow();
        // The window itself ends at a regular checkpoint, at which no repair may end.
        long end = RepairRules.resumeSeqMax(data.base(), cluster.genesis.parameters()) - 1;
        Repair pending = new Repair(
                cluster.genesis.clusterId(),
                0,
                0,
                data.repair().firstDroppedSeq(),
                end,
                "",
                data.repair().batches(),
                Optional.empty());
        assertThat(cluster.offer(2, cluster.approve(pending, data, "b", "c", "d")))
                .isTrue();

        repairs.offerPlannedRepair(new RecoveryOperator(cluster, new Random(1)), true);

        cluster.runUntil("the reply", () -> !cluster.acknowledged.isEmpty());
        assertThat(cluster.signed(1, end)).isPresent();
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 10})
    void laggingReplicaPreparesNoRepair(int missedWrites) {
        RepairCluster cluster = new RepairCluster(
                "--disk-latency 20ms..20ms",
                FeatureLevel.NEWEST,
                (version, node) -> new RandomService(() -> false, () -> {}));
        cluster.start(0);
        Bytes write = Service.prefix(RepairCluster.SERVICE).concat(Bytes.utf8("write"));
        cluster.submit(0, "client", write);
        cluster.runUntil("the vote", () -> cluster.journal(3).batches().size() > cluster.registrationSeq);
        cluster.stop(3);
        for (int i = 0; i < missedWrites; i++) {
            cluster.await(cluster.submit(0, "client", write));
        }
        cluster.sleep(200);
        RecoveryOperator operator = new RecoveryOperator(cluster, new Random(1));
        List<ReportedStatus> reports = Stream.of(0, 1, 2)
                .flatMap(id -> operator.history(id).status().stream())
                .toList();
        RepairEvidence evidence =
                new RepairEvidence(List.of(operator.history(3)), Optional.empty(), List.of(), reports);

        assertThatThrownBy(() -> RecoveryOperator.planner(false).prepare(evidence))
                .hasMessageContaining("replica 3 lags behind")
                .hasMessageContaining("--at");
    }
}
