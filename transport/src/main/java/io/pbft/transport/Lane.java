package io.pbft.transport;

/**
 * The two send queues of a connection. A {@link #PRIORITY} frame overtakes all queued {@link #BULK} frames. Order is
 * preserved within a lane.
 */
public enum Lane {
    /** Votes, view changes and checkpoints, which are small and let an overloaded cluster make progress. */
    PRIORITY,
    /** All other frames. */
    BULK
}
