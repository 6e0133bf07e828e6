package io.pbft.etcd.core;

import io.pbft.etcd.codec.KeyRange;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Caches the number of keys in recently read ranges. Each response counts its whole range, so without this cache a
 * paginated list would take quadratic time. A view never changes, so entries cannot become wrong. Not thread-safe.
 */
final class RangeCountCache {
    private static final int ENTRIES_MAX = 1_024;

    private record Key(long view, KeyRange range) {}

    private final Map<Key, Long> counts = new TreeMap<>(Comparator.comparingLong(Key::view)
            .thenComparing(key -> key.range().from())
            .thenComparing(key -> key.range().to()));
    private final ArrayDeque<Key> insertionOrder = new ArrayDeque<>();

    @Nullable
    Long get(KeyRange range, long view) {
        return counts.get(new Key(view, range));
    }

    void put(KeyRange range, long view, long count) {
        Key key = new Key(view, range);
        if (counts.put(key, count) == null) {
            insertionOrder.add(key);
        }
        if (insertionOrder.size() > ENTRIES_MAX) {
            counts.remove(insertionOrder.remove());
        }
    }
}
