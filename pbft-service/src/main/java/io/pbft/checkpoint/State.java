package io.pbft.checkpoint;

import io.pbft.crypto.Bytes;

/**
 * The writable replicated state that an operation receives. The replica stores and hashes the state, persists it at
 * checkpoints and transfers it to peers. Reads see earlier writes immediately. An instance is valid only during the
 * call that received it, and is not thread-safe.
 *
 * <p>Keys have 1 to {@link io.pbft.protocol.Limits#KEY_BYTES_MAX} bytes and values 0 to {@link
 * io.pbft.protocol.Limits#VALUE_BYTES_MAX}. Other sizes cause the same {@link IllegalArgumentException} on every
 * replica.
 */
public interface State extends StateView {
    void put(Bytes key, Bytes value);

    /** Deletes a key and returns whether it existed. */
    boolean delete(Bytes key);

    /**
     * Emits an event. Each subscriber receives it once, in operation order, with its {@link io.pbft.protocol.Place}. If
     * the operation is rolled back, so are its events. Has no effect if the cluster retains no events.
     *
     * <p>The operations of one batch may emit at most {@link io.pbft.protocol.Limits#EMITTED_BYTES_MAX} bytes in total.
     * Beyond that, this method throws an {@link IllegalStateException} on all replicas.
     *
     * @param key the subject of the event, 0 to {@link io.pbft.protocol.Limits#KEY_BYTES_MAX} bytes. Subscribers filter
     *     by key prefix
     * @param body the content of the event, 0 to {@link io.pbft.protocol.Limits#VALUE_BYTES_MAX} bytes
     */
    default void emit(Bytes key, Bytes body) {}

    /** Returns the limit on the state's size. A layer that wraps the state should pass this call on. */
    default SizeLimit sizeLimit() {
        return SizeLimit.NONE;
    }

    /** Returns the service's timers, which need feature level 4. A layer that wraps the state should pass this call on. */
    default ServiceTimers timers() {
        return ServiceTimers.UNAVAILABLE;
    }
}
