package io.pbft.checkpoint.store;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;

/** The size checks of {@link io.pbft.checkpoint.State}. They and their messages are identical in all stores. */
public final class StateLimits {
    private StateLimits() {}

    public static void requireKey(Bytes key) {
        if (key.isEmpty() || key.size() > Limits.KEY_BYTES_MAX) {
            throw new IllegalArgumentException("a key has 1 to " + Limits.KEY_BYTES_MAX + " bytes, not " + key.size());
        }
    }

    public static void requireValue(Bytes value) {
        if (value.size() > Limits.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a value has at most " + Limits.VALUE_BYTES_MAX + " bytes, not " + value.size());
        }
    }

    public static void requireSystemEntry(Bytes key, Bytes value) {
        requireKey(key);
        if (value.size() > StateTree.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a system entry has at most " + StateTree.VALUE_BYTES_MAX + " bytes, not " + value.size());
        }
    }
}
