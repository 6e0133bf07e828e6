package io.pbft.checkpoint.durable;

import io.pbft.crypto.Bytes;
import java.util.concurrent.ThreadLocalRandom;

/** A fast hash function with a random seed, so that clients cannot choose keys that collide. Immutable. */
final class KeyHash {
    private static final long MULTIPLIER = 0x9e37_79b9_7f4a_7c15L;

    private final long seed = ThreadLocalRandom.current().nextLong();

    long of(Bytes key) {
        long hash = mix(seed + key.size());
        int at = 0;
        for (; at + Long.BYTES <= key.size(); at += Long.BYTES) {
            hash = mix(hash ^ key.getLong(at));
        }
        if (at > 0) {
            // The last eight bytes include the tail.
            return mix(hash ^ key.getLong(key.size() - Long.BYTES));
        }
        long tail = 0;
        for (; at < key.size(); at++) {
            tail = tail << Byte.SIZE | (key.get(at) & 0xff);
        }
        return mix(hash ^ tail);
    }

    private long mix(long value) {
        long product = (value + seed) * MULTIPLIER;
        product = (product ^ (product >>> 32)) * MULTIPLIER;
        return product ^ (product >>> 29);
    }
}
