package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import org.jspecify.annotations.Nullable;

/**
 * The new value of a key, or its deletion. Changes sort in tree order.
 *
 * <p>Tens of thousands of changes wait for each checkpoint and survive several garbage collections, whose cost follows
 * the number of objects. A waiting change is therefore <em>packed</em> into a single array:
 *
 * <pre>
 * packed   deleted (1 bit) | key size (15 bits) | key, including its keyspace prefix | value
 * </pre>
 */
public final class Change implements Comparable<Change> {
    private static final int KEY_OFFSET = Short.BYTES;
    private static final int DELETED = 0x80;

    private final byte[] packed;
    private final long hashPrefix;

    public Change(byte[] packed) {
        this.packed = packed;
        this.hashPrefix = digest().prefix();
    }

    /** Copies a key without its prefix, and its value or null for a deletion, into one array. */
    public static byte[] pack(byte keyspace, Bytes key, @Nullable Bytes value) {
        int keyBytes = 1 + key.size();
        byte[] packed = new byte[KEY_OFFSET + keyBytes + (value == null ? 0 : value.size())];
        packed[0] = (byte) ((keyBytes >> Byte.SIZE) | (value == null ? DELETED : 0));
        packed[1] = (byte) keyBytes;
        packed[KEY_OFFSET] = keyspace;
        key.copyTo(packed, KEY_OFFSET + 1);
        if (value != null) {
            value.copyTo(packed, KEY_OFFSET + keyBytes);
        }
        return packed;
    }

    private static int keyEnd(byte[] packed) {
        return KEY_OFFSET + ((packed[0] & (DELETED - 1)) << Byte.SIZE | (packed[1] & 0xff));
    }

    /** Returns a view of the key without its keyspace prefix. */
    public static Bytes bareKey(byte[] packed) {
        return Bytes.wrap(packed).view(KEY_OFFSET + 1, keyEnd(packed));
    }

    /** Returns a view of the value, or null for a deletion. */
    public static @Nullable Bytes value(byte[] packed) {
        return (packed[0] & DELETED) != 0 ? null : Bytes.wrap(packed).view(keyEnd(packed), packed.length);
    }

    @Nullable
    Bytes value() {
        return value(packed);
    }

    Bytes key() {
        return Bytes.wrap(packed).view(KEY_OFFSET, keyEnd(packed));
    }

    private Digest digest() {
        return Digest.of(packed, KEY_OFFSET, keyEnd(packed) - KEY_OFFSET);
    }

    /** Returns the child that the key belongs to in a node at this depth; see {@link StateTree#step}. */
    int step(int depth) {
        return depth < 2 * Long.BYTES
                ? (int) ((hashPrefix << (4 * depth)) >>> 60)
                : StateTree.step(digest().toBytes(), depth);
    }

    /** Returns whether this change sorts after the key with the given hash. */
    boolean follows(Digest hash) {
        int order = Long.compareUnsigned(hashPrefix, hash.prefix());
        return (order != 0 ? order : digest().toBytes().compareTo(hash.toBytes())) > 0;
    }

    @Override
    public int compareTo(Change other) {
        int order = Long.compareUnsigned(hashPrefix, other.hashPrefix);
        return order != 0 ? order : digest().toBytes().compareTo(other.digest().toBytes());
    }
}
