package io.pbft.replica.core.monitor;

import io.pbft.replica.core.state.ReplicaState;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Suspends the timers while a slower peer may still be executing a batch that this replica has finished
 * (rule: execution grace). A batch can take seconds, and a primary proposes nothing while it executes. Without a grace,
 * faster backups would time out and replace a correct primary. The grace depends only on this replica's own execution
 * time, so a faulty primary cannot claim one. See spec/timing.md. Not thread-safe.
 */
final class ExecutionGrace {
    /**
     * The grace is this multiple of the local execution time. It starts when this replica has finished, so it covers a
     * peer that needs up to three times as long.
     */
    private static final int FACTOR = 2;

    /**
     * A primary with a single thread sends no keep-alives while it executes, so a long batch can close its connections.
     * An execution of less than this time cannot. A closed connection then means that the primary has failed, and it
     * gets no grace.
     */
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

    /**
     * Ends the grace of the batches that the primary has certainly finished. A correct primary proposes batch s +
     * {@code pipelineDepth} only after it has executed batch s. If the grace of s lasted beyond that point, a faulty
     * primary could save up the grace of many batches and spend it on one long delay.
     */
    private void dropFinishedBatches() {
        long finishedSeq = state.lastExecuted() - state.parameters.pipelineDepth();
        remainingTicksBySeq.headMap(finishedSeq, true).clear();
        millisBySeq.headMap(finishedSeq, true).clear();
    }

    /**
     * Returns how old the timestamp in a correct primary's PRE-PREPARE may be because of the recent long batches. The
     * primary may have read the clock before it executed them, and may have needed three times as long as this replica.
     */
    long clockLagMillis() {
        return (1 + FACTOR) * millisBySeq.values().stream().reduce(0L, Long::sum);
    }

    /** Returns whether the primary's silence is excused. */
    boolean isActive() {
        return isActive;
    }

    /**
     * Returns whether the current tick does not count toward the timers. The first tick after a long batch always
     * counts. Otherwise, a faulty primary could order long batches continuously, and no timer would ever expire.
     */
    boolean suspendsTimers() {
        return isActive && state.currentTick() > lastExecutionTick + 1;
    }
}
