package io.pbft.transport;

/**
 * The two lanes to a peer. A frame of {@link #PRIORITY} overtakes every frame of {@link #BULK} that still waits in the
 * queue of its connection; within a lane order is kept.
 */
public enum Lane {
    /** Votes, view changes and checkpoints: small, and needed to keep an overloaded cluster going. */
    PRIORITY,
    /** Everything else. */
    BULK
}
