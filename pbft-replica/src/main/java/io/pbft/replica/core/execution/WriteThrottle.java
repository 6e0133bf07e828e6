package io.pbft.replica.core.execution;

import io.pbft.replica.core.state.ReplicaState;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Slows down execution while too many checkpoints are not yet durable locally and stable (rule: write throttle).
 * Without it, a cluster with slow disks would run at full speed to the end of its window and then stop,
 * which backups cannot distinguish from a failed primary. With it, the remaining sequence numbers last until the disks
 * catch up. The protocol makes no assumption about when a committed batch executes, so safety is not affected. Not
 * thread-safe.
 */
final class WriteThrottle {
    /**
     * The throttle starts when unfinished checkpoints cover all but this many checkpoint intervals of the window. The
     * primary orders no client requests in the last interval, which is reserved for the recovery from a divergence.
     * That leaves the interval before it, which the throttle stretches until the disks catch up.
     */
    private static final int RESERVED_INTERVALS = 2;

    /** A batch waits for this fraction of the oldest checkpoint's age, so the delay grows for as long as disks stall. */
    private static final int CHECKPOINT_AGE_DIVISOR = 8;

    /** The delay stays below this fraction of the request timeout, so that no backup gives up on the primary. */
    private static final int DELAY_MAX_TIMEOUT_DIVISOR = 4;

    private final ReplicaState state;

    /** The tick at which each unfinished checkpoint started, by sequence number. */
    private final TreeMap<Long, Long> checkpointStartTicks = new TreeMap<>();

    /** The checkpoints that are not durable yet. */
    private final TreeSet<Long> unwrittenCheckpoints = new TreeSet<>();

    private long lastBatchTick;

    WriteThrottle(ReplicaState state) {
        this.state = state;
    }

    void onCheckpointStarted(long seq) {
        dropFinishedCheckpoints();
        checkpointStartTicks.put(seq, state.currentTick());
        unwrittenCheckpoints.add(seq);
    }

    void onCheckpointWritten(long seq) {
        unwrittenCheckpoints.remove(seq);
    }

    void clear() {
        checkpointStartTicks.clear();
        unwrittenCheckpoints.clear();
    }

    boolean isWritingCheckpoint() {
        return !unwrittenCheckpoints.isEmpty();
    }

    /** Returns whether a checkpoint after the last executed batch is durable or being written. */
    boolean hasCheckpointOfCurrentState() {
        long seq = state.lastExecuted();
        return unwrittenCheckpoints.contains(seq) || state.localCheckpoints.root(seq) != null;
    }

    private void dropFinishedCheckpoints() {
        while (!checkpointStartTicks.isEmpty()
                && checkpointStartTicks.firstKey() <= state.lowWaterMark()
                && !unwrittenCheckpoints.contains(checkpointStartTicks.firstKey())) {
            checkpointStartTicks.pollFirstEntry();
        }
    }

    /** Returns whether the next batch may execute now. If so, the caller must execute it. */
    boolean tryAdmitBatch() {
        if (state.currentTick() - lastBatchTick < delayTicks() || retainsTooManyOutcomes()) {
            return false;
        }
        lastBatchTick = state.currentTick();
        return true;
    }

    /**
     * Returns whether execution must wait for a stable checkpoint to free memory (rule: outcome budget).
     *
     * <p>A replica retains the outcomes of batches until a stable checkpoint covers them, and their budget applies to
     * each checkpoint interval separately. A correct primary stops proposing while the log is full. A faulty one could
     * continue, and make the replica retain one budget for every interval of the window. The replica therefore waits
     * while it retains a whole budget from earlier intervals. It has already executed up to the checkpoint that frees
     * them, so the wait cannot keep that checkpoint from becoming stable.
     */
    private boolean retainsTooManyOutcomes() {
        long checkpoint = state.config.checkpointFrom(state.lastExecuted() + 1) - state.parameters.checkpointInterval();
        return state.log.logSize().isFull(0) && !state.statesDiffer() && state.outcomes.isFullUpTo(checkpoint);
    }

    private long delayTicks() {
        int intervals = state.parameters.window() / state.parameters.checkpointInterval();
        dropFinishedCheckpoints();
        // After a divergence, waiting does not make a checkpoint stable.
        if (state.statesDiffer() || checkpointStartTicks.size() < Math.max(1, intervals - RESERVED_INTERVALS)) {
            return 0;
        }
        if (!state.isPrimary() && state.highestKnownStableSeq() >= checkpointStartTicks.firstKey()) {
            // The oldest unfinished checkpoint is already stable at a quorum, so the cluster's window is advancing and
            // only this backup is slow. Throttling it would not slow the primary, and it would only fall further
            // behind.
            return 0;
        }
        long ageTicks = state.currentTick() - checkpointStartTicks.firstEntry().getValue();
        long timeoutTicks = state.toTicks(state.parameters.requestTimeoutMillis());
        return Math.min(
                (ageTicks + CHECKPOINT_AGE_DIVISOR - 1) / CHECKPOINT_AGE_DIVISOR,
                timeoutTicks / DELAY_MAX_TIMEOUT_DIVISOR);
    }
}
