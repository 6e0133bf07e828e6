package io.pbft.etcd.core;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyRange;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The union of key ranges. Immutable. */
final class KeyRangeUnion {
    private final List<Bytes> rangeStarts = new ArrayList<>();
    private final List<KeyRange> disjointRanges = new ArrayList<>();

    /** @param ranges at least one range, in ascending order of their first keys */
    KeyRangeUnion(List<KeyRange> ranges) {
        KeyRange current = ranges.get(0);
        for (KeyRange range : ranges) {
            if (!current.endsAfter(range.from())) {
                add(current);
                current = range;
            } else if (!current.to().isEmpty() && range.endsAfter(current.to())) {
                current = new KeyRange(current.from(), range.to());
            }
        }
        add(current);
    }

    private void add(KeyRange range) {
        rangeStarts.add(range.from());
        disjointRanges.add(range);
    }

    /** Returns the smallest range that contains all keys. */
    KeyRange bounds() {
        return new KeyRange(
                rangeStarts.get(0),
                disjointRanges.get(disjointRanges.size() - 1).to());
    }

    boolean contains(Bytes key) {
        int found = Collections.binarySearch(rangeStarts, key);
        int index = found >= 0 ? found : -found - 2;
        return index >= 0 && disjointRanges.get(index).endsAfter(key);
    }
}
