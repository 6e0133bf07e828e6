package io.pbft.client;

import io.pbft.crypto.Bytes;

/**
 * Observes the start and completion of every operation and read, for metrics and tracing. Install a listener with
 * {@link ClientConfig#withListener}. The {@code pbft-micrometer} artifact provides an implementation.
 *
 * <p>Implementations must be thread-safe and must not block, because the client's own thread may call them.
 */
@FunctionalInterface
public interface CallListener {
    /** A listener that does nothing. */
    CallListener NONE = asked -> new Ongoing() {};

    /**
     * Describes a call that is starting.
     *
     * @param client the client ID
     * @param mode the read mode, or {@link ReadMode#ORDERED} if the call is not a read
     * @param operationBytes the size of the operation in bytes
     */
    record Asked(int client, ReadMode mode, int operationBytes) {}

    /** Observes a single call. Its completion is reported once. */
    interface Ongoing {
        /**
         * Returns the bytes to send for the operation. This method is called first. Return the operation unchanged,
         * unless the replicas run a layer that removes the wrapper that you add. Receipts contain the returned bytes.
         */
        default Bytes sent(Bytes operation) {
            return operation;
        }

        default void answered(Reply reply) {}

        /**
         * Reports that the call failed.
         *
         * @param cause a {@link PbftException}, or a cancellation exception if the future was cancelled
         */
        default void failed(Throwable cause) {}
    }

    /** Reports a new call on the calling thread, before anything is sent. Exceptions propagate to the caller. */
    Ongoing begins(Asked asked);
}
