package io.pbft.protocol.validation;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.protocol.MessageType;
import java.util.Arrays;
import java.util.concurrent.atomic.LongAdder;

/**
 * Caches valid signatures. Certificates repeat votes that arrived individually and batches repeat requests, so most
 * signatures in a VIEW-CHANGE, for example, have already been verified.
 *
 * <p>The cache key contains all inputs that validity depends on: the signer's public key, the type, the statement
 * digest and the signature. Keys are compared in full, so an entry never validates a different signature, or the same
 * signature under a different public key. Failures are not cached, because an attacker could produce enough of them to
 * evict the valid entries.
 *
 * <p>The cache is set-associative with LRU eviction in each set. A set is a reused array, because entry objects would
 * live just long enough to be expensive for the garbage collector.
 *
 * <p>Thread-safe. Each set has its own lock, which lookups also acquire because they update the LRU order.
 */
public final class SignatureCache {
    private static final int SET_ENTRIES_MAX = 8;

    private final CacheSet[] sets;
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();

    /** Creates a cache. An {@code entriesMax} of 0 disables caching. */
    public SignatureCache(int entriesMax) {
        if (entriesMax < 0) {
            throw new IllegalArgumentException("a cache has at least 0 entries, not " + entriesMax);
        }
        sets = new CacheSet[Math.max(1, entriesMax / SET_ENTRIES_MAX)];
        for (int i = 0; i < sets.length; i++) {
            sets[i] = new CacheSet(Math.min(entriesMax, SET_ENTRIES_MAX));
        }
    }

    /** Returns whether the key was added and has not been evicted. */
    public boolean has(Key key) {
        boolean known = setFor(key).has(key);
        (known ? hits : misses).increment();
        return known;
    }

    public void add(Key key) {
        setFor(key).add(key);
    }

    public long hits() {
        return hits.sum();
    }

    public long misses() {
        return misses.sum();
    }

    public int size() {
        int size = 0;
        for (CacheSet set : sets) {
            size += set.size();
        }
        return size;
    }

    private CacheSet setFor(Key key) {
        return sets[Math.floorMod(key.hash, sets.length)];
    }

    public static final class Key {
        private static final int BYTES = PublicKey.SIZE + 1 + Digest.SIZE + Signature.SIZE;

        private final byte[] bytes = new byte[BYTES];
        private final int hash;

        public Key(PublicKey signer, MessageType type, Digest statement, Signature signature) {
            signer.encoded().copyTo(bytes, 0);
            bytes[PublicKey.SIZE] = type.code();
            statement.copyTo(bytes, PublicKey.SIZE + 1);
            signature.copyTo(bytes, PublicKey.SIZE + 1 + Digest.SIZE);
            hash = 31 * statement.hashCode() + signature.hashCode();
        }
    }

    /** One set, with its keys packed into a single array. */
    private static final class CacheSet {
        private final int entriesMax;

        /** Allocated on the first insertion, because most caches stay almost empty. */
        @GuardedBy("this")
        private byte[] keys = {};

        /** The value of {@link #accessCounter} at the last access to each key. */
        @GuardedBy("this")
        private final long[] lastAccess;

        @GuardedBy("this")
        private long accessCounter;

        @GuardedBy("this")
        private int size;

        CacheSet(int entriesMax) {
            this.entriesMax = entriesMax;
            this.lastAccess = new long[entriesMax];
        }

        synchronized boolean has(Key key) {
            int slot = find(key);
            if (slot < 0) {
                return false;
            }
            lastAccess[slot] = ++accessCounter;
            return true;
        }

        synchronized void add(Key key) {
            if (entriesMax == 0 || has(key)) {
                return;
            }
            if (size == 0) {
                keys = new byte[entriesMax * Key.BYTES];
            }
            int slot = size < entriesMax ? size++ : leastRecentlyUsed();
            System.arraycopy(key.bytes, 0, keys, slot * Key.BYTES, Key.BYTES);
            lastAccess[slot] = ++accessCounter;
        }

        synchronized int size() {
            return size;
        }

        @GuardedBy("this")
        private int find(Key key) {
            for (int i = 0; i < size; i++) {
                if (Arrays.equals(keys, i * Key.BYTES, (i + 1) * Key.BYTES, key.bytes, 0, Key.BYTES)) {
                    return i;
                }
            }
            return -1;
        }

        @GuardedBy("this")
        private int leastRecentlyUsed() {
            int least = 0;
            for (int i = 1; i < size; i++) {
                if (lastAccess[i] < lastAccess[least]) {
                    least = i;
                }
            }
            return least;
        }
    }
}
