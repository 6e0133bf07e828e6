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
public final class RootCalculator {
    private final Iterator<StateEntry> source;
    private final ArrayDeque<LeafEntry> lookahead = new ArrayDeque<>();
    private @Nullable Bytes lastHash;

    private RootCalculator(Iterator<StateEntry> source) {
        this.source = source;
    }

    /**
     * Consumes all entries and returns the root.
     *
     * @throws IllegalArgumentException if the entries are not in tree order
     */
    public static Digest of(Iterator<StateEntry> entries) {
        RootCalculator root = new RootCalculator(entries);
        root.fillLookahead();
        return root.lookahead.isEmpty()
                ? Leaf.EMPTY.digest()
                : root.buildNode(root.lookahead.element().keyHash(), 0).digest();
    }

    /** Builds the node for all entries whose hashes share the first {@code depth} steps of {@code hash}. */
    private TreeNode buildNode(Bytes hash, int depth) {
        long count = lookahead.stream()
                .filter(entry -> sharesHashPrefix(entry, hash, depth))
                .count();
        if (count <= StateTree.LEAF_ENTRIES_MAX) {
            List<LeafEntry> entries = new ArrayList<>();
            for (long i = 0; i < count; i++) {
                entries.add(lookahead.remove());
            }
            fillLookahead();
            return new Leaf(entries);
        }
        @Nullable Child[] children = new Child[StateTree.FANOUT];
        while (!lookahead.isEmpty() && sharesHashPrefix(lookahead.element(), hash, depth)) {
            Bytes next = lookahead.element().keyHash();
            TreeNode child = buildNode(next, depth + 1);
            children[StateTree.childIndex(next, depth)] = new Child(child.entryCount(), child.digest(), null);
        }
        return new Inner(children);
    }

    private static boolean sharesHashPrefix(LeafEntry entry, Bytes hash, int depth) {
        for (int i = 0; i < depth; i++) {
            if (StateTree.childIndex(entry.keyHash(), i) != StateTree.childIndex(hash, i)) {
                return false;
            }
        }
        return true;
    }

    private void fillLookahead() {
        while (lookahead.size() <= StateTree.LEAF_ENTRIES_MAX && source.hasNext()) {
            StateEntry next = source.next();
            Bytes hash = next.keyHash();
            if (lastHash != null && lastHash.compareTo(hash) >= 0) {
                throw new IllegalArgumentException("the entry of key " + next.key() + " is out of order");
            }
            lastHash = hash;
            LeafEntry entry = LeafEntry.of(hash, next.prefixedKey(), next.value());
            // Only the digest of a large value is needed.
            lookahead.add(
                    entry.isLarge()
                            ? new LeafEntry(hash, entry.key(), entry.valueBytes(), entry.valueDigest(), null)
                            : entry);
        }
    }
}
