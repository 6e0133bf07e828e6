package io.pbft.replica.server.disk;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.Decision;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.StableProof;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.driver.DriverFixture;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LostVoteDetectorTest {
    private static final int SELF = 3;

    private final LostVoteDetector votes = new LostVoteDetector(SELF, Recovered.nothing(), false);

    private static Decision decision(long view, long seq, int... replicas) {
        return new Decision(
                new CommitCertificate(
                        view,
                        seq,
                        Digest.ZERO,
                        java.util.Arrays.stream(replicas)
                                .mapToObj(i -> DriverFixture.signed(new Commit(view, seq, Digest.ZERO, i)))
                                .toList()),
                Batch.NULL);
    }

    private static CheckpointCertificate stable(long seq) {
        return new CheckpointCertificate(
                seq,
                Digest.ZERO,
                List.of(
                        DriverFixture.signed(new Checkpoint(seq, Digest.ZERO, 1)),
                        DriverFixture.signed(new Checkpoint(seq, Digest.ZERO, SELF))));
    }

    private static ViewChange viewChange(long view, long seq) {
        return new ViewChange(
                9,
                CheckpointCertificate.GENESIS,
                List.of(new PreparedCertificate(
                        DriverFixture.signed(new PrePrepare(view, seq, Digest.ZERO, 1)),
                        List.of(DriverFixture.signed(new Prepare(view, seq, Digest.ZERO, SELF))))),
                2);
    }

    private void noticed(Message message, String text) {
        assertThatThrownBy(() -> votes.check(message))
                .isInstanceOf(StorageFailure.class)
                .hasMessageContaining(text)
                .hasMessageContaining("--rejoin");
    }

    private void known(Message message) {
        assertThatCode(() -> votes.check(message)).doesNotThrowAnyException();
    }

    @Test
    void unknownOwnVoteIsDetected() {
        noticed(decision(0, 7, 0, 1, SELF), "COMMIT of its own for sequence number 7 in view 0");
        noticed(new StableProof(stable(128)), "CHECKPOINT of its own for sequence number 128");
        noticed(DriverFixture.signed(viewChange(1, 7)), "PREPARE of its own for sequence number 7 in view 1");
    }

    @Test
    void knownVotesAndPeerVotesAreAccepted() {
        known(decision(0, 7, 0, 1, 2));
        votes.recordSent(DriverFixture.signed(new Commit(2, 7, Digest.ZERO, SELF)));
        votes.recordSent(DriverFixture.signed(new Prepare(1, 7, Digest.ZERO, SELF)));
        votes.recordSent(DriverFixture.signed(new Checkpoint(128, Digest.ZERO, SELF)));
        known(decision(2, 7, 0, 1, SELF));
        known(decision(1, 7, 0, 1, SELF));
        known(new StableProof(stable(128)));
        known(DriverFixture.signed(viewChange(1, 7)));
        noticed(decision(3, 7, 0, 1, SELF), "view 3");
        noticed(DriverFixture.signed(viewChange(2, 7)), "view 2");
    }

    private static Message newView(long view, int primary, int... asking) {
        return DriverFixture.signed(new NewView(
                view,
                java.util.Arrays.stream(asking)
                        .mapToObj(i ->
                                DriverFixture.signed(new ViewChange(view, CheckpointCertificate.GENESIS, List.of(), i)))
                        .toList(),
                List.of(DriverFixture.signed(new PrePrepare(view, 7, Digest.ZERO, primary))),
                primary));
    }

    private static Message prepared(long view, int primary) {
        return DriverFixture.signed(new ViewChange(
                9,
                CheckpointCertificate.GENESIS,
                List.of(new PreparedCertificate(
                        DriverFixture.signed(new PrePrepare(view, 7, Digest.ZERO, primary)),
                        List.of(DriverFixture.signed(new Prepare(view, 7, Digest.ZERO, 2))))),
                2));
    }

    /** PRE-PREPAREs and view changes are binding too, because a primary with an old journal would propose again. */
    @Test
    void unknownOwnPrePreparesAndViewChangesAreDetected() {
        noticed(newView(4, 0, 0, 1, SELF), "VIEW-CHANGE of its own for view 4");
        noticed(newView(7, SELF, 0, 1, 2), "NEW-VIEW of its own for view 7");
        noticed(prepared(3, SELF), "PRE_PREPARE of its own for sequence number 7 in view 3");
        known(newView(4, 0, 0, 1, 2));
        known(prepared(3, 0));
        votes.recordSent(DriverFixture.signed(new ViewChange(4, CheckpointCertificate.GENESIS, List.of(), SELF)));
        known(newView(4, 0, 0, 1, SELF));
        votes.recordSent(newView(7, SELF, 0, 1, 2));
        known(newView(7, SELF, 0, 1, 2));
        known(prepared(7, SELF));
        noticed(prepared(11, SELF), "view 11");
        votes.recordSent(new ProposedBatch(DriverFixture.signed(new PrePrepare(11, 7, Digest.ZERO, SELF)), Batch.NULL));
        known(prepared(11, SELF));
    }

    private static Recovered recovered(Optional<Signed<NewView>> newView, Reservation reserved) {
        Recovered nothing = Recovered.nothing();
        return new Recovered(
                nothing.stable(),
                newView,
                nothing.viewChange(),
                nothing.prePrepares(),
                nothing.prepared(),
                nothing.prepares(),
                nothing.commits(),
                nothing.checkpoints(),
                reserved,
                nothing.stateSeq(),
                nothing.stateRoot(),
                nothing.system(),
                nothing.rejoining(),
                false,
                Optional.empty(),
                OutcomeHistory.EMPTY);
    }

    /** The journal may drop entries that the last NEW-VIEW superseded. */
    @Test
    void messagesSupersededByALaterViewAreExempt() {
        @SuppressWarnings("unchecked")
        Signed<NewView> taken = (Signed<NewView>) newView(8, 0, 0, 1, 2);
        LostVoteDetector later = new LostVoteDetector(SELF, recovered(Optional.of(taken), Reservation.NONE), false);
        assertThatCode(() -> later.check(newView(7, SELF, 0, 1, SELF))).doesNotThrowAnyException();
        assertThatCode(() -> later.check(prepared(7, SELF))).doesNotThrowAnyException();
        assertThatThrownBy(() -> later.check(prepared(11, SELF))).hasMessageContaining("view 11");
    }

    @Test
    void rejoinExemptsOnlyOwnViewChangesAndNewViews() {
        LostVoteDetector rejoined = new LostVoteDetector(SELF, Recovered.nothing(), true);
        assertThatCode(() -> rejoined.check(newView(4, 0, 0, 1, SELF))).doesNotThrowAnyException();
        assertThatCode(() -> rejoined.check(newView(7, SELF, 0, 1, 2))).doesNotThrowAnyException();
        assertThatThrownBy(() -> rejoined.check(prepared(3, SELF))).hasMessageContaining("PRE_PREPARE");
        assertThatThrownBy(() -> rejoined.check(decision(3, 7, SELF))).hasMessageContaining("COMMIT");
        Message withPrepare =
                DriverFixture.signed(new NewView(9, List.of(DriverFixture.signed(viewChange(3, 7))), List.of(), 1));
        assertThatThrownBy(() -> rejoined.check(withPrepare)).hasMessageContaining("a PREPARE of its own");
    }

    /** A reserved vote that a crash lost must not cause a halt, even after a reservation in a later view. */
    @Test
    void reservedVotesAreExempt() {
        LostVoteDetector later = new LostVoteDetector(SELF, recovered(Optional.empty(), new Reservation(3, 7)), false);
        assertThatCode(() -> later.check(prepared(3, SELF))).doesNotThrowAnyException();
        assertThatCode(() -> later.check(prepared(2, SELF))).doesNotThrowAnyException();
        assertThatThrownBy(() -> later.check(prepared(7, SELF))).hasMessageContaining("view 7");
        assertThatThrownBy(() -> later.check(decision(3, 7, SELF))).hasMessageContaining("COMMIT");
    }

    @Test
    void evictedVotesAreExempt() {
        for (long seq = 1; seq <= LostVoteDetector.TRACKED_SEQS_MAX + 5; seq++) {
            votes.recordSent(DriverFixture.signed(new Commit(0, seq, Digest.ZERO, SELF)));
        }
        known(decision(9, 5, SELF));
        noticed(decision(9, 6, SELF), "sequence number 6");
    }
}
