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
    private static final int INTERVALS_LEFT = 2;

    /** A batch waits for this fraction of the oldest checkpoint's age, so the delay grows for as long as disks stall. */
    private static final int AGE_DIVISOR = 8;

    /** The delay stays below this fraction of the request timeout, so that no backup gives up on the primary. */
    private static final int TIMEOUT_DIVISOR = 4;

    private final ReplicaState state;

    /** The tick at which each unfinished checkpoint started, by sequence number. */
    private final TreeMap<Long, Long> unfinished = new TreeMap<>();

    /** The checkpoints that are not durable yet. */
    private final TreeSet<Long> writing = new TreeSet<>();

    private long admittedTick;

    WriteThrottle(ReplicaState state) {
        this.state = state;
    }

    void started(long seq) {
        dropFinished();
        unfinished.put(seq, state.tick());
        writing.add(seq);
    }

    void written(long seq) {
        writing.remove(seq);
    }

    void clear() {
        unfinished.clear();
        writing.clear();
    }

    boolean isWriting() {
        return !writing.isEmpty();
    }

    private void dropFinished() {
        while (!unfinished.isEmpty()
                && unfinished.firstKey() <= state.lowWaterMark()
                && !writing.contains(unfinished.firstKey())) {
            unfinished.pollFirstEntry();
        }
    }

    /** Returns whether the next batch may execute now. If so, the caller must execute it. */
    boolean admit() {
        if (state.tick() - admittedTick < delayTicks()) {
            return false;
        }
        admittedTick = state.tick();
        return true;
    }

    private long delayTicks() {
        int intervals = state.parameters.window() / state.parameters.checkpointInterval();
        dropFinished();
        // After a divergence, waiting does not make a checkpoint stable.
        if (state.statesDiffer() || unfinished.size() < Math.max(1, intervals - INTERVALS_LEFT)) {
            return 0;
        }
        if (!state.isPrimary() && state.highestKnownStable() >= unfinished.firstKey()) {
            // A quorum keeps up without this backup, which would only fall further behind.
            return 0;
        }
        long ageTicks = state.tick() - unfinished.firstEntry().getValue();
        long timeoutTicks = state.ticks(state.parameters.requestTimeoutMillis());
        return Math.min((ageTicks + AGE_DIVISOR - 1) / AGE_DIVISOR, timeoutTicks / TIMEOUT_DIVISOR);
    }
}
