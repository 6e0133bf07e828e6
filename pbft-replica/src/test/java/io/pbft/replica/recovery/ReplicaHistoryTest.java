package io.pbft.replica.recovery;

import static io.pbft.replica.driver.DriverFixture.CLUSTER;
import static io.pbft.replica.driver.DriverFixture.VERIFIER;
import static io.pbft.replica.driver.DriverFixture.batch;
import static io.pbft.replica.driver.DriverFixture.key;
import static io.pbft.replica.driver.DriverFixture.signed;
import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.mock;

import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.ResultBudget;
import io.pbft.replica.core.replicated.StoredSettings;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.outcome.BatchOutcome;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The replica's disk shows no confirmation, and its status shows that batch 3 was executed, which the repair drops. */
class ReplicaHistoryTest {
    private static final StoredSettings UNCONFIRMED = StoredSettings.initial(Digest.ZERO, List.of());
    private static final StoredSettings CONFIRMED = UNCONFIRMED.confirmingAll();
    private static final int QUORUM = 3;

    @Test
    void batchAfterACertifiedOutcomeThatRequiresConfirmationIsNoLoss() {
        assertThat(lossIfCertified(2, CONFIRMED, QUORUM)).isEmpty();
    }

    @Test
    void batchAfterTheEndOfAChainIsALoss() {
        assertThat(lossIfCertified(2, UNCONFIRMED, QUORUM)).contains(RepairAcceptance.DROPS_EXECUTED_BATCHES);
    }

    /** Batch 2 may have ended the chain. */
    @Test
    void outcomeBeforeTheLastSurvivingBatchProvesNothing() {
        assertThat(lossIfCertified(1, CONFIRMED, QUORUM)).contains(RepairAcceptance.DROPS_EXECUTED_BATCHES);
    }

    @Test
    void outcomeWithAnInvalidCertificateProvesNothing() {
        assertThat(lossIfCertified(2, CONFIRMED, QUORUM - 1)).contains(RepairAcceptance.DROPS_EXECUTED_BATCHES);
    }

    private static Optional<String> lossIfCertified(long seq, StoredSettings settings, int signers) {
        Map<Long, PreparedBatch> batches = Map.of(1L, prepared(1), 2L, prepared(2), 3L, prepared(3));
        OutcomeRecord outcome = new BatchOutcome(
                        new Input.Executed(seq, List.of(), settings.featureLevel(), List.of(), 0, List.of()),
                        List.of(),
                        new TreeMap<>(Map.of(StoredSettings.KEY, Optional.of(settings.encode()))))
                .encode(new Effect.Execute(seq, 0, Digest.ZERO, List.of(), ResultBudget.UNBOUNDED));
        OutcomeCertificate certificate = new OutcomeCertificate(
                seq,
                outcome.digest(),
                IntStream.range(0, signers)
                        .mapToObj(id -> signed(new OutcomeVote(0, seq, outcome.digest(), id)))
                        .toList());
        Repair repair = new Repair(CLUSTER, 0, 0, 3, 4, "", RepairFile.digests(0, batches), Optional.empty());
        return history()
                .loss(new RepairFile(
                        new ApprovedRepair(repair, List.of()),
                        CheckpointCertificate.GENESIS,
                        batches,
                        List.of(),
                        new OutcomeHistory(List.of(outcome), List.of(certificate))));
    }

    private static PreparedBatch prepared(long seq) {
        Batch batch = batch(0, seq, "write");
        return new PreparedBatch(
                new PreparedCertificate(
                        signed(new PrePrepare(0, seq, batch.digest(), 0)),
                        IntStream.of(1, 2)
                                .mapToObj(id -> signed(new Prepare(0, seq, batch.digest(), id)))
                                .toList()),
                batch);
    }

    private static ReplicaHistory history() {
        List<ClusterConfig.ReplicaInfo> replicas = IntStream.range(0, 4)
                .mapToObj(id -> new ClusterConfig.ReplicaInfo(id, "host" + id, 7000, key(NodeId.replica(id))))
                .toList();
        ClusterConfig cluster = new ClusterConfig(CLUSTER, replicas, List.of(), ProtocolParameters.DEFAULT);
        return new ReplicaHistory(
                0,
                cluster,
                VERIFIER,
                Optional.of(new ReportedStatus(0, "NORMAL", 3, 0, "", false, List.of(), Optional.empty())),
                JournalContents.read(List.of(), cluster.era()),
                ExecutedBatches.inMemory(),
                Optional.empty(),
                mock(ReplicaHistory.StateReader.class));
    }
}
