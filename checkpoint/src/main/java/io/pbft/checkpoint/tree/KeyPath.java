package io.pbft.checkpoint.tree;

import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The nodes of the {@link StateTree} along the hash of an application key. They prove the key's value, or its absence,
 * in the state with this {@link #root}. Immutable.
 *
 * <p>The encoding contains neither the keyspace nor the position of any node. The decoder derives both from the key and
 * rebuilds the nodes from the leaf upwards, so a path to a system entry or to a different leaf yields a different root.
 * Each state and key have exactly one encoding that yields the state's root.
 *
 * <pre>
 * key     bytes, without the keyspace prefix
 * leaf    bytes, the leaf's encoding. An empty leaf represents a missing child
 * value   bytes, the key's value if the leaf contains only its digest, and otherwise empty
 * depth   u8, the number of inner nodes, which follow from the leaf's parent up to the root
 * inner   bitmap (2) of the children that are not on the path, then for each: entry count (LEB128), digest (32)
 * </pre>
 */
public final class KeyPath {
    private static final int DEPTH_MAX = 2 * Digest.SIZE;

    private final Bytes key;
    private final Leaf leaf;
    private final Bytes largeValue;

    /** The inner nodes, starting at the root. */
    private final List<Inner> ancestors;

    private KeyPath(Bytes key, Leaf leaf, Bytes largeValue, List<Inner> ancestors) {
        this.key = key;
        this.leaf = leaf;
        this.largeValue = largeValue;
        this.ancestors = List.copyOf(ancestors);
    }

    /**
     * Collects the path of a key.
     *
     * @param nodeAtPath returns the encoding of the node or large value at a path of the tree
     */
    public static KeyPath of(Bytes key, UnaryOperator<Bytes> nodeAtPath) throws MalformedNode {
        Bytes hash = hashOf(key);
        List<Inner> ancestors = new ArrayList<>();
        Bytes path = Bytes.EMPTY;
        TreeNode node = TreeNode.decode(nodeAtPath.apply(path));
        while (node instanceof Inner inner) {
            int step = StateTree.childIndex(hash, ancestors.size());
            ancestors.add(inner);
            path = StateTree.childPath(path, step);
            node = inner.child(step) == null ? Leaf.EMPTY : TreeNode.decode(nodeAtPath.apply(path));
        }
        Leaf leaf = (Leaf) node;
        Optional<LeafEntry> large = find(leaf, key).filter(LeafEntry::isLarge);
        Bytes value = large.isPresent()
                ? nodeAtPath.apply(StateTree.valuePath(path, leaf.entries().indexOf(large.get())))
                : Bytes.EMPTY;
        return new KeyPath(key, leaf, value, ancestors);
    }

    private static Bytes hashOf(Bytes key) {
        return Digest.of(StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, key))
                .toBytes();
    }

    private static Optional<LeafEntry> find(Leaf leaf, Bytes key) {
        Bytes prefixed = StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, key);
        return leaf.entries().stream()
                .filter(entry -> entry.key().equals(prefixed))
                .findFirst();
    }

    public Bytes key() {
        return key;
    }

    /** Returns the key's value, or empty if the key is absent. */
    public Optional<Bytes> value() {
        return find(leaf, key).map(entry -> entry.isLarge() ? largeValue : entry.requireValue());
    }

    /** Counts the entries that these paths disclose besides their own keys, because each contains a whole leaf. */
    public static int countOtherEntries(List<KeyPath> paths) {
        Set<Bytes> others = new HashSet<>();
        paths.forEach(path -> path.leaf.entries().forEach(entry -> others.add(entry.key())));
        paths.forEach(path -> others.remove(StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, path.key)));
        return others.size();
    }

    /** Returns the root of the state, which the caller must compare with a trusted one. */
    public Digest root() {
        return (ancestors.isEmpty() ? leaf : ancestors.get(0)).digest();
    }

    public void put(WireWriter out) {
        out.bytes(key);
        out.bytes(leaf.encode());
        out.bytes(largeValue);
        out.u8(ancestors.size());
        Bytes hash = hashOf(key);
        for (int depth = ancestors.size() - 1; depth >= 0; depth--) {
            @Nullable Child[] others = ancestors.get(depth).copyOfChildren();
            others[StateTree.childIndex(hash, depth)] = null;
            int bitmap = 0;
            WireWriter children = new WireWriter();
            for (int i = 0; i < others.length; i++) {
                Child child = others[i];
                if (child != null) {
                    bitmap |= 1 << i;
                    putCount(children, child.entryCount());
                    children.digest(child.digest());
                }
            }
            out.u8(bitmap >> Byte.SIZE);
            out.u8(bitmap & 0xff);
            out.append(children, 0);
        }
    }

    private static void putCount(WireWriter out, long count) {
        for (long rest = count; rest > 0; rest >>= 7) {
            out.u8((int) (rest & 0x7f) | (rest > 0x7f ? 0x80 : 0));
        }
    }

    /**
     * Decodes a path.
     *
     * @throws MalformedMessage if the encoding is invalid, or if the value does not match the leaf
     */
    public static KeyPath read(WireReader in) {
        Bytes key = in.bytes("key", Limits.KEY_BYTES_MAX);
        Leaf leaf = readLeaf(in);
        Bytes largeValue = in.bytes("value", StateTree.VALUE_BYTES_MAX);
        Optional<Digest> valueDigest = find(leaf, key).map(LeafEntry::valueDigest);
        if (!valueDigest.map(TreeNode.digestOfValue(largeValue)::equals).orElse(largeValue.isEmpty())) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, "the value does not match the leaf");
        }
        Bytes hash = hashOf(key);
        List<Inner> ancestors = new ArrayList<>();
        @Nullable Child below = leaf.entries().isEmpty() ? null : new Child(leaf.entryCount(), leaf.digest(), null);
        for (int depth = in.u8("depth", DEPTH_MAX) - 1; depth >= 0; depth--) {
            int step = StateTree.childIndex(hash, depth);
            int bitmap = in.u8("bitmap", 0xff) << Byte.SIZE | in.u8("bitmap", 0xff);
            if ((bitmap >> step & 1) == 1) {
                throw new MalformedMessage(Reason.OUT_OF_RANGE, "the path does not follow the hash of the key");
            }
            @Nullable Child[] children = new Child[StateTree.FANOUT];
            for (int i = 0; i < children.length; i++) {
                children[i] = (bitmap >> i & 1) == 1 ? new Child(readCount(in), in.digest("child"), null) : null;
            }
            children[step] = below;
            Inner inner = new Inner(children);
            ancestors.add(0, inner);
            below = new Child(inner.entryCount(), inner.digest(), null);
        }
        return new KeyPath(key, leaf, largeValue, ancestors);
    }

    private static Leaf readLeaf(WireReader in) {
        try {
            if (TreeNode.decode(in.bytes("leaf", Limits.STATE_NODE_BYTES_MAX)) instanceof Leaf leaf) {
                return leaf;
            }
            throw new MalformedMessage(Reason.UNKNOWN_TYPE, "the path ends at an inner node");
        } catch (MalformedNode e) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, "the path ends at " + e.getMessage());
        }
    }

    /** Reads a positive count of at most seven bytes. The last byte is not zero, so the encoding is the shortest. */
    private static long readCount(WireReader in) {
        long count = 0;
        for (int shift = 0; shift <= 42; shift += 7) {
            int octet = in.u8("count", 0xff);
            count |= (long) (octet & 0x7f) << shift;
            if (octet == 0) {
                break;
            } else if (octet < 0x80) {
                return count;
            }
        }
        throw new MalformedMessage(Reason.OUT_OF_RANGE, "an entry count is not in its shortest form, or too large");
    }
}
