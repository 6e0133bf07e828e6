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
 * Computes the tree's root from a single pass over the entries in tree order, so that a state of any size can be
 * checked against a certificate in little memory. A lookahead of {@link StateTree#LEAF_ENTRIES_MAX} plus one entries
 * determines whether the next subtree is a leaf. Single use and not thread-safe.
 */
public final class StateRoot {
    private final Iterator<StateEntry> source;
    private final ArrayDeque<LeafEntry> ahead = new ArrayDeque<>();
    private @Nullable Bytes last;

    private StateRoot(Iterator<StateEntry> source) {
        this.source = source;
    }

    /**
     * Consumes all entries and returns the root.
     *
     * @throws IllegalArgumentException if the entries are not in tree order
     */
    public static Digest of(Iterator<StateEntry> entries) {
        StateRoot root = new StateRoot(entries);
        root.look();
        return root.ahead.isEmpty()
                ? Leaf.EMPTY.digest()
                : root.node(root.ahead.element().hash(), 0).digest();
    }

    /** Builds the node for all entries whose hashes share the first {@code depth} steps of {@code hash}. */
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
                throw new IllegalArgumentException("the entry of key " + next.key() + " is out of order");
            }
            last = hash;
            LeafEntry entry = LeafEntry.of(hash, next.placed(), next.value());
            // Only the digest of a large value is needed.
            ahead.add(
                    entry.isLarge()
                            ? new LeafEntry(hash, entry.key(), entry.valueBytes(), entry.valueDigest(), null)
                            : entry);
        }
    }
}
