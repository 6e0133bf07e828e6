package io.pbft.cli.load;

import io.pbft.crypto.Bytes;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntFunction;
import java.util.random.RandomGenerator;

/** The keys of a workload, and the distribution from which operations choose them. Thread-safe. */
public record KeySpace(int keys, Distribution distribution) {
    public static final int KEYS_MAX = 1_000_000_000;

    /** The length of every key. */
    public static final int KEY_BYTES = key(0).size();

    /** The skew that YCSB uses. */
    private static final double ZIPF_EXPONENT = 0.99;

    /** An odd multiplier, so that distinct indexes have distinct keys. */
    private static final long INDEX_MULTIPLIER = 0x9E3779B97F4A7C15L;

    /** How often each key is chosen. */
    public enum Distribution {
        UNIFORM,
        /** The key of rank k is chosen with a probability proportional to 1 / k^0.99. */
        ZIPFIAN
    }

    public KeySpace {
        if (keys < 1 || keys > KEYS_MAX) {
            throw new IllegalArgumentException("keys: expected 1 to " + KEYS_MAX + ", found " + keys);
        }
    }

    /** Returns the key with the given index. Consecutive indexes are far apart in key order. */
    public static Bytes key(int index) {
        return formatKey(index * INDEX_MULTIPLIER);
    }

    private static Bytes formatKey(long number) {
        return Bytes.utf8("bench/" + HexFormat.of().toHexDigits(number));
    }

    /** Returns a function that reorders the keys with indexes from {@code from} up to {@code to} so that they ascend. */
    public static IntFunction<Bytes> keysInAscendingOrder(int from, int to) {
        // Flipping the sign bit makes the signed order equal the order of the hexadecimal digits.
        long[] numbers = new long[to - from];
        Arrays.setAll(numbers, i -> ((from + i) * INDEX_MULTIPLIER) ^ Long.MIN_VALUE);
        Arrays.sort(numbers);
        return index -> formatKey(numbers[index - from] ^ Long.MIN_VALUE);
    }

    /** Returns a new random value, so that a store can neither compress it nor skip an unchanged entry. */
    public static Bytes randomValue(int size) {
        byte[] bytes = new byte[size];
        ThreadLocalRandom.current().nextBytes(bytes);
        return Bytes.wrap(bytes);
    }

    public Bytes randomKey() {
        return key(nextIndex(ThreadLocalRandom.current()));
    }

    int nextIndex(RandomGenerator random) {
        return switch (distribution) {
            case UNIFORM -> random.nextInt(keys);
            case ZIPFIAN -> zipfianRank(random) - 1;
        };
    }

    /**
     * Samples by rejection-inversion (Hoermann and Derflinger, 1996), which needs no table. Because the weight function
     * is convex, the area under it from k - 1/2 to k + 1/2 is at least the weight of rank k. A uniform point in the
     * total area is accepted if it falls into a part of exactly that weight.
     */
    private int zipfianRank(RandomGenerator random) {
        while (true) {
            double point = random.nextDouble(weightIntegral(0.5), weightIntegral(keys + 0.5));
            double position = Math.pow(point * (1 - ZIPF_EXPONENT), 1 / (1 - ZIPF_EXPONENT));
            int rank = (int) Math.max(1, Math.min(keys, Math.round(position)));
            if (point >= weightIntegral(rank + 0.5) - Math.pow(rank, -ZIPF_EXPONENT)) {
                return rank;
            }
        }
    }

    /** The antiderivative of the weight function. */
    private static double weightIntegral(double position) {
        return Math.pow(position, 1 - ZIPF_EXPONENT) / (1 - ZIPF_EXPONENT);
    }
}
