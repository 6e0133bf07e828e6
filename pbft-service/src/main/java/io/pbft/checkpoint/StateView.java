package io.pbft.checkpoint;

import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Optional;

/**
 * A read-only view of the replicated state, which is a sorted map whose keys compare as unsigned bytes. An instance is
 * valid only during the call that received it, and is not thread-safe.
 */
public interface StateView {
    Optional<Bytes> get(Bytes key);

    /**
     * Returns the first entries whose keys are at least {@code from} and start with {@code prefix}, in ascending order.
     *
     * @param from the inclusive lower bound, or empty to start at the prefix
     * @param limit the maximum number of entries, 0 or more
     */
    List<Entry> scan(Bytes prefix, Bytes from, int limit);

    /** A key and its value. */
    record Entry(Bytes key, Bytes value) {}
}
