package io.pbft.replica.core;

import io.pbft.crypto.Digest;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What observers read of a replica: a value, never live state.
 *
 * @param executedOperations operations that were run since this process started
 * @param stateRoot the root of the last checkpoint taken here
 * @param logSlots sequence numbers of the window about which something is held
 * @param queued requests that wait to be proposed or to be executed
 * @param answers answers that are kept for clients to ask for again
 * @param resultBytes the bytes of the results in them; those that count nothing left out ({@link ResultBudget})
 * @param ignored messages that changed nothing, by reason
 * @param timer the timer that runs; none where there is nothing to wait for
 * @param concerns what costs the cluster a vote, or will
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
        int queued,
        int answers,
        long resultBytes,
        long viewChanges,
        Map<String, Long> ignored,
        Optional<Timer> timer,
        List<Concern> concerns) {
    public ReplicaReport {
        concerns = List.copyOf(concerns);
    }

    /** Of a replica that is concerned about nothing. */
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
            int queued,
            int answers,
            long resultBytes,
            long viewChanges,
            Map<String, Long> ignored,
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
                queued,
                answers,
                resultBytes,
                viewChanges,
                ignored,
                timer,
                List.of());
    }

    /** What a replica waits for, at the end of which it leaves the view. */
    public enum Awaited {
        /** The primary has to order a request. */
        REQUEST,
        /** For the NEW-VIEW of a view that a quorum wants. */
        NEW_VIEW
    }

    /**
     * A timer that runs.
     *
     * @param sinceTick when it was started, or started anew, in ticks since this process started
     * @param ticks how long after that it expires
     */
    public record Timer(Awaited awaited, long sinceTick, long ticks) {}

    /**
     * What a replica is doing.
     *
     * <pre>
     *   NORMAL      -> VIEW_CHANGE    it gives up the primary, or follows others that do
     *   NORMAL      -> NORMAL         a later view begins without its help
     *   VIEW_CHANGE -> NORMAL         the NEW-VIEW is here, with all its batches
     *   VIEW_CHANGE -> VIEW_CHANGE    the view that it waits for does not begin: on to the next one
     *   REJOINING   -> REJOINING      the others begin another view
     *   REJOINING   -> NORMAL, or VIEW_CHANGE where it had left its view    it may vote again
     * </pre>
     *
     * It starts in any of them. No running replica begins to rejoin. One that is JOINING goes on anew in the next era.
     */
    public enum Status {
        /** In a view, voting. */
        NORMAL,
        /** It has left its view and waits for the next one's NEW-VIEW. */
        VIEW_CHANGE,
        /** Without its disk: executes what others decided, does not vote yet. */
        REJOINING,
        /** No member yet: it copies the state, and has no vote. */
        JOINING
    }
}
