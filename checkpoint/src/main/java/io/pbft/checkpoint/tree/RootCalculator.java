package io.pbft.checkpoint.tree;

import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds the tree in a single pass over the entries in tree order, so that a state of any size can be stored or checked
 * against a certificate in little memory. A lookahead of {@link StateTree#LEAF_ENTRIES_MAX} plus one entries determines
 * whether the next subtree is a leaf. Single use and not thread-safe.
 *
 * @param <E> an entry of a leaf
 * @param <N> a finished subtree
 */
public final class RootCalculator<E, N> {
    /** Creates the parts of a tree, children before their parent. */
    public interface Parts<E, N> {
        /** @param key the key with its keyspace prefix */
        E entry(Bytes hash, Bytes key, Bytes value);

        N leaf(List<E> entries);

        /** @param children one element for each step, which is null if there is no such child */
        N inner(List<@Nullable N> children);
    }

    private record Pending<E>(Bytes hash, E entry) {}

    private final Iterator<StateEntry> source;
    private final Parts<E, N> parts;
    private final ArrayDeque<Pending<E>> lookahead = new ArrayDeque<>();
    private Bytes lastHash = Bytes.EMPTY;

    private RootCalculator(Iterator<StateEntry> source, Parts<E, N> parts) {
        this.source = source;
        this.parts = parts;
    }

    /**
     * Consumes all entries and returns the root.
     *
     * @throws IllegalArgumentException if the entries are not in tree order
     */
    public static Digest of(Iterator<StateEntry> entries) {
        return of(entries, new DigestsOnly()).digest();
    }

    /** Works like {@link #of(Iterator)}, but lets {@code parts} create the nodes. */
    public static <E, N> N of(Iterator<StateEntry> entries, Parts<E, N> parts) {
        RootCalculator<E, N> root = new RootCalculator<>(entries, parts);
        root.fillLookahead();
        return root.buildNode(Digest.ZERO.toBytes(), 0);
    }

    /** Builds the node for all entries whose hashes share the first {@code depth} steps of {@code hash}. */
    private N buildNode(Bytes hash, int depth) {
        if (lookahead.size() <= StateTree.LEAF_ENTRIES_MAX || !sharesHashPrefix(lookahead.getLast(), hash, depth)) {
            List<E> entries = new ArrayList<>();
            while (!lookahead.isEmpty() && sharesHashPrefix(lookahead.element(), hash, depth)) {
                entries.add(lookahead.remove().entry());
            }
            fillLookahead();
            return parts.leaf(entries);
        }
        List<@Nullable N> children = new ArrayList<>(Collections.nCopies(StateTree.FANOUT, null));
        while (!lookahead.isEmpty() && sharesHashPrefix(lookahead.element(), hash, depth)) {
            Bytes next = lookahead.element().hash();
            children.set(StateTree.childIndex(next, depth), buildNode(next, depth + 1));
        }
        return parts.inner(children);
    }

    private static boolean sharesHashPrefix(Pending<?> entry, Bytes hash, int depth) {
        for (int i = depth - 1; i >= 0; i--) {
            if (StateTree.childIndex(entry.hash(), i) != StateTree.childIndex(hash, i)) {
                return false;
            }
        }
        return true;
    }

    private void fillLookahead() {
        while (lookahead.size() <= StateTree.LEAF_ENTRIES_MAX && source.hasNext()) {
            StateEntry next = source.next();
            Bytes key = next.prefixedKey();
            Bytes hash = Digest.of(key).toBytes();
            if (lastHash.compareTo(hash) >= 0) {
                throw new IllegalArgumentException("the entry of key " + next.key() + " is out of order");
            }
            lastHash = hash;
            lookahead.add(new Pending<>(hash, parts.entry(hash, key, next.value())));
        }
    }

    private static final class DigestsOnly implements Parts<LeafEntry, Child> {
        @Override
        public LeafEntry entry(Bytes hash, Bytes key, Bytes value) {
            LeafEntry entry = LeafEntry.of(hash, key, value);
            // Only the digest of a large value is needed.
            return entry.isLarge() ? new LeafEntry(hash, key, entry.valueBytes(), entry.valueDigest(), null) : entry;
        }

        @Override
        public Child leaf(List<LeafEntry> entries) {
            return new Child(entries.size(), new Leaf(entries).digest(), null);
        }

        @Override
        public Child inner(List<@Nullable Child> children) {
            Inner node = new Inner(children.toArray(new Child[0]));
            return new Child(node.entryCount(), node.digest(), null);
        }
    }
}
