package io.pbft.replica.core;

/**
 * A notable event in the core. The server logs events, tests wait for them, and the simulator counts them as probes.
 */
public enum CoreEvent {
    /** The replica entered or left a view, or changed its recovery status. */
    STATUS_CHANGED,
    REQUEST_TIMED_OUT,
    VIEW_CHANGE_TIMED_OUT,
    JOINED_VIEW_CHANGE,
    VIEW_ENTERED,
    NULL_REQUEST_PROPOSED,
    BATCH_FETCHED,
    CHECKPOINT_STABLE,
    CHECKPOINT_DIVERGED,
    /**
     * A quorum signed a checkpoint but disagrees on the state, so the checkpoint cannot become stable. The detail lists
     * each replica's state.
     */
    STATES_DIFFER,
    /** The replica is rolling back to the last stable checkpoint in order to re-execute the log from there. */
    WENT_BACK,
    /** The replica has started with an accepted repair, has executed it, or cannot execute it. */
    REPAIR,
    STATE_TRANSFER_STARTED,
    STATE_TRANSFER_FINISHED,
    /** A state transfer source sent data that does not match the certified state. The detail names the source. */
    STATE_SOURCE_BANNED,
    /** A slow state transfer source is temporarily skipped. The detail names the source. */
    STATE_SOURCE_SLOW,
    /**
     * Some entries of the certified state are missing on every replica. The detail gives their count, the entries and
     * the remedy.
     */
    STATE_PARTS_LOST,
    /** A state transfer started to store the later batches in order to execute them, or gave that up. */
    STATE_REPLAY,
    DECISION_LEARNED,
    /** The replica reached the end of an era and is moving to the next era. */
    ERA_ENDED,
    /** A cluster that ran without administrators now keeps its registrations in the replicated state. */
    ADMINISTRATORS_BEGAN,
    /** The replica is not a member of the new era. It no longer votes and can be stopped. */
    REMOVED,
    PRIMARY_SUSPECTED,
    /** A replica's clock differs too much from its peers' clocks. The detail gives the replica and the offset. */
    CLOCK_WRONG,
    /** A replica cannot vote, because it left its view and its peers did not follow. */
    LEFT_ALONE,
    EQUIVOCATION
}
