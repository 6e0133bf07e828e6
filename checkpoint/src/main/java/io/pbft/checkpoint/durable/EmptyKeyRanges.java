package io.pbft.checkpoint.durable;

import io.pbft.crypto.Bytes;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Key ranges that are known to contain no entry, so that a scan can skip the deleted keys in them with one seek. This is
 * a cache: discarding a range changes the cost of a scan, but never its result. Not thread-safe.
 */
final class EmptyKeyRanges {
    private static final Bytes ZERO_BYTE = Bytes.wrap(new byte[1]);

    /** The exclusive end of each range, by its inclusive start. The ranges are disjoint. */
    private final TreeMap<Bytes, Bytes> endByStart = new TreeMap<>();

    /** Returns the smallest key that is greater than {@code key}. */
    static Bytes keyPlusZeroByte(Bytes key) {
        return key.concat(ZERO_BYTE);
    }

    /** Returns the exclusive end of the range that contains a key, or null if there is none. */
    @Nullable
    Bytes endOfRangeContaining(Bytes key) {
        Map.Entry<Bytes, Bytes> range = rangeContaining(key);
        return range == null ? null : range.getValue();
    }

    private Map.@Nullable Entry<Bytes, Bytes> rangeContaining(Bytes key) {
        Map.Entry<Bytes, Bytes> range = endByStart.floorEntry(key);
        return range != null && key.compareTo(range.getValue()) < 0 ? range : null;
    }

    /** Records that no entry exists from {@code first} to {@code last}, both inclusive. */
    void add(Bytes first, Bytes last) {
        Map.Entry<Bytes, Bytes> before = rangeContaining(first);
        Bytes start = before == null ? first.compact() : before.getKey();
        Bytes end = endOfRangeContaining(last);
        endByStart.subMap(start, true, last, true).clear();
        endByStart.put(start, end == null ? keyPlusZeroByte(last) : end);
    }

    /** Records that a key may exist. The rest of its range remains empty. */
    void markMayExist(Bytes key) {
        Map.Entry<Bytes, Bytes> range = rangeContaining(key);
        if (range != null) {
            Bytes next = keyPlusZeroByte(key);
            endByStart.remove(range.getKey());
            putUnlessEmpty(range.getKey(), next.view(0, key.size()));
            putUnlessEmpty(next, range.getValue());
        }
    }

    private void putUnlessEmpty(Bytes start, Bytes end) {
        if (start.compareTo(end) < 0) {
            endByStart.put(start, end);
        }
    }

    int size() {
        return endByStart.size();
    }

    void clear() {
        endByStart.clear();
    }
}
