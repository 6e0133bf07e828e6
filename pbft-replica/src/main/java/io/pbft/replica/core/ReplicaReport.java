package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A snapshot of a replica's status for monitoring. It does not refer to live state.
 *
 * @param executedOperations the operations executed since this process started
 * @param stateRoot the root of the last local checkpoint
 * @param logSlots the number of sequence numbers in the window that have a log entry
 * @param queuedRequests the requests that are waiting to be proposed or executed
 * @param cachedReplies the replies that are cached for retransmission
 * @param resultBytes the bytes of results in those replies, excluding small results that {@link ResultBudget} does not
 *     count
 * @param ignoredMessages the number of ignored messages, by reason
 * @param timer the running timer, or empty if the replica is not waiting for anything
 * @param concerns conditions that cost the cluster a vote now or may do so later
 */
public record ReplicaReport(
        int replica,
        Status status,
        long view,
        boolean primary,
        long lastExecuted,
        long stableCheckpoint,
        Digest stateRoot,
        long executedOperations,
        int logSlots,
        int queuedRequests,
        int cachedReplies,
        long resultBytes,
        long viewChanges,
        Map<String, Long> ignoredMessages,
        Optional<Timer> timer,
        List<Concern> concerns) {
    public ReplicaReport {
        concerns = List.copyOf(concerns);
    }

    /** Creates a report without concerns. */
    public ReplicaReport(
            int replica,
            Status status,
            long view,
            boolean primary,
            long lastExecuted,
            long stableCheckpoint,
            Digest stateRoot,
            long executedOperations,
            int logSlots,
            int queuedRequests,
            int cachedReplies,
            long resultBytes,
            long viewChanges,
            Map<String, Long> ignoredMessages,
            Optional<Timer> timer) {
        this(
                replica,
                status,
                view,
                primary,
                lastExecuted,
                stableCheckpoint,
                stateRoot,
                executedOperations,
                logSlots,
                queuedRequests,
                cachedReplies,
                resultBytes,
                viewChanges,
                ignoredMessages,
                timer,
                List.of());
    }

    /** The event that a timer is waiting for. If the timer expires first, the replica moves to the next view. */
    public enum TimerKind {
        /** The primary must order a request. */
        REQUEST,
        /** The new primary must send the NEW-VIEW for a view that a quorum has requested. */
        NEW_VIEW
    }

    /**
     * A running timer.
     *
     * @param sinceTick when the timer was last started, in ticks since this process started
     * @param timeoutTicks the timeout in ticks
     */
    public record Timer(TimerKind kind, long sinceTick, long timeoutTicks) {}

    /**
     * The replica's mode of operation.
     *
     * <pre>
     * NORMAL      -&gt; VIEW_CHANGE  it suspects the primary, or follows peers that do
     * NORMAL      -&gt; NORMAL       a later view starts without its vote
     * VIEW_CHANGE -&gt; NORMAL       it has the NEW-VIEW and all of its batches
     * VIEW_CHANGE -&gt; VIEW_CHANGE  the requested view does not start, so it requests the next view
     * REJOINING   -&gt; REJOINING    its peers start a new view
     * REJOINING   -&gt; NORMAL       it may vote again
     * REJOINING   -&gt; VIEW_CHANGE  it may vote again, but had left its view
     * </pre>
     *
     * <p>A replica can start in any status, but a running replica never becomes REJOINING. A JOINING replica restarts
     * in the next era.
     */
    public enum Status {
        /** The replica is in a view and votes. */
        NORMAL,
        /** The replica has left its view and is waiting for a NEW-VIEW. */
        VIEW_CHANGE,
        /**
         * The replica lost its disk, or lacks the state that its era starts with. It executes its peers' decisions but
         * cannot vote yet.
         */
        REJOINING,
        /** The replica is a learner. It copies the state, but is not yet a member and cannot vote. */
        JOINING
    }
}
