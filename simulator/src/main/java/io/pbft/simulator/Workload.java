package io.pbft.simulator;

/** The operations that the clients of a run perform. */
public enum Workload {
    /** Puts, reads, deletes, compare-and-sets and increments on a few keys. */
    KV,
    /** Appends to a few lists, and reads of them. */
    APPEND,
    /** Increments of a few counters, and reads of them. */
    COUNTER,
    /** Operations that each write or delete hundreds of entries, within one checkpoint interval. */
    BULK
}
