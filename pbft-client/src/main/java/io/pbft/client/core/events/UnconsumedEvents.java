package io.pbft.client.core.events;

/** Counts the events that all subscribers of a client have received but not yet consumed. Not thread-safe. */
final class UnconsumedEvents {
    private static final long BYTES_MAX = 16 << 20;

    private long bytes;

    /** Counts further bytes, or releases bytes if the number is negative. */
    void add(long more) {
        bytes += more;
    }

    /** Returns whether prefetching must stop. An idle subscriber still receives events, so none waits for another. */
    boolean isFull() {
        return bytes >= BYTES_MAX;
    }
}
