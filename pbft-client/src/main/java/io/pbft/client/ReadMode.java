package io.pbft.client;

/** The consistency guarantee of a read. */
public enum ReadMode {
    /** The read is ordered and executed like a write. It is linearizable and has a {@link Receipt}. */
    ORDERED,
    /**
     * A quorum of replicas replies from committed state. The read is linearizable, needs one round trip and has no
     * receipt. If too few replies match in time, the read falls back to ordering.
     */
    FAST,
    /**
     * At least f + 1 replicas, and therefore one correct replica, reply from committed state. The result was current at
     * some point, but it may be stale, and a later read may return an older state. {@link Reply#seq()} is a lower bound
     * for the state that was read. Without f + 1 matching replies, the read falls back to ordering.
     */
    STALE
}
