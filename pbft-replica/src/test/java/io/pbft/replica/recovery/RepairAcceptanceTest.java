package io.pbft.replica.recovery;

import static io.pbft.replica.driver.DriverFixture.CONFIG;
import static io.pbft.replica.driver.DriverFixture.VERIFIER;
import static io.pbft.replica.driver.DriverFixture.batch;
import static io.pbft.replica.driver.DriverFixture.signed;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.ApprovedRepair;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.repair.Repair;
import io.pbft.protocol.repair.RepairFile;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The replica holds its outcome of sequence number 1, and has executed the batches 2 and 3, which the repair drops. */
class RepairAcceptanceTest {
    private static final OutcomeRecord HELD = OutcomeRecord.of(1, Digest.ZERO, Digest.ZERO, out -> out.u8(1));

    @Test
    void batchAfterAnOutvotedOutcomeMayBeDropped() {
        assertThat(lossIfCertified(OutcomeRecord.of(1, Digest.ZERO, Digest.ZERO, out -> out.u8(2))))
                .isEmpty();
    }

    @Test
    void batchAfterAnOutcomeThatPeersConfirmedMustSurvive() {
        assertThat(lossIfCertified(HELD)).contains(RepairAcceptance.DROPS_EXECUTED_BATCHES);
    }

    @Test
    void batchMayBeDroppedWithAHeldOutcomeThatFollowsACertifiedOne() {
        OutcomeRecord second = OutcomeRecord.of(2, HELD.digest(), Digest.ZERO, out -> out.u8(1));
        assertThat(lossIfCertified(List.of(HELD), List.of(HELD, second))).isEmpty();
    }

    @Test
    void batchBetweenACertifiedOutcomeAndAHeldOneMustSurvive() {
        OutcomeRecord third = OutcomeRecord.of(3, HELD.digest(), Digest.ZERO, out -> out.u8(1));
        assertThat(lossIfCertified(List.of(HELD), List.of(HELD, third)))
                .contains(RepairAcceptance.DROPS_EXECUTED_BATCHES);
    }

    /** The replica has computed the second certified outcome during a repair that failed. */
    @Test
    void outvotedOutcomeCountsAlthoughALaterOneMatches() {
        OutcomeRecord first = OutcomeRecord.of(1, Digest.ZERO, Digest.ZERO, out -> out.u8(2));
        OutcomeRecord second = OutcomeRecord.of(2, first.digest(), Digest.ZERO, out -> out.u8(1));
        assertThat(lossIfCertified(List.of(first, second), List.of(HELD, second)))
                .isEmpty();
    }

    private static Optional<String> lossIfCertified(OutcomeRecord certified) {
        return lossIfCertified(List.of(certified), List.of(HELD));
    }

    private static PreparedBatch preparedWrite(long seq) {
        Batch batch = batch(0, seq, "write");
        return new PreparedBatch(
                new PreparedCertificate(signed(new PrePrepare(0, seq, batch.digest(), 0)), List.of()), batch);
    }

    private static Optional<String> lossIfCertified(List<OutcomeRecord> certified, List<OutcomeRecord> held) {
        OutcomeRecord last = certified.getLast();
        Map<Long, PreparedBatch> batches = Map.of(2L, preparedWrite(2), 3L, preparedWrite(3));
        Repair repair = new Repair(Digest.ZERO, 0, 0, 2, 4, "", RepairFile.digests(0, batches), Optional.empty());
        OutcomeHistory carried =
                new OutcomeHistory(certified, List.of(new OutcomeCertificate(last.seq(), last.digest(), List.of())));
        RepairFile file = new RepairFile(
                new ApprovedRepair(repair, List.of()), CheckpointCertificate.GENESIS, batches, List.of(), carried);
        OutcomeHistory own = new OutcomeHistory(held, List.of());
        ExecutedBatches executed = new ExecutedBatches(ByteBuffer.allocate(ExecutedBatches.BYTES), 3);
        return new RepairAcceptance(
                        CONFIG.era(),
                        CONFIG.parameters(),
                        VERIFIER,
                        0,
                        batches.values().stream()
                                .map(PreparedBatch::certificate)
                                .toList(),
                        List.of(),
                        own,
                        Optional.empty(),
                        executed)
                .loss(file);
    }
}
