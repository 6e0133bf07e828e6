package io.pbft.checkpoint.tree;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A node of the {@link StateTree}: a leaf with entries or an inner node with children. Immutable and thread-safe.
 *
 * <p>The same encoding is used for transfer and hashing. Integers are big-endian:
 *
 * <pre>
 * leaf    0x00, number of entries (1 byte), then for each entry, in ascending order of SHA-256(key):
 *         key size (2), key, value size (4), and the value if it has at most
 *         {@link StateTree#INLINE_VALUE_BYTES_MAX} bytes, otherwise its digest (32)
 * inner   0x01, bitmap of the 16 children (2), then for each present child: entry count (8), digest (32)
 * value   the bytes of a value that is too large for its leaf, hashed with the prefix 0x02
 * </pre>
 *
 * <p>The first byte provides domain separation between the hashes of leaves, inner nodes and values.
 */
public abstract sealed class TreeNode permits TreeNode.Leaf, TreeNode.Inner {
    private static final byte LEAF_TAG = 0x00;
    private static final byte INNER_TAG = 0x01;
    private static final byte VALUE_TAG = 0x02;

    private static final int CHILD_BYTES = Long.BYTES + Digest.SIZE;

    /** Returns the number of entries in this subtree. */
    public abstract long entryCount();

    /** Computed lazily. The race is benign, because all threads compute the same value. */
    private @Nullable Digest digest;

    /** Returns the SHA-256 of {@link #encode}. */
    public final Digest digest() {
        Digest known = digest;
        if (known == null) {
            known = Digest.of(encode());
            digest = known;
        }
        return known;
    }

    public abstract Bytes encode();

    public static Digest digestOfValue(Bytes value) {
        return Digest.ofTagged(VALUE_TAG, value);
    }

    /** Thrown if bytes are not a valid node encoding. */
    public static final class MalformedNode extends Exception {
        private static final long serialVersionUID = 1L;

        MalformedNode(String message) {
            super(message);
        }
    }

    /**
     * An entry of a leaf.
     *
     * @param keyHash SHA-256(key), which determines the position in the tree
     * @param valueDigest the digest of a large value, or null if the value is inline
     * @param value the value, or null if it is large and not loaded
     */
    public record LeafEntry(
            Bytes keyHash,
            Bytes key,
            int valueBytes,
            @Nullable Digest valueDigest,
            @Nullable Bytes value) {
        public static LeafEntry of(Bytes hash, Bytes key, Bytes value) {
            boolean large = value.size() > StateTree.INLINE_VALUE_BYTES_MAX;
            return new LeafEntry(hash, key, value.size(), large ? digestOfValue(value) : null, value);
        }

        public boolean isLarge() {
            return valueDigest != null;
        }

        /** Returns whether both entries have the same key and value. Large values are compared by digest. */
        public boolean hasSameKeyAndValue(LeafEntry other) {
            if (valueBytes != other.valueBytes || !key.equals(other.key)) {
                return false;
            }
            if (valueDigest != null) {
                return Objects.equals(valueDigest, other.valueDigest);
            }
            return Objects.equals(value, other.value);
        }

        public Bytes requireValue() {
            if (value == null) {
                throw new IllegalStateException("the value of " + key + " is not at hand");
            }
            return value;
        }

        private int encodedBytes() {
            return Short.BYTES + key.size() + Integer.BYTES + (valueDigest != null ? Digest.SIZE : valueBytes);
        }

        private void encode(ByteBuffer out) {
            out.putShort((short) key.size());
            put(out, key);
            out.putInt(valueBytes);
            put(out, valueDigest != null ? valueDigest.toBytes() : requireValue());
        }

        private static void put(ByteBuffer out, Bytes bytes) {
            out.put(bytes.asReadOnlyBuffer());
        }

        private static LeafEntry decode(ByteBuffer in) throws MalformedNode {
            Bytes key = readBytes(in, Short.toUnsignedInt(in.getShort()));
            int size = in.getInt();
            if (key.isEmpty() || size < 0 || size > StateTree.VALUE_BYTES_MAX) {
                throw new MalformedNode("an entry with a key of " + key.size() + " and a value of " + size + " bytes");
            }
            Bytes hash = Digest.of(key).toBytes();
            if (size > StateTree.INLINE_VALUE_BYTES_MAX) {
                Bytes digest = readBytes(in, Digest.SIZE);
                return new LeafEntry(hash, key, size, Digest.copyOf(digest.toByteArray(), 0, Digest.SIZE), null);
            }
            return new LeafEntry(hash, key, size, null, readBytes(in, size));
        }
    }

    /** A node with at most {@link StateTree#LEAF_ENTRIES_MAX} entries, in ascending hash order. */
    public static final class Leaf extends TreeNode {
        public static final Leaf EMPTY = new Leaf(List.of());

        private final List<LeafEntry> entries;

        public Leaf(List<LeafEntry> entries) {
            this.entries = List.copyOf(entries);
        }

        public List<LeafEntry> entries() {
            return entries;
        }

        @Override
        public long entryCount() {
            return entries.size();
        }

        @Override
        public Bytes encode() {
            int size = 2;
            for (LeafEntry entry : entries) {
                size += entry.encodedBytes();
            }
            ByteBuffer out = ByteBuffer.allocate(size).put(LEAF_TAG).put((byte) entries.size());
            for (LeafEntry entry : entries) {
                entry.encode(out);
            }
            return Bytes.wrap(out.array());
        }
    }

    /** A parent's reference to a child. The {@code node} is null if it is not in memory. */
    public record Child(
            long entryCount, Digest digest, @Nullable TreeNode node) {}

    /** A node with more than {@link StateTree#LEAF_ENTRIES_MAX} entries, partitioned by the next four hash bits. */
    public static final class Inner extends TreeNode {
        private final @Nullable Child[] children;
        private final long entryCount;

        /** Takes ownership of an array of {@link StateTree#FANOUT} children, in which absent children are null. */
        public Inner(@Nullable Child[] children) {
            this.children = children;
            long sum = 0;
            for (Child child : children) {
                sum += child == null ? 0 : child.entryCount();
            }
            this.entryCount = sum;
        }

        public @Nullable Child child(int index) {
            return children[index];
        }

        public @Nullable Child[] copyOfChildren() {
            return children.clone();
        }

        @Override
        public long entryCount() {
            return entryCount;
        }

        @Override
        public Bytes encode() {
            int bitmap = 0;
            for (int i = 0; i < StateTree.FANOUT; i++) {
                bitmap |= children[i] == null ? 0 : 1 << i;
            }
            ByteBuffer out = ByteBuffer.allocate(1 + Short.BYTES + Integer.bitCount(bitmap) * CHILD_BYTES);
            out.put(INNER_TAG).putShort((short) bitmap);
            for (Child child : children) {
                if (child != null) {
                    out.putLong(child.entryCount());
                    child.digest().copyTo(out.array(), out.position());
                    out.position(out.position() + Digest.SIZE);
                }
            }
            return Bytes.wrap(out.array());
        }
    }

    /**
     * Decodes a node. Only the format is checked, so the caller must verify the digest.
     *
     * @throws MalformedNode if the encoding is invalid
     */
    public static TreeNode decode(Bytes content) throws MalformedNode {
        ByteBuffer in = content.asReadOnlyBuffer();
        if (in.remaining() < 2) {
            throw new MalformedNode("a node of " + content.size() + " bytes");
        }
        byte tag = in.get();
        if (tag != LEAF_TAG && tag != INNER_TAG) {
            throw new MalformedNode("a node with tag " + tag);
        }
        try {
            TreeNode node = tag == LEAF_TAG ? decodeLeaf(in) : decodeInner(in);
            if (in.hasRemaining()) {
                throw new MalformedNode(in.remaining() + " bytes after a node's end");
            }
            return node;
        } catch (java.nio.BufferUnderflowException e) {
            throw new MalformedNode("a node that ends early");
        }
    }

    private static Leaf decodeLeaf(ByteBuffer in) throws MalformedNode {
        int count = Byte.toUnsignedInt(in.get());
        if (count > StateTree.LEAF_ENTRIES_MAX) {
            throw new MalformedNode("a leaf with " + count + " entries");
        }
        List<LeafEntry> entries = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            LeafEntry entry = LeafEntry.decode(in);
            if (i > 0 && entries.get(i - 1).keyHash().compareTo(entry.keyHash()) >= 0) {
                throw new MalformedNode("a leaf out of order");
            }
            entries.add(entry);
        }
        return new Leaf(entries);
    }

    private static Inner decodeInner(ByteBuffer in) throws MalformedNode {
        int bitmap = Short.toUnsignedInt(in.getShort());
        @Nullable Child[] children = new Child[StateTree.FANOUT];
        for (int i = 0; i < StateTree.FANOUT; i++) {
            if ((bitmap >> i & 1) == 1) {
                long count = in.getLong();
                byte[] digest = new byte[Digest.SIZE];
                in.get(digest);
                if (count <= 0 || count > StateTree.ENTRIES_MAX) {
                    throw new MalformedNode("a child with " + count + " entries");
                }
                children[i] = new Child(count, Digest.copyOf(digest, 0, digest.length), null);
            }
        }
        return new Inner(children);
    }

    private static Bytes readBytes(ByteBuffer in, int size) throws MalformedNode {
        if (size > in.remaining()) {
            throw new MalformedNode("a node that ends early");
        }
        byte[] bytes = new byte[size];
        in.get(bytes);
        return Bytes.wrap(bytes);
    }
}
