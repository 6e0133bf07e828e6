package io.pbft.etcd.store;

import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;

/**
 * The layout of the state. Numbers have 64 bits and are big-endian.
 *
 * <pre>
 *   a lease key        the key is attached to the lease
 *   d deadline lease   the leases in the order of their expiry
 *   h position         one change, with a small value and the position of the key's previous change
 *   h position key     one delete of a {@link LargeDelete}, which shares its position with others
 *   i node             a node of the {@link KeyCountIndex}
 *   k key              the key's latest change, without its value
 *   l lease            a lease
 *   m                  the global counters ({@link StoreMetadata})
 *   s speaker          a front end, stored by the session clock
 *   u speaker part     a part of a large call that is being uploaded
 *   v position part    a part of a large value
 * </pre>
 */
final class Keys {
    static final Bytes LEASE_DEADLINES = Bytes.utf8("d");
    static final Bytes CHANGES = Bytes.utf8("h");
    static final Bytes HEADS = Bytes.utf8("k");
    static final Bytes LEASES = Bytes.utf8("l");
    static final Bytes META = Bytes.utf8("m");
    static final Bytes FRONT_ENDS = Bytes.utf8("s");
    static final Bytes UPLOADS = Bytes.utf8("u");

    private Keys() {}

    static Bytes leaseKeysPrefix(long lease) {
        return encodeKey('a', lease);
    }

    static Bytes leaseDeadline(long deadlineMillis, long lease) {
        return encodeKey('d', deadlineMillis, lease);
    }

    static Bytes change(long position) {
        return encodeKey('h', position);
    }

    static Bytes largeDeleteChange(long position, Bytes key) {
        return change(position).concat(key);
    }

    static Bytes indexNode(long node) {
        return encodeKey('i', node);
    }

    static Bytes head(Bytes key) {
        return HEADS.concat(key);
    }

    static Bytes lease(long lease) {
        return encodeKey('l', lease);
    }

    static Bytes valuePart(long position, int part) {
        return encodeKey('v', position, part);
    }

    /** Returns the number with the given index in a key. */
    static long decodeNumber(Bytes key, int index) {
        return key.getLong(1 + index * Long.BYTES);
    }

    private static Bytes encodeKey(char kind, long... numbers) {
        ByteBuffer key = ByteBuffer.allocate(1 + numbers.length * Long.BYTES).put((byte) kind);
        for (long number : numbers) {
            key.putLong(number);
        }
        return Bytes.wrap(key.array());
    }
}
