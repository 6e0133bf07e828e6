package io.pbft.etcd.core;

import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.api.EtcdException;
import io.pbft.etcd.codec.KeyChange;

/** Bounds the memory of all responses that are being assembled from pages. Not thread-safe. */
final class ResponseMemory {
    /**
     * One response may use this fraction of the memory. Its JSON is up to a third larger, and must still fit into the
     * server's limit for unsent responses, which has at least three quarters of the size of this memory.
     */
    private static final int PER_RESPONSE_DIVISOR = 2;

    /** An estimate of the objects that represent one key. */
    static final int ITEM_BYTES = 160;

    private final long bytesMax;
    private long usedBytes;

    ResponseMemory(long bytesMax) {
        this.bytesMax = bytesMax;
    }

    /** The memory of one response. */
    final class Reservation {
        private final long reservationMax;
        private long bytes;

        private Reservation(long reservationMax) {
            this.reservationMax = Math.min(reservationMax, bytesMax / PER_RESPONSE_DIVISOR);
        }

        /**
         * Accounts for an item, including a large value that has yet to be read.
         *
         * @throws EtcdException if this response, or all responses together, are too large
         */
        void add(KeyChange item) {
            add(size(item));
        }

        /** Accounts for a page and requests the next one, or fails the response. */
        void addThen(long size, Callback<?> response, Runnable readNextPage) {
            try {
                add(size);
            } catch (EtcdException e) {
                response.fail(e);
                return;
            }
            readNextPage.run();
        }

        private void add(long size) {
            bytes += size;
            usedBytes += size;
            if (bytes > reservationMax) {
                throw new EtcdException(EtcdError.RESPONSE_TOO_LARGE);
            }
            if (usedBytes > bytesMax) {
                throw new EtcdException(EtcdError.TOO_MANY_REQUESTS);
            }
        }

        /** Releases the memory of an item that the response no longer needs. */
        void remove(KeyChange item) {
            bytes -= size(item);
            usedBytes -= size(item);
        }

        void release() {
            usedBytes -= bytes;
            bytes = 0;
        }
    }

    private static long size(KeyChange item) {
        return ITEM_BYTES + item.key().size() + (long) item.valueSize();
    }

    Reservation newReservation() {
        return newReservation(bytesMax);
    }

    Reservation newReservation(long claimMax) {
        return new Reservation(claimMax);
    }
}
