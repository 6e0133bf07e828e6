package io.pbft.replica.core;

import io.pbft.protocol.membership.HeapEstimate;

/**
 * Divides a replica's heap among the queues and buffers that its clients and peers can fill. Together they get a third, and
 * {@link HeapEstimate} checks that the rest suffices for the log and the replicated data. All sizes are in bytes.
 *
 * <p>These limits may differ between replicas, because they only drop data that a sender repeats or can do without. A limit
 * that affects a result or a client's quota of requests must be equal on all replicas, and does not belong here.
 */
public record ReplicaHeap(long heapBytes) {
    /** The shares of a heap in which each of them has reached its maximum. */
    public static final ReplicaHeap LARGEST = new ReplicaHeap(Long.MAX_VALUE);

    /** The sum of the parts of all shares. */
    private static final int PARTS = 32;

    /** Even in a tiny heap, each share must fit a client's largest message, and the request queue its whole quota. */
    private static final long PART_BYTES_MIN = 2L << 20;

    /** Returns the limit for the requests that wait for their execution, including spread requests. */
    public long requests() {
        return share(12, 96);
    }

    /** Returns the limit for the frames of all clients that wait for their verification or for the core. */
    public long framesFromClients() {
        return share(4, 32);
    }

    public long framesToClients() {
        return share(3, 32);
    }

    /** Returns the limit of a send queue for a peer. It counts once, because the queues share the frames of a broadcast. */
    public long framesToPeer() {
        return share(6, 64);
    }

    public long subscriptions() {
        return share(2, 32);
    }

    /** Returns the limit for each of the two queues of reads, which wait for a batch and for their client's turn. */
    public long reads() {
        return share(1, 32);
    }

    /** Returns the limit for each kind of data that waits for a confirmed outcome: replies, other responses and old values. */
    public long unconfirmed() {
        return share(1, 32);
    }

    private long share(int parts, long mebibytesMax) {
        long partBytes = Math.max(PART_BYTES_MIN, heapBytes / HeapEstimate.QUEUES_DIVISOR / PARTS);
        return Math.min(parts * partBytes, mebibytesMax << 20);
    }
}
