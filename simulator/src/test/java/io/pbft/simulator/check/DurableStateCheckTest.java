package io.pbft.simulator.check;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.protocol.Statement;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.BatchFetch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Verifies that each rule of {@link DurableStateCheck} detects a violation and accepts correct behaviour. */
class DurableStateCheckTest {
    private static final Signature SIGNATURE = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);
    private static final Digest A = Digest.of(Bytes.utf8("a"));
    private static final Digest B = Digest.of(Bytes.utf8("b"));
    private static final CheckpointCertificate EIGHT =
            new CheckpointCertificate(8, A, List.of(signed(new Checkpoint(8, A, 0))));

    private final ViolationCollector findings = new ViolationCollector(() -> 0);
    private final DurableStateCheck bonds = new DurableStateCheck(findings);

    private static <S extends Statement> Signed<S> signed(S statement) {
        return new Signed<>(statement, SIGNATURE);
    }

    private void durable(Kind kind, long seq, long view, Message message) {
        bonds.onDurable(1, new JournalEntry(kind, seq, view, Bytes.wrap(Codec.encode(message))));
    }

    private static PreparedCertificate prepared(long view, long seq, Digest digest) {
        return new PreparedCertificate(signed(new PrePrepare(view, seq, digest, (int) view % 4)), List.of());
    }

    private void prepares(long view, long seq, Digest digest) {
        PreparedCertificate certificate = prepared(view, seq, digest);
        bonds.onEffect(
                1,
                new Effect.JournalAndSend(
                        new Promise.SendCommit(new Commit(view, seq, digest, 1), certificate, Optional.empty())));
        bonds.onDurable(1, new JournalEntry(Kind.PREPARED, seq, view, Bytes.wrap(Codec.encode(certificate))));
    }

    private void reserves(long view, long upTo) {
        bonds.onDurable(1, new JournalEntry(Kind.RESERVED, 0, 0, new Reservation(view, upTo).encode()));
    }

    @Test
    void detectsShrinkingReservation() {
        reserves(0, 92);
        reserves(0, 100);
        reserves(1, 33);
        reserves(1, 33);
        assertThat(findings.isEmpty()).isTrue();
        reserves(1, 32);
        assertThat(findings.count(Check.PROMISES)).isEqualTo(1);
        reserves(0, 200);
        assertThat(findings.count(Check.PROMISES)).isEqualTo(2);
    }

    private void leaves(long view, CheckpointCertificate stable, PreparedCertificate... shown) {
        ViewChange change = new ViewChange(view, stable, List.of(shown), 1);
        bonds.onEffect(1, new Effect.JournalAndSend(new Promise.SendViewChange(change)));
    }

    private void isIn(long view) {
        bonds.onReport(
                1,
                new ReplicaReport(
                        1,
                        ReplicaReport.Status.NORMAL,
                        view,
                        false,
                        0,
                        0,
                        A,
                        0,
                        0,
                        0,
                        0,
                        0,
                        0,
                        Map.of(),
                        Optional.empty()));
    }

    private void assertNoViolation() {
        assertThat(findings.violations()).isEmpty();
    }

    private void found() {
        assertThat(findings.violations())
                .extracting(ViolationCollector.Violation::check)
                .containsExactly(Check.PROMISES);
    }

    /** Starts view 2 at checkpoint 8, carrying over A at sequence number 9. */
    private void viewTwoBegins() {
        Signed<ViewChange> change = signed(new ViewChange(2, EIGHT, List.of(), 0));
        Signed<PrePrepare> prePrepare = signed(new PrePrepare(2, 9, A, 2));
        durable(Kind.NEW_VIEW, 0, 0, signed(new NewView(2, List.of(change), List.of(prePrepare), 2)));
    }

    @Test
    void detectsForgottenNewView() {
        viewTwoBegins();
        isIn(2);
        assertNoViolation();
        isIn(1);
        found();
    }

    @Test
    void detectsForgottenViewChange() {
        durable(Kind.VIEW_CHANGE, 0, 0, signed(new ViewChange(3, EIGHT, List.of(), 1)));
        isIn(3);
        assertNoViolation();
        isIn(2);
        found();
    }

    @Test
    void detectsVoteAgainstCarriedOverBatch() {
        viewTwoBegins();
        durable(Kind.PREPARE, 9, 2, signed(new Prepare(2, 9, A, 1)));
        durable(Kind.PREPARE, 10, 2, signed(new Prepare(2, 10, B, 1)));
        durable(Kind.PREPARE, 9, 3, signed(new Prepare(3, 9, B, 1)));
        assertNoViolation();
        durable(Kind.PREPARE, 9, 2, signed(new Prepare(2, 9, B, 1)));
        found();
    }

    @Test
    void detectsVoteAtTheViewsInitialCheckpoint() {
        durable(Kind.PREPARE, 8, 1, signed(new Prepare(1, 8, A, 1)));
        viewTwoBegins();
        assertNoViolation();
        durable(Kind.COMMIT, 8, 2, signed(new Commit(2, 8, A, 1)));
        found();
    }

    @Test
    void detectsOutdatedCertificateInViewChange() {
        prepares(0, 9, A);
        prepares(1, 9, B);
        prepares(0, 8, A);
        leaves(2, EIGHT, prepared(1, 9, B));
        assertNoViolation();
        leaves(2, EIGHT, prepared(0, 9, A));
        found();
    }

    @Test
    void detectsMissingCertificateInViewChange() {
        prepares(0, 9, A);
        leaves(1, EIGHT);
        found();
    }

    @Test
    void detectsFetchOfPreparedBatch() {
        prepares(0, 9, A);
        prepares(1, 9, B);
        prepares(1, 8, A);
        bonds.onBatchFetch(1, new BatchFetch(List.of(A)), 8);
        assertNoViolation();
        bonds.onBatchFetch(1, new BatchFetch(List.of(A, B)), 8);
        found();
    }

    @Test
    void detectsReadBeforeCommittedBatchIsExecuted() {
        ReadRequest read = new ReadRequest(5, true, true, Bytes.utf8("get"));
        durable(Kind.COMMIT, 3, 0, signed(new Commit(0, 3, A, 1)));
        bonds.onRead(1, 0, read);
        bonds.onRead(1, 2, new ReadRequest(5, false, true, Bytes.utf8("get")));
        durable(Kind.COMMIT, 4, 0, signed(new Commit(0, 4, A, 1)));
        bonds.onEffect(1, new Effect.RunQuery(0, 5, 3, 0, true, Bytes.utf8("get")));
        bonds.onEffect(1, new Effect.RunQuery(2, 5, 0, 0, true, Bytes.utf8("get")));
        assertNoViolation();
        bonds.onRead(1, 0, read);
        bonds.onEffect(1, new Effect.RunQuery(0, 5, 3, 0, true, Bytes.utf8("get")));
        found();
    }
}
