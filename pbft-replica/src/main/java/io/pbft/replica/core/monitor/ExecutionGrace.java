package io.pbft.replica.core.monitor;

import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Suspends the timers while a slower peer may still be executing a batch that this replica has finished
 * (rule: execution grace). Only this replica's own measurements add time. See spec/timing.md. Not thread-safe.
 */
final class ExecutionGrace {
    /** Covers a peer that needs up to three times as long. */
    private static final int FACTOR = 2;

    /** A shorter execution cannot make the transport close a connection for missing keep-alives. */
    private static final long DISCONNECTING_MILLIS = 5_000;

    private final ReplicaState state;
    private final TreeMap<Long, Long> remainingTicksBySeq = new TreeMap<>();
    private final TreeMap<Long, Long> millisBySeq = new TreeMap<>();
    private long lastExecutionTick;
    private boolean isActive;

    ExecutionGrace(ReplicaState state) {
        this.state = state;
    }

    void onLongExecution(long seq, long millis) {
        dropFinishedBatches();
        remainingTicksBySeq.merge(seq, FACTOR * millis / state.parameters.tickMillis(), Long::sum);
        millisBySeq.merge(seq, millis, Long::sum);
        lastExecutionTick = state.currentTick();
    }

    /** @param hasSkippedRequest whether the primary keeps proposing batches in place of a request whose turn it is */
    void tick(BooleanSupplier hasSkippedRequest) {
        dropFinishedBatches();
        Map.Entry<Long, Long> oldest = remainingTicksBySeq.pollFirstEntry();
        if (oldest == null) {
            millisBySeq.clear();
        } else if (oldest.getValue() > 1) {
            remainingTicksBySeq.put(oldest.getKey(), oldest.getValue() - 1);
        }
        isActive = oldest != null && !hasSkippedRequest.getAsBoolean() && !isPrimaryGone();
    }

    private boolean isPrimaryGone() {
        return !state.connections.isOpen(state.primary()) && clockLagMillis() < DISCONNECTING_MILLIS;
    }

    /** A correct primary has finished a batch before it proposes a whole pipeline beyond it. */
    private void dropFinishedBatches() {
        long finishedSeq = state.lastExecuted() - state.parameters.pipelineDepth();
        remainingTicksBySeq.headMap(finishedSeq, true).clear();
        millisBySeq.headMap(finishedSeq, true).clear();
    }

    /** Returns how long ago a correct primary may have started the long batches, and thus last read the clocks. */
    long clockLagMillis() {
        return (1 + FACTOR) * millisBySeq.values().stream().reduce(0L, Long::sum);
    }

    /** Returns whether the primary's silence is excused. */
    boolean isActive() {
        return isActive;
    }

    /** The execution itself still counts as one tick, so that a series of long batches cannot stop the timers. */
    boolean suspendsTimers() {
        return isActive && state.currentTick() > lastExecutionTick + 1;
    }
}
