package io.pbft.replica.core.state;

import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.ReplicaReport;

/**
 * Checks the conditions that hold for a {@link ReplicaState} between two steps. They relate values that different
 * transitions change, so no single precondition can check them. All of them are local and hold for any number of faulty
 * peers. Only tests and the simulator run these checks. Not thread-safe.
 */
public final class Invariants {
    /**
     * Executed slots are numerous and rarely change, so they are checked only once in this many steps and after a view
     * is entered. Everything else is checked after every step.
     */
    static final int FULL_CHECK_STEPS = 64;

    private final ReplicaState state;
    private long steps;
    private long viewsEntered;

    public Invariants(ReplicaState state) {
        this.state = state;
    }

    /**
     * Checks the state after a step.
     *
     * @param executing whether a batch is executing
     * @throws InvariantViolation if an invariant does not hold
     */
    public void check(boolean executing) {
        checkView();
        checkExecution(executing);
        if (steps++ % FULL_CHECK_STEPS == 0 || viewsEntered != state.viewsEntered()) {
            viewsEntered = state.viewsEntered();
            checkWholeLog();
        } else {
            state.log.unexecutedSlots().forEach(this::checkSlot);
        }
    }

    private void checkView() {
        Signed<NewView> newView = state.newView();
        long entered = newView == null
                ? state.config.era().firstView()
                : newView.statement().view();
        InvariantViolation.check(
                state.status() == ReplicaReport.Status.VIEW_CHANGE ? state.view() > entered : state.view() == entered,
                "the view and the status are inconsistent with the last NEW-VIEW");
    }

    private void checkExecution(boolean executing) {
        CheckpointCertificate target = state.transferTarget();
        if (target == null) {
            // A requested state transfer starts only when the running batch has finished.
            InvariantViolation.check(
                    executing || state.lastExecuted() >= state.lowWaterMark(),
                    "the replica is behind its low water mark without a state transfer");
        } else {
            InvariantViolation.check(!executing, "a batch is executing during a state transfer");
            InvariantViolation.check(
                    target.seq() >= state.lowWaterMark(),
                    "the target of the state transfer is below the low water mark");
        }
    }

    private void checkWholeLog() {
        long bytes = 0;
        for (Slot slot : state.log.slots()) {
            checkSlot(slot);
            bytes += slot.bytes();
        }
        InvariantViolation.check(
                bytes == state.log.logSize().totalBytes(), "the log size differs from the sum of its slots");
    }

    private void checkSlot(Slot slot) {
        InvariantViolation.check(
                slot.seq > state.lowWaterMark() && slot.seq <= state.lowWaterMark() + state.parameters.window(),
                "the log contains a slot outside the water marks");
        Signed<PrePrepare> accepted = slot.acceptedPrePrepare();
        InvariantViolation.check(
                accepted == null || slot.hasBatch(accepted.statement().digest()),
                "an accepted batch is missing from the log");
        // These checks do not apply to a rejoining replica. Its incomplete journal may contain votes of a view but not
        // that view's NEW-VIEW, so the replica restarts in an earlier view than its own votes.
        if (!state.isRejoining()) {
            InvariantViolation.check(
                    accepted == null || accepted.statement().view() <= state.view(),
                    "a PRE-PREPARE of a future view was accepted");
            InvariantViolation.check(
                    slot.mayPrepareIn(state.view() + 1) && slot.lastCommitView() <= state.view(),
                    "the replica has voted in a future view");
        }
        PreparedCertificate prepared = slot.preparedCertificate();
        if (prepared != null) {
            InvariantViolation.check(
                    prepared.prepares().size() >= state.quorum.prepares(),
                    "a prepared certificate has too few PREPAREs");
            InvariantViolation.check(slot.hasBatch(prepared.digest()), "a prepared batch is missing from the log");
        }
        if (slot.lastCommitView() != Slot.NO_VIEW) {
            InvariantViolation.check(
                    prepared != null && prepared.view() >= slot.lastCommitView(),
                    "the log has no prepared certificate for a COMMIT that was sent");
            InvariantViolation.check(
                    slot.seq <= state.log.highestCommitSentSeq(),
                    "a COMMIT was sent above the sequence number that reads wait for");
        }
        CommitCertificate committed = slot.commitCertificate();
        InvariantViolation.check(
                committed == null || committed.commits().size() >= state.quorum.quorum(),
                "a commit certificate has too few COMMITs");
    }
}
