package io.pbft.replica.core.checkpoint;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.state.CheckpointVotes;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a lagging replica stops waiting for decisions and fetches the state instead (TOCS'02, section 6.2.2),
 * and starts the transfer between two batches. It leaves moving the window to {@link Checkpoints}. Not thread-safe.
 *
 * <p>A replica is <em>starved</em> in a status interval if its execution is waiting for decisions from the network, so
 * that faulty peers may be setting its pace.
 */
final class StateTransferTrigger {
    /** Status intervals without progress after which a replica behind a stable checkpoint fetches the state. */
    private static final int TIMEOUT_INTERVALS = 3;

    /**
     * The number of timeouts after which a starved replica fetches the state although it makes progress. Progress
     * normally restarts the timeout. If only a faulty peer has the missing decisions, that peer could supply one just
     * before each timeout and keep the replica behind (rule: slow progress).
     */
    private static final int PROGRESS_TIMEOUTS_MAX = 3;

    private final ReplicaState state;
    private final Execution execution;
    private final CheckpointVotes votes;

    /** {@link #TIMEOUT_INTERVALS} in ticks. */
    private final long timeout;

    /** Consecutive status intervals in which nothing was executed. */
    private int idleIntervals;

    /**
     * A checkpoint that f + 1 peers have signed and that this replica has not reached yet, or 0. The next field counts
     * the status intervals in which the replica was starved since it learned of that checkpoint.
     */
    private long weakSeq;

    private int weakSeqIntervals;

    /** The highest certificate whose state is not available locally, or null. */
    private @Nullable CheckpointCertificate certificateAhead;

    private long certificateAheadTick;

    /** For how long the replica has been starved since that certificate arrived. */
    private long starvedTicks;

    private long transferStartTick;

    /** The target of a state transfer that starts as soon as no batch is executing. */
    private @Nullable CheckpointCertificate requestedTarget;

    StateTransferTrigger(ReplicaState state, Execution execution, CheckpointVotes votes) {
        this.state = state;
        this.execution = execution;
        this.votes = votes;
        this.timeout = (long) TIMEOUT_INTERVALS * state.toTicks(state.parameters.statusIntervalMillis());
    }

    /** Records a certificate whose state is not available locally. */
    void onCertificateAhead(CheckpointCertificate certificate) {
        if (certificateAhead == null || certificateAhead.seq() < certificate.seq()) {
            certificateAhead = certificate;
            certificateAheadTick = state.currentTick();
            starvedTicks = 0;
        }
    }

    /** Returns the recorded certificate if it is for {@code seq}, and otherwise null. */
    @Nullable
    CheckpointCertificate certificateAt(long seq) {
        return certificateAhead != null && certificateAhead.seq() == seq ? certificateAhead : null;
    }

    void onWindowMoved(long stableSeq) {
        if (certificateAhead != null && certificateAhead.seq() <= stableSeq) {
            certificateAhead = null;
        }
    }

    /** Counts a status interval. See {@link StateReplacement#onStatusInterval} for the parameters. */
    void onStatusInterval(boolean idle, boolean starved) {
        idleIntervals = idle ? idleIntervals + 1 : 0;
        if (starved) {
            weakSeqIntervals++;
            starvedTicks += state.toTicks(state.parameters.statusIntervalMillis());
        }
    }

    void restartRetargetTimer() {
        transferStartTick = state.currentTick();
    }

    void resetIdleIntervals() {
        idleIntervals = 0;
        weakSeq = 0;
    }

    /** Returns the stable checkpoint to fetch now, or null if the replica may still catch up without a new transfer. */
    @Nullable
    CheckpointCertificate stableTargetToFetch() {
        CheckpointCertificate target = certificateAhead;
        if (target == null || requestedTarget != null) {
            return null;
        }
        if (state.isTransferringState()) {
            // The peers keep advancing and eventually discard the current target. Retargeting fetches only the
            // difference.
            return isRetargetDue() ? target : null;
        }
        boolean stuck = isStuck();
        if (state.lastExecuted() >= target.seq()) {
            // The replica has executed far enough, so wait for the local checkpoint if there will be one.
            return stuck && !expectsLocalCheckpoint(target.seq()) ? target : null;
        }
        boolean outOfReach = isOutOfReach(target, state.lastExecuted());
        stuck |= starvedTicks >= PROGRESS_TIMEOUTS_MAX * (timeout + state.connections.extensionTicks());
        return outOfReach || stuck ? target : null;
    }

    /** Returns the stable checkpoint that would start a new transfer as soon as the running one ends, or null. */
    @Nullable
    CheckpointCertificate stableTargetAfterTransfer() {
        CheckpointCertificate running = state.transferTarget();
        CheckpointCertificate next = certificateAhead;
        return running != null && next != null && isOutOfReach(next, running.seq()) ? next : null;
    }

    private boolean isOutOfReach(CheckpointCertificate stable, long executedSeq) {
        return executedSeq < stable.seq() - retainedDecisionCount();
    }

    /**
     * Returns the certified checkpoint to install now in order to execute up to the era boundary again, or null. The
     * replica must not wait indefinitely for the boundary to become stable, because the quorum may need its signature.
     */
    @Nullable
    CheckpointCertificate targetToSignBoundary() {
        CheckpointCertificate target = certificateAhead != null ? certificateAhead : state.stableCheckpoint();
        return DivergenceRecovery.isLastIntervalOfEra(state, target.seq()) && isStuck() ? target : null;
    }

    private boolean isRetargetDue() {
        return state.currentTick() - transferStartTick >= timeout;
    }

    private boolean isStuck() {
        // A stalled connection usually recovers much sooner than a transfer would finish (rule: distant sites).
        return state.currentTick() - Math.max(certificateAheadTick, state.progress.lastProgressTick())
                >= timeout + state.connections.extensionTicks();
    }

    /**
     * Returns a checkpoint to fetch now that has only f + 1 matching CHECKPOINTs, or null. This is the fallback if the
     * peers no longer have the missing decisions or the target of the current transfer. At least one of the signers is
     * correct, which is enough to trust the state, but not to advance the window or truncate the journal.
     *
     * @param diverged whether the replicas have signed different states, none of which has a quorum
     */
    @Nullable
    CheckpointCertificate weakTargetToFetch(boolean diverged) {
        // After a divergence, a state with f + 1 signatures may come from the wrong application version. Allow time to
        // ask every peer for the votes needed to execute the log before fetching that state.
        long extension = state.connections.extensionTicks() / state.toTicks(state.parameters.statusIntervalMillis());
        long intervals = TIMEOUT_INTERVALS + (diverged ? state.quorum.replicas() : 0) + extension;
        if (requestedTarget != null) {
            return null;
        }
        CheckpointCertificate running = state.transferTarget();
        long above = running == null ? state.lastExecuted() : running.seq();
        if (DivergenceRecovery.isLastIntervalOfEra(state, state.lowWaterMark())) {
            // In the last interval of an era, fetch only the boundary itself. A replica may sign the boundary if its
            // state descends from a checkpoint that a quorum has signed (see EraBoundary.maySign). An earlier state
            // with only f + 1 signatures does not qualify, so installing it could cost the replica that ability.
            above = Math.max(above, state.eraBoundary() - 1);
        }
        CheckpointCertificate known = votes.highestWeakCertificate(
                state.self, state.quorum.weak(), above, state.lowWaterMark() + state.parameters.window());
        if (known == null || weakSeq <= above) {
            weakSeq = known == null ? 0 : known.seq();
            weakSeqIntervals = 0;
        }
        if (known == null || (certificateAhead != null && certificateAhead.seq() >= known.seq())) {
            return null;
        }
        if (running != null && (certificateAhead != null || !isRetargetDue())) {
            // A replay can end only at a stable checkpoint. A peer that delays its CHECKPOINTs could otherwise keep the
            // target unstable forever (rule: replayed transfer).
            return null;
        }
        return idleIntervals >= intervals || weakSeqIntervals >= PROGRESS_TIMEOUTS_MAX * intervals ? known : null;
    }

    /** Requests a transfer of the state of {@code target}. See {@link #startRequestedTransfer}. */
    void requestTransfer(CheckpointCertificate target) {
        requestedTarget = target;
    }

    /**
     * Starts the requested state transfer, unless a batch is still executing on the old state.
     *
     * @return whether the requested checkpoint has become the target of a running transfer
     */
    boolean startRequestedTransfer(Map<Long, Digest> signedRoots, Effects out) {
        CheckpointCertificate target = requestedTarget;
        if (target == null || execution.isExecutingBatch()) {
            return false;
        }
        requestedTarget = null;
        CheckpointCertificate activeTarget = state.transferTarget();
        state.startStateTransfer(target);
        restartRetargetTimer();
        if (activeTarget != null && isSameCheckpoint(activeTarget, target)) {
            // The running transfer has the same target, which has been certified since. A second installation would
            // undo the batches that are executed after the first one completes.
            return true;
        }
        state.reportEvent(
                out,
                CoreEvent.STATE_TRANSFER_STARTED,
                target.seq(),
                target.state().toString());
        // The transfer must keep the stable state and every state that this replica has signed. The target may have
        // only f + 1 signatures and never become stable, so the replica may have to roll back. And a signed state can
        // still become stable, in which case peers fetch it from its signers (rule: stable states stay).
        Map<Long, Digest> kept = new TreeMap<>(signedRoots);
        kept.put(state.lowWaterMark(), state.stableCheckpoint().state());
        // The store may discard all other states. Forget them, or the replica could later sign a checkpoint whose state
        // it cannot supply to its peers.
        state.localCheckpoints.discardAbove(state.lowWaterMark(), kept);
        out.add(new Effect.InstallState(target, kept));
        return true;
    }

    private static boolean isSameCheckpoint(CheckpointCertificate first, CheckpointCertificate other) {
        return first.seq() == other.seq() && first.state().equals(other.state());
    }

    /**
     * Returns whether the state is being replaced by an earlier or later one. Checkpoints of the old state must be
     * ignored in the meantime. Trusting one of them could move the window above the point at which execution resumes.
     */
    boolean isReplacingState() {
        return state.isTransferringState() || requestedTarget != null;
    }

    /**
     * Returns whether a local checkpoint at or above {@code seq} will show whether the state at {@code seq} was
     * correct. There may be none if this replica executed an extra checkpoint's sequence number before it detected the
     * divergence ({@link DivergenceRecovery}).
     */
    boolean expectsLocalCheckpoint(long seq) {
        return state.lastExecuted() >= seq && (execution.isWritingSnapshot() || state.localCheckpoints.hasAbove(seq));
    }

    /**
     * Returns how many decisions below a stable checkpoint are retained for lagging replicas. This equals the number of
     * batches that a primary may propose above it. A replica that is further behind fetches the state immediately.
     */
    int retainedDecisionCount() {
        return state.parameters.window() - state.parameters.checkpointInterval();
    }

    /**
     * Returns the root of the local checkpoint at {@code seq}, or null if there is none or the state is being replaced.
     */
    @Nullable
    Digest localRoot(long seq) {
        return isReplacingState() ? null : state.localCheckpoints.root(seq);
    }
}
