package io.pbft.checkpoint.legacy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;

/**
 * Maps state keys to LMDB keys as releases up to 0.3.0 did. LMDB limits keys to 511 bytes. A key of more than {@link
 * #PREFIX_BYTES} bytes is stored under a prefix of that length plus 16 bytes of its hash. Such keys sort directly after
 * their common prefix, but in hash order among themselves.
 */
public final class LongKeys {
    public static final int PREFIX_BYTES = 480;
    private static final int HASH_BYTES = 16;

    private LongKeys() {}

    /** Returns whether a state key is long. The result is the same for its LMDB key. */
    public static boolean isLong(Bytes key) {
        return key.size() > PREFIX_BYTES;
    }

    public static Bytes legacyLmdbKey(Bytes key) {
        return isLong(key)
                ? key.view(0, PREFIX_BYTES).concat(Digest.of(key).toBytes().view(0, HASH_BYTES))
                : key;
    }
}
