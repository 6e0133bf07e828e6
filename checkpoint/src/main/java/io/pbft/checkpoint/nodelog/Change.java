package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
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
    private final byte[] packed;

    private final int keyEnd;
    private final boolean deleted;
    private final @Nullable Bytes largeValue;

    /** The start of the key's hash. Only the thread that calls {@link #sort} uses it. */
    private long hashPrefix;

    /** @param value null for a deletion */
    public Change(byte keyspace, Bytes key, @Nullable Bytes value) {
        this.keyEnd = 1 + key.size();
        this.deleted = value == null;
        this.largeValue = value != null && LeafItem.isLarge(value.size()) ? value.compact() : null;
        Bytes smallValue = value == null || largeValue != null ? Bytes.EMPTY : value;
        this.packed = new byte[keyEnd + smallValue.size()];
        packed[0] = keyspace;
        key.copyTo(packed, 1);
        smallValue.copyTo(packed, keyEnd);
    }

    /** Sorts changes in tree order, as {@link TreeUpdate} requires. */
    public static void sort(List<Change> changes) {
        changes.forEach(change -> change.hashPrefix = change.hash().prefix());
        changes.sort((one, other) -> one.hashPrefix != other.hashPrefix
                ? Long.compareUnsigned(one.hashPrefix, other.hashPrefix)
                : one.hash().toBytes().compareTo(other.hash().toBytes()));
    }

    /** Returns a view of the key without its keyspace prefix. */
    public Bytes bareKey() {
        return Bytes.wrap(packed).view(1, keyEnd);
    }

    Bytes key() {
        return Bytes.wrap(packed).view(0, keyEnd);
    }

    /** Returns the value, or null for a deletion. */
    public @Nullable Bytes value() {
        return deleted || largeValue != null ? largeValue : Bytes.wrap(packed).view(keyEnd, packed.length);
    }

    /** Returns the size of the key and the value. */
    public int bytes() {
        return packed.length + (largeValue == null ? 0 : largeValue.size());
    }

    private Digest hash() {
        return Digest.of(packed, 0, keyEnd);
    }

    /** Returns the child that the key belongs to in a node at this depth; see {@link StateTree#childIndex}. */
    int childIndex(int depth) {
        return depth < 2 * Long.BYTES
                ? (int) ((hashPrefix << (4 * depth)) >>> 60)
                : StateTree.childIndex(hash().toBytes(), depth);
    }

    /** Returns whether this change sorts after the key with the given hash. */
    boolean sortsAfter(Digest other) {
        int order = Long.compareUnsigned(hashPrefix, other.prefix());
        return (order != 0 ? order : hash().toBytes().compareTo(other.toBytes())) > 0;
    }
}
