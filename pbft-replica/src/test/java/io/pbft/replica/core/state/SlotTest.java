package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.List;
import org.junit.jupiter.api.Test;

class SlotTest {
    private static final Signature NONE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);

    private final LogSize logSize = new LogSize();
    private final Slot slot = new Slot(1, logSize, new DecisionArchive());

    /** The batch's objects would outlive the young generation and then die soon after their promotion. */
    @Test
    void archivedBatchIsReadableWithoutRetainingItsObjects() {
        Request request = new Request(1, 1, 1, 1, 0, List.of(Bytes.utf8("operation")));
        Batch batch = new Batch(1, List.of(new Signed<>(request, NONE)));
        Signed<PrePrepare> prePrepare = new Signed<>(new PrePrepare(0, 1, batch.digest(), 0), NONE);
        long room = Limits.LOG_BYTES_MAX - LogSize.batchBytes(batch);
        slot.accept(new ProposedBatch(prePrepare, batch));
        slot.markCommitted(new CommitCertificate(0, 1, batch.digest(), List.of()));
        assertThat(slot.batch(batch.digest())).isSameAs(batch);

        slot.archiveCommittedBatch();
        slot.archiveCommittedBatch();

        assertThat(slot.batch(batch.digest())).isEqualTo(batch).isNotSameAs(batch);
        assertThat(slot.proposedBatch(prePrepare)).isEqualTo(new ProposedBatch(prePrepare, batch));
        // A new view that re-proposes the batch supplies it again.
        slot.accept(new ProposedBatch(prePrepare, batch));
        assertThat(slot.batch(batch.digest())).isNotSameAs(batch);
        // The batch counts once toward the log size until the window moves past it.
        assertThat(logSize.isFull(room)).isTrue();
        assertThat(logSize.isFull(room - 1)).isFalse();
        slot.releaseLogBytes();
        assertThat(logSize.isFull(Limits.LOG_BYTES_MAX - 1)).isFalse();
        assertThat(logSize.isFull(Limits.LOG_BYTES_MAX)).isTrue();
    }
}
