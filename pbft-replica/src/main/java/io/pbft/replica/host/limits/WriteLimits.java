package io.pbft.replica.host.limits;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.BoundedEncoding;

/**
 * Internal: the size checks on the writes and events of an operation. The messages become part of replicated results,
 * so they must never change.
 */
public final class WriteLimits {
    private WriteLimits() {}

    public static boolean isValidKey(Bytes key) {
        return !key.isEmpty() && key.size() <= Limits.KEY_BYTES_MAX;
    }

    public static void requireKey(Bytes key) {
        if (!isValidKey(key)) {
            throw new IllegalArgumentException(
                    "a key has 1 to " + Limits.KEY_BYTES_MAX + " bytes, this one has " + key.size());
        }
    }

    public static void requireValue(Bytes value) {
        if (value.size() > Limits.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "a value has at most " + Limits.VALUE_BYTES_MAX + " bytes, this one has " + value.size());
        }
    }

    public static void requireEvent(Bytes key, Bytes body) {
        if (key.size() > Limits.KEY_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "an event's key has at most " + Limits.KEY_BYTES_MAX + " bytes, this one has " + key.size());
        }
        if (body.size() > Limits.VALUE_BYTES_MAX) {
            throw new IllegalArgumentException("an event has at most " + Limits.VALUE_BYTES_MAX
                    + " bytes, this one has " + BoundedEncoding.sizeOf(body));
        }
    }
}
