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
    /** The primary leaves the last interval of the window unused, and the one before it is throttled. */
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

    /** Keeps a faulty primary from filling every interval of the window (rule: outcome budget). */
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
            // A quorum keeps up without this backup, which would only fall further behind.
            return 0;
        }
        long ageTicks = state.currentTick() - checkpointStartTicks.firstEntry().getValue();
        long timeoutTicks = state.toTicks(state.parameters.requestTimeoutMillis());
        return Math.min(
                (ageTicks + CHECKPOINT_AGE_DIVISOR - 1) / CHECKPOINT_AGE_DIVISOR,
                timeoutTicks / DELAY_MAX_TIMEOUT_DIVISOR);
    }
}
