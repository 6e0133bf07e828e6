package io.pbft.guest.linux;

import org.jspecify.annotations.Nullable;

/**
 * Holds the snapshot of one guest. Keys have at most 17 bytes and values at most 64 KiB. The guest may read at any time, but
 * writes only in {@link Guest#snapshot()}. Neither side modifies an array after passing it to the other.
 */
public interface SnapshotStorage {
    byte @Nullable [] get(byte[] key);

    void put(byte[] key, byte[] value);

    void delete(byte[] key);
}
