package io.pbft.simulator.world;

import java.util.Arrays;

/** Counts the occurrences of 64-bit keys in an open-addressing table of primitives. Not thread-safe. */
final class OccurrenceCounter {
    private long[] keys = new long[1_024];
    private int[] counts = new int[1_024];
    private int usedSlots;

    /** Increments the count of {@code key} and returns the previous count. */
    int getAndIncrement(long key) {
        long k = key == 0 ? 1 : key;
        int mask = keys.length - 1;
        int at = (int) SplitMix64.mix(k) & mask;
        while (keys[at] != k) {
            if (keys[at] == 0) {
                keys[at] = k;
                if (++usedSlots * 2 > keys.length) {
                    grow();
                    return getAndIncrement(key);
                }
                break;
            }
            at = at + 1 & mask;
        }
        return counts[at]++;
    }

    private void grow() {
        long[] oldKeys = keys;
        int[] oldCounts = counts;
        keys = new long[oldKeys.length * 2];
        counts = new int[oldKeys.length * 2];
        Arrays.fill(keys, 0);
        int mask = keys.length - 1;
        for (int i = 0; i < oldKeys.length; i++) {
            if (oldKeys[i] != 0) {
                int at = (int) SplitMix64.mix(oldKeys[i]) & mask;
                while (keys[at] != 0) {
                    at = at + 1 & mask;
                }
                keys[at] = oldKeys[i];
                counts[at] = oldCounts[i];
            }
        }
    }
}
