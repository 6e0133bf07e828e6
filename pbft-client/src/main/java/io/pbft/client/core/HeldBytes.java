package io.pbft.client.core;

/**
 * Limits the size of the unconfirmed results that are buffered for each replica, so that faulty replicas cannot exhaust
 * the client's memory. Not thread-safe.
 */
final class HeldBytes {
    private final long[] held;
    private final long max;

    HeldBytes(int places, long max) {
        this.held = new long[places];
        this.max = max;
    }

    boolean take(int replica, int size) {
        if (held[replica] + size > max) {
            return false;
        }
        held[replica] += size;
        return true;
    }

    void release(int replica, int size) {
        held[replica] -= size;
        if (held[replica] < 0) {
            throw new IllegalStateException("released more bytes than were held for replica " + replica);
        }
    }

    long total() {
        long total = 0;
        for (long bytes : held) {
            total += bytes;
        }
        return total;
    }
}
