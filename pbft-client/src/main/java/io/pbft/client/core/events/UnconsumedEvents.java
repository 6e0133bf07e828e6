package io.pbft.client.core.events;

/** Counts the events that all subscribers of a client have received but not yet consumed. Not thread-safe. */
final class UnconsumedEvents {
    private final long bytesMax;
    private long bytes;

    UnconsumedEvents(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** Counts further bytes, or releases bytes if the number is negative. */
    void add(long more) {
        bytes += more;
    }

    /** Returns whether prefetching must stop. An idle subscriber still receives events, so none waits for another. */
    boolean isFull() {
        return bytes >= bytesMax;
    }
}
