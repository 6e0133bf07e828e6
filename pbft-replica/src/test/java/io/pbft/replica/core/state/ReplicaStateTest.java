package io.pbft.replica.core.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.core.CoreHarness;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.ReplicaReport;
import io.pbft.replica.core.Reservation;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Checks that the transitions of {@link ReplicaState}, {@link MessageLog} and {@link Slot} reject illegal calls. */
class ReplicaStateTest {
    private final CoreHarness world = new CoreHarness(4);
    private final ReplicaState state = CoreHarness.newState(world.config(1), Recovered.nothing());
    private final Effects out = new Effects();
    private final CheckpointCertificate checkpoint =
            world.checkpointCertificate(world.parameters.checkpointInterval(), Digest.ZERO);

    private static void assertHalts(String precondition, Runnable transition) {
        assertThatThrownBy(transition::run)
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContaining(precondition);
    }

    private Signed<NewView> newView(long view) {
        return world.newView(view, List.of(), 1);
    }

    @Test
    void viewNeverDecreasesAndIsEnteredOnce() {
        assertHalts(
                "the target of a view change is not above the current view",
                () -> state.startViewChange(0, "test", out));
        state.startViewChange(2, "test", out);
        assertHalts("the replica tried to move to an earlier view", () -> state.enterView(newView(1), out));
        state.enterView(newView(2), out);
        assertHalts("the replica tried to enter the same view twice", () -> state.enterView(newView(2), out));
        assertHalts(
                "the view was restored after a view had been entered",
                () -> state.restoreView(newView(3), "test", out));
    }

    @Test
    void rejoiningReplicaVotesOnlyAfterItsBound() {
        Recovered lostDisk = new Recovered(
                CheckpointCertificate.GENESIS,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                Reservation.NONE,
                0,
                Digest.ZERO,
                List.of(),
                true,
                false,
                Optional.empty(),
                OutcomeHistory.EMPTY);
        ReplicaState rejoining = CoreHarness.newState(world.config(1), lostDisk);
        assertHalts(
                "a rejoining replica tried to start a view change", () -> rejoining.startViewChange(1, "test", out));
        rejoining.setRejoinBound(checkpoint.seq());
        assertHalts("the rejoin bound was set twice, or while not rejoining", () -> rejoining.setRejoinBound(0));
        assertHalts(
                "the replica tried to finish rejoining before its bound, or while not rejoining",
                () -> rejoining.finishRejoining(0, "test", out));
        rejoining.advanceLowWaterMark(checkpoint);
        rejoining.resumeFromCheckpoint(checkpoint.seq(), 0);
        rejoining.finishRejoining(0, "test", out);
        assertThat(rejoining.status()).isEqualTo(ReplicaReport.Status.NORMAL);
    }

    @Test
    void lowWaterMarkOnlyRisesAndDiscardsTheLog() {
        state.log.getOrCreateSlot(1);
        state.advanceLowWaterMark(checkpoint);
        assertThat(state.log.slots()).isEmpty();
        assertHalts(
                "a new stable checkpoint is not above the low water mark", () -> state.advanceLowWaterMark(checkpoint));
        assertHalts("a slot outside the log window was requested", () -> state.log.getOrCreateSlot(1));
    }

    @Test
    void executionIsInOrderAndPausesDuringStateTransfer() {
        assertHalts("order", () -> state.markExecuted(2));
        assertHalts(
                "a state transfer finished at a checkpoint that is not its target",
                () -> state.finishStateTransfer(checkpoint.seq()));
        state.startStateTransfer(checkpoint);
        assertHalts("a batch started during a state transfer", () -> state.advanceAgreedTime(1));
        assertHalts("a batch finished during a state transfer", () -> state.markExecuted(1));
        assertHalts("resumed during a state transfer", () -> state.resumeFromCheckpoint(checkpoint.seq(), 0));
        assertHalts(
                "a state transfer finished at a checkpoint that is not its target", () -> state.finishStateTransfer(1));
    }

    @Test
    void slotAllowsOnePrepareAfterThePrePrepare() {
        Slot slot = state.log.getOrCreateSlot(1);
        assertHalts("the replica tried to send a PREPARE without a PRE-PREPARE", () -> slot.recordPrepareSent(0));
        assertHalts(
                "a slot received a message for a different sequence number",
                () -> slot.accept(world.proposedBatch(0, 2, Batch.NULL)));
        slot.accept(world.proposedBatch(0, 1, Batch.NULL));
        assertHalts("a backup abstained without a PRE-PREPARE, or although it could vote", () -> slot.abstain(0));
        slot.recordPrepareSent(0);
        assertHalts("the replica tried to send a second PREPARE for a slot", () -> slot.recordPrepareSent(0));
        assertHalts("the primary tried to send a second PRE-PREPARE for a slot", () -> slot.recordPrePrepareSent(0));
    }

    @Test
    void logAllowsOneCommitForTheAcceptedBatchInTheCurrentView() {
        PreparedCertificate prepared = world.preparedCertificate(0, 1, Batch.NULL);
        assertHalts("that it did not accept", () -> state.log.recordCommitSent(prepared));
        state.log.getOrCreateSlot(1).accept(world.proposedBatch(0, 1, Batch.NULL));
        state.log.recordCommitSent(prepared);
        assertHalts("the replica tried to send a second COMMIT for a slot", () -> state.log.recordCommitSent(prepared));
        state.startViewChange(1, "test", out);
        assertHalts(
                "the replica tried to send a COMMIT outside its active view",
                () -> state.log.recordCommitSent(prepared));

        CommitCertificate committed = world.decision(0, 1, Batch.NULL).certificate();
        state.log.getOrCreateSlot(1).markCommitted(committed);
        assertHalts(
                "a sequence number was committed twice",
                () -> state.log.getOrCreateSlot(1).markCommitted(committed));
    }
}
