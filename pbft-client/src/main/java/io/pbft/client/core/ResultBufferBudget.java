package io.pbft.client.core;

import java.util.function.IntSupplier;

/**
 * Limits the size of the unconfirmed results that are buffered for each replica, so that faulty replicas cannot exhaust
 * the client's memory. Not thread-safe.
 */
final class ResultBufferBudget {
    private final long[] bytesByReplica;
    private final IntSupplier bytesPerReplicaMax;

    ResultBufferBudget(int replicaIdLimit, IntSupplier bytesPerReplicaMax) {
        this.bytesByReplica = new long[replicaIdLimit];
        this.bytesPerReplicaMax = bytesPerReplicaMax;
    }

    boolean tryReserve(int replica, int size) {
        if (bytesByReplica[replica] + size > bytesPerReplicaMax.getAsInt()) {
            return false;
        }
        bytesByReplica[replica] += size;
        return true;
    }

    void release(int replica, int size) {
        bytesByReplica[replica] -= size;
        if (bytesByReplica[replica] < 0) {
            throw new IllegalStateException("released more bytes than were held for replica " + replica);
        }
    }

    long totalBytes() {
        long total = 0;
        for (long bytes : bytesByReplica) {
            total += bytes;
        }
        return total;
    }
}
