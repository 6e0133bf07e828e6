package io.pbft.replica.core.checkpoint;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.IgnoreReason;
import io.pbft.replica.core.Input;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;

/**
 * Replaces the local state with that of a checkpoint, because the replica lags (TOCS'02, section 6.2.2) or its state has
 * diverged. {@link StateTransferTrigger} and {@link DivergenceRecovery} decide when. Not thread-safe.
 */
public final class StateReplacement {
    private final ReplicaState state;
    private final Execution execution;
    private final Checkpoints checkpoints;
    private final CheckpointVotes votes;
    private final StateTransferTrigger transferTrigger;

    StateReplacement(
            ReplicaState state,
            Execution execution,
            Checkpoints checkpoints,
            CheckpointVotes votes,
            StateTransferTrigger transferTrigger) {
        this.state = state;
        this.execution = execution;
        this.checkpoints = checkpoints;
        this.votes = votes;
        this.transferTrigger = transferTrigger;
    }

    /**
     * Starts a state transfer if the replica is behind a stable checkpoint and cannot catch up by executing, or if it
     * needs a certified state to sign the era boundary.
     */
    public void tick(Effects out) {
        CheckpointCertificate target = transferTrigger.stableTargetToFetch();
        if (target == null && checkpoints.signer.isUnableToSignBoundary()) {
            target = transferTrigger.targetToSignBoundary();
        }
        if (target != null && target.seq() > state.lowWaterMark()) {
            moveWindowAndFetchState(target, out);
        } else if (target != null) {
            fetchWithoutMovingWindow(target, out);
        }
    }

    /**
     * Runs after each status interval.
     *
     * @param idle whether nothing was executed in the interval
     * @param starved whether execution is waiting for the network, and faulty peers may be setting its pace
     * @param behind whether a correct replica has executed further
     */
    public void onStatusInterval(boolean idle, boolean starved, boolean behind, Effects out) {
        transferTrigger.onStatusInterval(idle, starved);
        boolean hasDiverged = votes.findDivergence(state.quorum.quorum(), Long.MAX_VALUE) != null;
        state.updateDivergence(hasDiverged, idle);
        if (state.isRepairing()) {
            // A repair must be applied to a state that a quorum has signed
            // (rule: repair starts from a certified state). The code below could replace the state with a checkpoint
            // that only f + 1 replicas have signed, which may be one side of the divergence that is being repaired.
            return;
        }
        if (!transferTrigger.isReplacingState()
                && checkpoints.divergenceRecovery.shouldRollBack(idle, peersLackLocalCheckpoint(), out)) {
            state.reportEvent(
                    out,
                    CoreEvent.WENT_BACK,
                    state.lowWaterMark(),
                    "the local state may come from a different service version than the peers' state");
            fetchWithoutMovingWindow(state.stableCheckpoint(), out);
        } else if (behind) {
            CheckpointCertificate unproven = transferTrigger.weakTargetToFetch(hasDiverged);
            if (unproven != null) {
                fetchWithoutMovingWindow(unproven, out);
            }
        }
    }

    /**
     * Returns whether the peers lack a CHECKPOINT for this replica's current state. That is the case if re-execution
     * produced a different state than it last signed, or if peers have since signed a sequence number at which it took
     * no checkpoint.
     */
    private boolean peersLackLocalCheckpoint() {
        if (state.isRejoining() || execution.isWritingSnapshot()) {
            return false;
        }
        long signed = checkpoints.signer.lastSignedSeq();
        return checkpoints.signer.differsFromSignedRoot()
                || votes.hasPeerVoteIn(state.self, signed, state.lastExecuted());
    }

    void onDivergence(CheckpointCertificate certificate, Digest ownRoot, Effects out) {
        state.reportEvent(
                out, CoreEvent.CHECKPOINT_DIVERGED, certificate.seq(), "the local state digest is " + ownRoot);
        transferTrigger.requestTransfer(certificate);
        if (certificate.seq() > state.lowWaterMark()) {
            checkpoints.moveWindowWithoutState(certificate, out);
        }
        startPendingTransfer(out);
    }

    void moveWindowAndFetchState(CheckpointCertificate certificate, Effects out) {
        transferTrigger.requestTransfer(certificate);
        checkpoints.moveWindowWithoutState(certificate, out);
        startPendingTransfer(out);
    }

    private void fetchWithoutMovingWindow(CheckpointCertificate target, Effects out) {
        transferTrigger.resetIdleIntervals();
        transferTrigger.requestTransfer(target);
        startPendingTransfer(out);
    }

    /**
     * Lets a replay end at its target, unless the peers have already discarded the decisions after it. The replay then
     * continues to the latest stable checkpoint, because a new transfer would have to fetch a state again.
     */
    public void onTransferFinishing(Effects out) {
        CheckpointCertificate next = transferTrigger.stableTargetAfterTransfer();
        if (next == null) {
            transferTrigger.restartRetargetTimer();
        } else {
            moveWindowAndFetchState(next, out);
        }
    }

    /** Starts the pending state transfer, unless a batch is still executing on the old state. */
    public void startPendingTransfer(Effects out) {
        if (transferTrigger.startRequestedTransfer(checkpoints.signer.signedRoots(), out)) {
            checkpoints.onTransferStarted();
        }
    }

    public void onStateInstalled(Input.StateInstalled installed, Effects out) {
        // An unexpected installation may have undone executed batches, so the replica must not continue.
        CheckpointCertificate target = InvariantViolation.checkNotNull(
                state.transferTarget(), "a state was installed although no state transfer was running");
        // The genesis checkpoint has no proof and therefore no root to compare.
        if (target.seq() != installed.seq()
                || (target.seq() > 0 && !target.state().equals(installed.root()))) {
            state.countIgnored(IgnoreReason.INSTALLED_STATE_OUTDATED);
            if (state.isRepairing()
                    && target.seq() == installed.seq()
                    && target.proof().isEmpty()) {
                state.reportEvent(
                        out,
                        CoreEvent.REPAIR,
                        installed.seq(),
                        "cannot execute the repair, because its changes do not lead to its kept state");
            }
            return;
        }
        state.finishStateTransfer(installed.seq());
        // Discard the local checkpoints that contain unconfirmed outcomes of the replaced state. They are unsigned and
        // may be wrong. The installed state counts as confirmed below, and the signer compares only sequence numbers,
        // so it would otherwise take them for confirmed and sign them.
        state.localCheckpoints.discardFrom(state.outcomes.firstUnconfirmedSeq());
        execution.resetToCheckpoint(installed.seq(), installed.root(), installed.systemEntries());
        // At least one correct replica has signed the installed state, and a correct replica signs only after the
        // outcomes in that state are confirmed.
        state.outcomes.confirmUpTo(installed.seq());
        checkpoints.boundary.onStateLoaded(installed.seq(), installed.root());
        checkpoints.divergenceRecovery.onStateLoaded(installed.seq());
        if (state.lowWaterMark() == target.seq() && target.seq() > 0) {
            out.add(new Effect.TruncateJournal(target));
            checkpoints.boundary.endEraIfReached(out);
        }
        state.reportEvent(
                out,
                CoreEvent.STATE_TRANSFER_FINISHED,
                installed.seq(),
                installed.root().toString());
        if (installed.seq() > state.lowWaterMark()) {
            checkpoints.signer.signUnstableCheckpoints(out);
            CheckpointCertificate proven = votes.certificate(installed.seq(), state.quorum.quorum());
            if (proven != null) {
                checkpoints.onCertificate(proven, out);
            }
        }
    }
}
