package io.pbft.trials.kernel;

import io.pbft.guest.linux.SnapshotStorage;
import java.util.Arrays;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Keeps a guest's snapshot in memory. */
final class MapStore implements SnapshotStorage {
    private final TreeMap<byte[], byte[]> entries = new TreeMap<>(Arrays::compare);

    @Override
    public byte @Nullable [] get(byte[] key) {
        return entries.get(key);
    }

    @Override
    public void put(byte[] key, byte[] value) {
        entries.put(key, value);
    }

    @Override
    public void delete(byte[] key) {
        entries.remove(key);
    }
}
