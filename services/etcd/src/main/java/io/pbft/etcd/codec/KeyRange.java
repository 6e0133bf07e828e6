package io.pbft.etcd.codec;

import io.pbft.crypto.Bytes;

/**
 * A half-open interval of keys.
 *
 * @param to the exclusive upper bound, or empty if there is none
 */
public record KeyRange(Bytes from, Bytes to) {
    public static final KeyRange ALL = new KeyRange(Bytes.EMPTY, Bytes.EMPTY);

    /** A bound of this length compares with every valid key in the same way as any longer bound that it starts. */
    public static final int BOUND_BYTES_MAX = EtcdLimits.KEY_BYTES_MAX + 1;

    private static final Bytes ZERO_BYTE = Bytes.wrap(new byte[1]);

    /** Converts a range from etcd's notation. */
    public static KeyRange of(Bytes key, Bytes rangeEnd) {
        if (rangeEnd.isEmpty()) {
            return new KeyRange(truncateBound(key), truncateBound(keyPlusZeroByte(key)));
        }
        return new KeyRange(truncateBound(key), rangeEnd.equals(ZERO_BYTE) ? Bytes.EMPTY : truncateBound(rangeEnd));
    }

    /** Returns the smallest key that is greater than {@code key}. */
    public static Bytes keyPlusZeroByte(Bytes key) {
        return key.concat(ZERO_BYTE);
    }

    /** Shortens a bound without changing the valid keys that it selects. */
    static Bytes truncateBound(Bytes key) {
        return key.size() <= BOUND_BYTES_MAX ? key : key.slice(0, BOUND_BYTES_MAX);
    }

    /** Returns whether the range contains {@code from} and no other key. */
    public boolean isSingleKey() {
        return to.size() == from.size() + 1 && to.get(from.size()) == 0 && to.startsWith(from);
    }

    public boolean contains(Bytes key) {
        return key.compareTo(from) >= 0 && endsAfter(key);
    }

    public boolean endsAfter(Bytes key) {
        return to.isEmpty() || key.compareTo(to) < 0;
    }

    public KeyRange startingAt(Bytes key) {
        return new KeyRange(key, to);
    }

    /** Returns the part of this range before an upper bound. An empty bound means that there is none. */
    public KeyRange endingBy(Bytes bound) {
        return !bound.isEmpty() && endsAfter(bound) ? new KeyRange(from, bound) : this;
    }
}
