package io.pbft.checkpoint.tree;

import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The root of the tree over entries that pass by once, in the order of the tree: so a state of any size is held against a
 * certificate with a few entries in memory. Whether what lies ahead is one leaf, the next {@link StateTree#LEAF_ENTRIES_MAX}
 * entries and one more tell. NOT thread-safe; used once.
 */
public final class StateRoot {
    private final Iterator<StateEntry> source;
    private final ArrayDeque<LeafEntry> ahead = new ArrayDeque<>();
    private @Nullable Bytes last;

    private StateRoot(Iterator<StateEntry> source) {
        this.source = source;
    }

    /**
     * Takes all entries.
     *
     * @throws IllegalArgumentException when they do not come in the order of the tree
     */
    public static Digest of(Iterator<StateEntry> entries) {
        StateRoot root = new StateRoot(entries);
        root.look();
        return root.ahead.isEmpty()
                ? Leaf.EMPTY.digest()
                : root.node(root.ahead.element().hash(), 0).digest();
    }

    /** The node over all entries whose hashes have the first {@code depth} steps of {@code hash}. */
    private TreeNode node(Bytes hash, int depth) {
        long count = ahead.stream().filter(entry -> isBelow(entry, hash, depth)).count();
        if (count <= StateTree.LEAF_ENTRIES_MAX) {
            List<LeafEntry> entries = new ArrayList<>();
            for (long i = 0; i < count; i++) {
                entries.add(ahead.remove());
            }
            look();
            return new Leaf(entries);
        }
        @Nullable Child[] children = new Child[StateTree.FANOUT];
        while (!ahead.isEmpty() && isBelow(ahead.element(), hash, depth)) {
            Bytes next = ahead.element().hash();
            TreeNode child = node(next, depth + 1);
            children[StateTree.step(next, depth)] = new Child(child.count(), child.digest(), null);
        }
        return new Inner(children);
    }

    private static boolean isBelow(LeafEntry entry, Bytes hash, int depth) {
        for (int i = 0; i < depth; i++) {
            if (StateTree.step(entry.hash(), i) != StateTree.step(hash, i)) {
                return false;
            }
        }
        return true;
    }

    private void look() {
        while (ahead.size() <= StateTree.LEAF_ENTRIES_MAX && source.hasNext()) {
            StateEntry next = source.next();
            Bytes hash = next.place();
            if (last != null && last.compareTo(hash) >= 0) {
                throw new IllegalArgumentException("the entry of key " + next.key() + " is not in its place");
            }
            last = hash;
            LeafEntry entry = LeafEntry.of(hash, next.placed(), next.value());
            // Of a large value the digest is all that is needed.
            ahead.add(
                    entry.isLarge()
                            ? new LeafEntry(hash, entry.key(), entry.valueBytes(), entry.valueDigest(), null)
                            : entry);
        }
    }
}
