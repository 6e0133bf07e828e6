package io.pbft.checkpoint.tree;

import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The Merkle tree over the replicated state, whose 32-byte root identifies the state.
 *
 * <p><b>Shape.</b> An entry's position is the SHA-256 of its key, read four bits at a time. The entries that share a
 * prefix form a leaf if there are at most {@link #LEAF_ENTRIES_MAX} of them. Otherwise they form an inner node, whose
 * children partition them by the next four bits. The tree is therefore a function of the set of entries. It does not
 * depend on the order of insertions, deletions or batching, so equal states have equal roots. Because keys are hashed,
 * an attacker can deepen the tree only by finding partial SHA-256 collisions. N entries give a depth of about log16(N /
 * 8).
 *
 * <p><b>Cost.</b> {@link #update} applies all changes since the last checkpoint together and touches each node on their
 * paths once. For example, 1,000 changes in 10^7 entries touch about 1,000 leaves and as many nodes on each lower
 * level, while the upper levels are shared.
 *
 * <p><b>Keyspaces.</b> The first byte of a tree key is {@link #SYSTEM_KEYSPACE} (client table, agreed time) or {@link
 * #APPLICATION_KEYSPACE}. One root covers both, and neither side can address the other's keys.
 *
 * <p><b>Values.</b> A small value is stored in its leaf. For a large value the leaf stores the digest, and the value is
 * a separate node below the leaf. This bounds the node size, and a change to one entry does not require transferring
 * the large values of its neighbors.
 *
 * <p><b>Paths.</b> A path has one byte from 0 to 15 for each step from the root, whose path is empty. The large value
 * of a leaf's entry i is at the leaf's path followed by {@link #VALUE_PATH_MARKER} and i. In path order, a node directly
 * precedes its descendants.
 *
 * <p>This is a hash-keyed radix tree with bucketed leaves. Transferring only the differing subtrees follows TOCS'02,
 * section 6.2 (hierarchical state partitions), with a fan-out that is independent of the state's size.
 */
public final class StateTree {
    public static final int FANOUT = 16;
    public static final int LEAF_ENTRIES_MAX = 16;
    public static final int INLINE_VALUE_BYTES_MAX = 256;

    /** Exceeds the capacity of any disk, and prevents sums of counts from overflowing. */
    static final long ENTRIES_MAX = 1L << 48;

    /** Higher than the application's limit, because a system entry can contain a result plus a header. */
    public static final int VALUE_BYTES_MAX = Limits.VALUE_BYTES_MAX + (4 << 10);

    /** Separates the leaf's path from the entry index in the path of a large value. */
    static final byte VALUE_PATH_MARKER = FANOUT;

    public static final byte SYSTEM_KEYSPACE = 0x00;
    public static final byte APPLICATION_KEYSPACE = 0x01;

    private static final Bytes[] CHILD_PATH_BYTES = new Bytes[FANOUT];

    static {
        for (int i = 0; i < FANOUT; i++) {
            CHILD_PATH_BYTES[i] = Bytes.wrap(new byte[] {(byte) i});
        }
        int leafBytesMax = LEAF_ENTRIES_MAX * (Limits.KEY_BYTES_MAX + 1 + INLINE_VALUE_BYTES_MAX + 6) + 2;
        if (Math.max(leafBytesMax, VALUE_BYTES_MAX) > Limits.STATE_NODE_BYTES_MAX) {
            throw new IllegalStateException("a node of the state tree can exceed the message size limit");
        }
    }

    /** The storage for tree nodes. */
    public interface NodeStore {
        TreeNode load(Bytes path, Child child);

        /** Stores a node and returns the reference for its parent. */
        Child store(Bytes path, TreeNode node);

        void remove(Bytes path);
    }

    /** In-memory storage, in which each child references its node and versions share unchanged subtrees. */
    public static final NodeStore IN_MEMORY_NODE_STORE = new NodeStore() {
        @Override
        public TreeNode load(Bytes path, Child child) {
            TreeNode node = child.node();
            if (node == null) {
                throw new IllegalStateException("a node of a tree in memory is missing");
            }
            return node;
        }

        @Override
        public Child store(Bytes path, TreeNode node) {
            return new Child(node.entryCount(), node.digest(), node);
        }

        @Override
        public void remove(Bytes path) {
            // Older versions may still reference the node.
        }
    };

    /** A change to a key. A null {@code entry} is a deletion. */
    private record Change(Bytes hash, @Nullable LeafEntry entry) {}

    private final NodeStore nodeStore;

    public StateTree(NodeStore nodeStore) {
        this.nodeStore = nodeStore;
    }

    public static Bytes prefixedKey(byte space, Bytes key) {
        byte[] bytes = new byte[key.size() + 1];
        bytes[0] = space;
        key.copyTo(bytes, 1);
        return Bytes.wrap(bytes);
    }

    /** Removes the keyspace prefix from a key. */
    public static Bytes stripKeyspace(Bytes key) {
        return key.slice(1, key.size());
    }

    public static Bytes childPath(Bytes path, int index) {
        return path.concat(CHILD_PATH_BYTES[index]);
    }

    public static Bytes valuePath(Bytes leaf, int index) {
        return leaf.concat(Bytes.wrap(new byte[] {VALUE_PATH_MARKER, (byte) index}));
    }

    /** Returns whether {@code path} has the form of a large value's path. */
    public static boolean isValuePath(Bytes path) {
        return path.size() >= 2 && path.get(path.size() - 2) == VALUE_PATH_MARKER;
    }

    /**
     * Applies changes and returns the new root.
     *
     * @param changes the new values by key, including the keyspace prefix; an empty value is a deletion
     * @return {@code root} itself if nothing changed
     */
    public TreeNode update(TreeNode root, NavigableMap<Bytes, Optional<Bytes>> changes) {
        List<Change> sorted = new ArrayList<>(changes.size());
        for (Map.Entry<Bytes, Optional<Bytes>> change : changes.entrySet()) {
            Bytes hash = Digest.of(change.getKey()).toBytes();
            LeafEntry entry = change.getValue().isEmpty()
                    ? null
                    : LeafEntry.of(hash, change.getKey(), change.getValue().get());
            sorted.add(new Change(hash, entry));
        }
        sorted.sort((left, right) -> left.hash().compareTo(right.hash()));
        TreeNode updated = update(root, Bytes.EMPTY, sorted);
        if (updated != root) {
            nodeStore.store(Bytes.EMPTY, updated);
        }
        return updated;
    }

    /** Stores the new nodes below {@code path}. The caller stores the returned node. */
    private TreeNode update(TreeNode node, Bytes path, List<Change> changes) {
        return switch (node) {
            case Inner inner -> updateInner(inner, path, changes);
            case Leaf leaf -> {
                List<LeafEntry> merged = mergeChanges(leaf.entries(), changes);
                yield merged == leaf.entries() ? leaf : buildSubtree(merged, path);
            }
        };
    }

    private TreeNode updateInner(Inner node, Bytes path, List<Change> changes) {
        @Nullable Child[] children = node.copyOfChildren();
        boolean changed = false;
        int from = 0;
        while (from < changes.size()) {
            int step = childIndex(changes.get(from).hash(), path.size());
            int to = from + 1;
            while (to < changes.size() && childIndex(changes.get(to).hash(), path.size()) == step) {
                to++;
            }
            Child before = children[step];
            Bytes below = childPath(path, step);
            TreeNode old = before == null ? Leaf.EMPTY : nodeStore.load(below, before);
            TreeNode updated = update(old, below, changes.subList(from, to));
            if (updated != old) {
                changed = true;
                children[step] = storeOrRemoveChild(below, before, updated);
            }
            from = to;
        }
        if (!changed) {
            return node;
        }
        long count = 0;
        for (Child child : children) {
            count += child == null ? 0 : child.entryCount();
        }
        return count <= LEAF_ENTRIES_MAX ? collapseIntoLeaf(children, path) : new Inner(children);
    }

    private @Nullable Child storeOrRemoveChild(Bytes path, @Nullable Child before, TreeNode updated) {
        if (updated.entryCount() > 0) {
            return nodeStore.store(path, updated);
        }
        if (before != null) {
            nodeStore.remove(path);
        }
        return null;
    }

    /** Merges children into one leaf. The shape rule guarantees that children this small are leaves. */
    private Leaf collapseIntoLeaf(@Nullable Child[] children, Bytes path) {
        List<LeafEntry> entries = new ArrayList<>(LEAF_ENTRIES_MAX);
        for (int i = 0; i < FANOUT; i++) {
            Child child = children[i];
            if (child != null) {
                Bytes below = childPath(path, i);
                entries.addAll(((Leaf) nodeStore.load(below, child)).entries());
                nodeStore.remove(below);
            }
        }
        return new Leaf(entries);
    }

    /** Builds the subtree for {@code entries}, which must be in ascending hash order. */
    private TreeNode buildSubtree(List<LeafEntry> entries, Bytes path) {
        if (entries.size() <= LEAF_ENTRIES_MAX) {
            return entries.isEmpty() ? Leaf.EMPTY : new Leaf(entries);
        }
        @Nullable Child[] children = new Child[FANOUT];
        int from = 0;
        while (from < entries.size()) {
            int step = childIndex(entries.get(from).keyHash(), path.size());
            int to = from + 1;
            while (to < entries.size() && childIndex(entries.get(to).keyHash(), path.size()) == step) {
                to++;
            }
            Bytes below = childPath(path, step);
            children[step] = nodeStore.store(below, buildSubtree(entries.subList(from, to), below));
            from = to;
        }
        return new Inner(children);
    }

    /** Applies changes to the entries of a leaf. Returns {@code entries} itself if nothing changes. */
    private static List<LeafEntry> mergeChanges(List<LeafEntry> entries, List<Change> changes) {
        List<LeafEntry> merged = new ArrayList<>(entries.size() + changes.size());
        boolean changed = false;
        int next = 0;
        for (Change change : changes) {
            while (next < entries.size() && entries.get(next).keyHash().compareTo(change.hash()) < 0) {
                merged.add(entries.get(next++));
            }
            LeafEntry before =
                    next < entries.size() && entries.get(next).keyHash().equals(change.hash())
                            ? entries.get(next++)
                            : null;
            LeafEntry after = change.entry();
            if (after != null) {
                merged.add(after);
            }
            changed |= before == null ? after != null : after == null || !before.hasSameKeyAndValue(after);
        }
        if (!changed) {
            return entries;
        }
        merged.addAll(entries.subList(next, entries.size()));
        return merged;
    }

    /** Returns the four bits of {@code hash} that select the child of a node at {@code depth}. */
    public static int childIndex(Bytes hash, int depth) {
        int octet = hash.get(depth >> 1) & 0xff;
        return (depth & 1) == 0 ? octet >> 4 : octet & 0xf;
    }

    /** Returns the node at {@code path}, or null if there is none. */
    public @Nullable TreeNode find(TreeNode root, Bytes path) {
        TreeNode node = root;
        for (int depth = 0; depth < path.size(); depth++) {
            int step = path.get(depth);
            if (!(node instanceof Inner inner) || step < 0 || step >= FANOUT) {
                return null;
            }
            Child child = inner.child(step);
            if (child == null) {
                return null;
            }
            node = nodeStore.load(path.slice(0, depth + 1), child);
        }
        return node;
    }

    /** Visits every entry in tree order. */
    public void forEach(TreeNode root, java.util.function.Consumer<LeafEntry> each) {
        forEach(root, Bytes.EMPTY, each);
    }

    private void forEach(TreeNode node, Bytes path, java.util.function.Consumer<LeafEntry> each) {
        switch (node) {
            case Leaf leaf -> leaf.entries().forEach(each);
            case Inner inner -> {
                for (int i = 0; i < FANOUT; i++) {
                    Child child = inner.child(i);
                    if (child != null) {
                        Bytes below = childPath(path, i);
                        forEach(nodeStore.load(below, child), below, each);
                    }
                }
            }
        }
    }
}
