package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.Item;

/** Bounds the memory of all responses that are being assembled from pages. Not thread-safe. */
final class Memory {
    /**
     * One response may use this fraction of the memory. Its JSON is up to a third larger, and must still fit into the
     * server's limit for unsent responses, which is at least as large as this memory.
     */
    private static final int RESPONSE_DIVISOR = 2;

    /** An estimate of the objects that represent one key. */
    static final int ITEM_BYTES = 160;

    private final long bytesMax;
    private long used;

    Memory(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** The memory of one response. */
    final class Claim {
        private final long claimMax;
        private long bytes;

        private Claim(long claimMax) {
            this.claimMax = Math.min(claimMax, bytesMax / RESPONSE_DIVISOR);
        }

        /**
         * Accounts for an item, including a large value that has yet to be read.
         *
         * @throws EtcdException if this response, or all responses together, are too large
         */
        void add(Item item) {
            long size = size(item);
            bytes += size;
            used += size;
            if (bytes > claimMax) {
                throw new EtcdException(EtcdError.RESPONSE_TOO_LARGE);
            }
            if (used > bytesMax) {
                throw new EtcdException(EtcdError.TOO_MANY_REQUESTS);
            }
        }

        /** Releases the memory of an item that the response no longer needs. */
        void remove(Item item) {
            bytes -= size(item);
            used -= size(item);
        }

        void release() {
            used -= bytes;
            bytes = 0;
        }
    }

    private static long size(Item item) {
        return ITEM_BYTES + item.key().size() + (long) item.size();
    }

    Claim claim() {
        return claim(bytesMax);
    }

    Claim claim(long claimMax) {
        return new Claim(claimMax);
    }
}
