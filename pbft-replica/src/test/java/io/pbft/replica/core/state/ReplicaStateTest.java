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
import io.pbft.replica.core.CoreWorld;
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
    private final CoreWorld world = new CoreWorld(4);
    private final ReplicaState state = new ReplicaState(world.config(1), Recovered.nothing());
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
        assertHalts("higher view", () -> state.startViewChange(0, "test", out));
        state.startViewChange(2, "test", out);
        assertHalts("never decreases", () -> state.enterView(newView(1), out));
        state.enterView(newView(2), out);
        assertHalts("only once", () -> state.enterView(newView(2), out));
        assertHalts("before any view", () -> state.restoreView(newView(3), "test", out));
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
                true);
        ReplicaState rejoining = new ReplicaState(world.config(1), lostDisk);
        assertHalts("no view change", () -> rejoining.startViewChange(1, "test", out));
        rejoining.setRejoinBound(checkpoint.seq());
        assertHalts("bound once", () -> rejoining.setRejoinBound(0));
        assertHalts("reaches its bound", () -> rejoining.finishRejoining(0, "test", out));
        rejoining.advanceLowWaterMark(checkpoint);
        rejoining.resumeFromCheckpoint(checkpoint.seq(), 0);
        rejoining.finishRejoining(0, "test", out);
        assertThat(rejoining.status()).isEqualTo(ReplicaReport.Status.NORMAL);
    }

    @Test
    void lowWaterMarkOnlyRisesAndDiscardsTheLog() {
        state.log.slot(1);
        state.advanceLowWaterMark(checkpoint);
        assertThat(state.log.slots()).isEmpty();
        assertHalts("only rises", () -> state.advanceLowWaterMark(checkpoint));
        assertHalts("in the window", () -> state.log.slot(1));
    }

    @Test
    void executionIsInOrderAndPausesDuringStateTransfer() {
        assertHalts("order", () -> state.markExecuted(2));
        assertHalts("at its target", () -> state.finishStateTransfer(checkpoint.seq()));
        state.startStateTransfer(checkpoint);
        assertHalts("no batch starts", () -> state.advanceAgreedTime(1));
        assertHalts("no batch finishes", () -> state.markExecuted(1));
        assertHalts("only after", () -> state.resumeFromCheckpoint(checkpoint.seq(), 0));
        assertHalts("at its target", () -> state.finishStateTransfer(1));
    }

    @Test
    void slotAllowsOnePrepareAfterThePrePrepare() {
        Slot slot = state.log.slot(1);
        assertHalts("follows an accepted", () -> slot.recordPrepareSent(0));
        assertHalts("its sequence number", () -> slot.accept(world.proposal(0, 2, Batch.NULL)));
        slot.accept(world.proposal(0, 1, Batch.NULL));
        assertHalts("abstains only", () -> slot.abstain(0));
        slot.recordPrepareSent(0);
        assertHalts("one PREPARE", () -> slot.recordPrepareSent(0));
        assertHalts("one PRE-PREPARE", () -> slot.recordPrePrepareSent(0));
    }

    @Test
    void logAllowsOneCommitForTheAcceptedBatchInTheCurrentView() {
        PreparedCertificate prepared = world.preparedCertificate(0, 1, Batch.NULL);
        assertHalts("accepted PRE-PREPARE", () -> state.log.recordCommitSent(prepared));
        state.log.slot(1).accept(world.proposal(0, 1, Batch.NULL));
        state.log.recordCommitSent(prepared);
        assertHalts("one COMMIT", () -> state.log.recordCommitSent(prepared));
        state.startViewChange(1, "test", out);
        assertHalts("current view", () -> state.log.recordCommitSent(prepared));

        CommitCertificate committed = world.decision(0, 1, Batch.NULL).certificate();
        state.log.slot(1).markCommitted(committed);
        assertHalts("commits once", () -> state.log.slot(1).markCommitted(committed));
    }
}
