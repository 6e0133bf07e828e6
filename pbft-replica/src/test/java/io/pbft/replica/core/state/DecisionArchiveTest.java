package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.InvariantViolation;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class DecisionArchiveTest {
    private static final Signature NONE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);

    private final DecisionArchive archive = new DecisionArchive();

    @Test
    void retainedDecisionsAreReturnedUnchanged() {
        for (long seq = 1; seq <= 9; seq++) {
            archive.add(decision(seq, 10));
        }
        archive.dropUpTo(3, 9);

        assertThat(archive.decision(3)).isNull();
        assertThat(archive.decision(10)).isNull();
        for (long seq = 4; seq <= 9; seq++) {
            assertThat(archive.decision(seq)).isEqualTo(decision(seq, 10));
            assertThat(archive.batch(decision(seq, 10).batch().digest()))
                    .isEqualTo(decision(seq, 10).batch());
        }
        assertThat(archive.batch(decision(3, 10).batch().digest())).isNull();
    }

    @Test
    void oldestDecisionsAreDroppedAtSizeLimit() {
        int bytes = 250_000;
        for (long seq = 1; seq <= 90; seq++) {
            archive.add(decision(seq, bytes));
            archive.dropUpTo(0, seq);
        }
        long fit = DecisionArchive.BYTES_MAX / bytes;
        assertThat(archive.decision(90 - fit)).isNull();
        assertThat(archive.decision(90 - fit + 1)).isEqualTo(decision(90 - fit + 1, bytes));
    }

    /**
     * The next view may re-propose the decisions above the checkpoint. A slightly lagging replica needs those below it,
     * regardless of how much its peers have executed since.
     */
    @Test
    void decisionsAboveStableCheckpointDoNotCountTowardLimit() {
        for (long seq = 1; seq <= 90; seq++) {
            archive.add(decision(seq, 250_000));
            archive.dropUpTo(0, 5);
        }
        assertThat(archive.decision(1)).isEqualTo(decision(1, 250_000));
        assertThat(archive.decision(6)).isEqualTo(decision(6, 250_000));
    }

    @Test
    void removeAvailableRemovesArchivedDigests() {
        archive.add(decision(1, 1));
        archive.add(decision(2, 1));
        archive.dropUpTo(1, 1);
        Digest gone = decision(1, 1).batch().digest();
        Set<Digest> wanted = new HashSet<>(Set.of(gone, decision(2, 1).batch().digest()));
        archive.removeHeldDigestsFrom(wanted);
        assertThat(wanted).containsExactly(gone);
    }

    @Test
    void decisionsMayBeAddedInAnyOrder() {
        for (long seq : new long[] {5, 7, 2, 6, 3}) {
            archive.add(decision(seq, 20_000));
        }
        archive.dropUpTo(3, 9);
        for (long seq = 5; seq <= 7; seq++) {
            assertThat(archive.decision(seq)).isEqualTo(decision(seq, 20_000));
        }
    }

    @Test
    void secondDecisionForSequenceNumberViolatesInvariant() {
        archive.add(decision(2, 1));
        assertThatThrownBy(() -> archive.add(decision(2, 1))).isInstanceOf(InvariantViolation.class);
    }

    private static Decision decision(long seq, int bytes) {
        byte[] operation = new byte[bytes];
        operation[0] = (byte) seq;
        Request request = new Request(1, 1, seq, seq, 0, List.of(Bytes.wrap(operation)));
        Batch batch = new Batch(seq, List.of(new Signed<>(request, NONE)));
        return new Decision(new CommitCertificate(0, seq, batch.digest(), List.of()), batch);
    }
}
