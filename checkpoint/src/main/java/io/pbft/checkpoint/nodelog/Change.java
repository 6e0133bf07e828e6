package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The new value of a key, or its deletion.
 *
 * <p>Tens of thousands of changes wait for each checkpoint and survive several garbage collections, whose cost follows
 * the number of objects. The key and a small value therefore share one array. A large value is not copied, unless it
 * would keep a much larger array in memory, such as its batch.
 */
public final class Change {
    /** The keyspace prefix, the key, and the value if it is small. */
    private final byte[] packedKeyValue;

    private final int keyEnd;
    private final boolean deleted;
    private final @Nullable Bytes largeValue;

    /** The start of the key's hash. Only the thread that calls {@link #sortInTreeOrder} uses it. */
    private long keyHashPrefix;

    /** @param value null for a deletion */
    public Change(byte keyspace, Bytes key, @Nullable Bytes value) {
        this.keyEnd = 1 + key.size();
        this.deleted = value == null;
        this.largeValue = value != null && EncodedLeafEntry.isLargeValue(value.size()) ? value.compact() : null;
        Bytes smallValue = value == null || largeValue != null ? Bytes.EMPTY : value;
        this.packedKeyValue = new byte[keyEnd + smallValue.size()];
        packedKeyValue[0] = keyspace;
        key.copyTo(packedKeyValue, 1);
        smallValue.copyTo(packedKeyValue, keyEnd);
    }

    /** Sorts changes in tree order, as {@link TreeUpdate} requires. */
    public static void sortInTreeOrder(List<Change> changes) {
        changes.forEach(change -> change.keyHashPrefix = change.keyHash().prefix());
        changes.sort((left, right) -> left.keyHashPrefix != right.keyHashPrefix
                ? Long.compareUnsigned(left.keyHashPrefix, right.keyHashPrefix)
                : left.keyHash().toBytes().compareTo(right.keyHash().toBytes()));
    }

    /** Returns a view of the key without its keyspace prefix. */
    public Bytes keyWithoutKeyspace() {
        return Bytes.wrap(packedKeyValue).view(1, keyEnd);
    }

    Bytes key() {
        return Bytes.wrap(packedKeyValue).view(0, keyEnd);
    }

    boolean hasKey(byte[] source, int from, int to) {
        return Arrays.equals(packedKeyValue, 0, keyEnd, source, from, to);
    }

    /** Returns the value, or null for a deletion. */
    public @Nullable Bytes value() {
        return deleted || largeValue != null
                ? largeValue
                : Bytes.wrap(packedKeyValue).view(keyEnd, packedKeyValue.length);
    }

    /** Returns the size of the key and the value. */
    public int sizeBytes() {
        return packedKeyValue.length + (largeValue == null ? 0 : largeValue.size());
    }

    private Digest keyHash() {
        return Digest.of(packedKeyValue, 0, keyEnd);
    }

    /** Returns the child that the key belongs to in a node at this depth; see {@link StateTree#childIndex}. */
    int childIndex(int depth) {
        return depth < 2 * Long.BYTES
                ? (int) ((keyHashPrefix << (4 * depth)) >>> 60)
                : StateTree.childIndex(keyHash().toBytes(), depth);
    }

    /** Returns whether this change sorts after the key with the given hash. */
    boolean sortsAfter(Digest right) {
        int order = Long.compareUnsigned(keyHashPrefix, right.prefix());
        return (order != 0 ? order : keyHash().toBytes().compareTo(right.toBytes())) > 0;
    }
}
