package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.engine.Replica;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Builds inconsistent states from individually legal transitions, and expects the check to reject each. */
class InvariantsTest {
    private final CoreHarness world = new CoreHarness(4);
    private final ReplicaState state = CoreHarness.newState(world.config(1), Recovered.nothing());
    private final Invariants invariants = new Invariants(state);
    private final Slot slot = state.log.getOrCreateSlot(1);
    private final PreparedCertificate prepared = world.preparedCertificate(0, 1, Batch.NULL);
    private final CheckpointCertificate checkpoint =
            world.checkpointCertificate(world.parameters.checkpointInterval(), Digest.ZERO);

    @BeforeEach
    void checkInitialState() {
        invariants.check(false);
    }

    private void assertViolates(String invariant, boolean executing) {
        assertThatThrownBy(() -> invariants.check(executing))
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContaining(invariant);
    }

    @Test
    void rejectsViewChangeToTheViewOfTheLastNewView() {
        state.startViewChange(1, "test", new Effects());
        state.restoreView(world.newView(1, List.of(), 1), "test", new Effects());
        assertViolates("last NEW-VIEW", false);
    }

    @Test
    void rejectsWindowAheadOfExecutionWithoutSufficientTransfer() {
        state.advanceLowWaterMark(checkpoint);
        invariants.check(true);
        assertViolates("the replica is behind its low water mark without a state transfer", false);
        state.startStateTransfer(CheckpointCertificate.GENESIS);
        assertViolates("the target of the state transfer is below the low water mark", false);
        state.startStateTransfer(checkpoint);
        invariants.check(false);
        assertViolates("a batch is executing during a state transfer", true);
    }

    @Test
    void rejectsPrePrepareOfFutureView() {
        slot.accept(world.proposedBatch(1, 1, Batch.NULL));
        assertViolates("PRE-PREPARE of a future view", false);
    }

    @Test
    void rejectsVoteInFutureView() {
        slot.recordPrePrepareSent(1);
        assertViolates("voted in a future view", false);
    }

    @Test
    void rejectsPreparedCertificateWithoutItsBatch() {
        slot.markPrepared(prepared);
        assertViolates("a prepared batch is missing from the log", false);
    }

    @Test
    void rejectsIncompletePreparedCertificate() {
        slot.markPrepared(new PreparedCertificate(prepared.prePrepare(), List.of()));
        assertViolates("a prepared certificate has too few PREPAREs", false);
    }

    @Test
    void rejectsIncompleteCommitCertificate() {
        slot.markCommitted(new CommitCertificate(0, 1, Batch.NULL.digest(), List.of()));
        assertViolates("a commit certificate has too few COMMITs", false);
    }

    @Test
    void rejectsCommitThatReadsDoNotWaitFor() {
        slot.accept(world.proposedBatch(0, 1, Batch.NULL));
        slot.recordCommitSent(prepared);
        assertViolates("reads wait", false);
    }

    @Test
    void rejectsIncorrectLogSizeAtTheNextFullCheck() {
        state.log.logSize().remove(1);
        for (int step = 1; step < Invariants.FULL_CHECK_STEPS; step++) {
            invariants.check(false);
        }
        assertViolates("log size", false);
    }

    @Test
    void onlyTheCheckedReplicaRejectsCommitWithoutPreparedCertificate() {
        Recovered recovered = new Recovered(
                CheckpointCertificate.GENESIS,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                List.of(),
                List.of(),
                List.of(world.commit(1, 0, 1, Batch.NULL)),
                List.of(),
                Reservation.NONE,
                0,
                Digest.ZERO,
                List.of(),
                false,
                false,
                Optional.empty(),
                OutcomeHistory.EMPTY);
        Input input = new Input.WallTime(CoreHarness.START_MILLIS);
        assertThatCode(() -> new Replica(world.config(1), recovered).step(input, new Effects()))
                .doesNotThrowAnyException();
        assertThatThrownBy(() ->
                        Replica.withInvariantChecks(world.config(1), recovered).step(input, new Effects()))
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContaining("the log has no prepared certificate for a COMMIT that was sent");
    }
}
