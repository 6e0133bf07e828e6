package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Repairs individual corrupt records. The digests in the tree determine the correct content of each record. A small
 * value is restored from its leaf. Any other content is requested by path and accepted if its digest matches.
 *
 * <p>Not thread-safe.
 */
final class StateRepair {
    /** Identifies an entry by its LMDB key, or a node by its path. */
    record Place(boolean entry, Bytes key) implements Comparable<Place> {
        @Override
        public int compareTo(Place other) {
            int difference = Boolean.compare(entry, other.entry);
            return difference != 0 ? difference : key.compareTo(other.key);
        }

        String name() {
            return entry ? "the entry of key " + key : "node " + key + " of the state tree";
        }
    }

    /** The path to request from peers, and the expected digest. */
    record Wanted(Bytes path, Digest digest) {}

    /** Thrown if a node on the path to a record is itself corrupt. */
    static final class Unreachable extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final transient Bytes path;
        private final transient Digest digest;

        Unreachable(Bytes path, Digest digest) {
            super("node " + path + " of the state tree is damaged", null, false, false);
            this.path = path;
            this.digest = digest;
        }

        /** Returns the corrupt node. */
        Wanted wanted() {
            return new Wanted(path, digest);
        }
    }

    private record Found(Bytes leaf, int index, LeafEntry entry) {}

    private final StateTables tables;

    StateRepair(StateTables tables) {
        this.tables = tables;
    }

    /**
     * Returns the digest of the node at {@code path}, or empty if the tree has no such node.
     *
     * @throws Unreachable if an ancestor is corrupt
     */
    Optional<Digest> expected(Txn<ByteBuffer> txn, StateTables.Head head, Bytes path) {
        Digest digest = head.root();
        for (int depth = 0; depth < path.size(); depth++) {
            int step = path.get(depth);
            boolean isStep = step >= 0 && step < StateTree.FANOUT;
            Child child =
                    isStep && node(txn, path.slice(0, depth), digest) instanceof Inner inner ? inner.child(step) : null;
            if (child == null) {
                return Optional.empty();
            }
            digest = child.digest();
        }
        return Optional.of(digest);
    }

    private TreeNode node(Txn<ByteBuffer> txn, Bytes path, Digest digest) {
        try {
            return tables.node(txn, path, digest);
        } catch (StorageFailure damaged) {
            throw new Unreachable(path, digest);
        }
    }

    /** Returns the record at {@code path}, or its first corrupt ancestor if there is one. */
    Optional<Place> placeAt(Txn<ByteBuffer> txn, StateTables.Head head, Bytes path) {
        try {
            if (!StateTree.isValuePath(path)) {
                return expected(txn, head, path).map(digest -> new Place(false, path));
            }
            return Optional.ofNullable(entryAt(txn, head, path))
                    .map(entry -> new Place(true, StateTables.place(entry.key())));
        } catch (Unreachable above) {
            return Optional.of(new Place(false, above.wanted().path()));
        }
    }

    /** Returns the entry whose large value is at {@code path}, or null. */
    private @Nullable LeafEntry entryAt(Txn<ByteBuffer> txn, StateTables.Head head, Bytes path) {
        int index = path.get(path.size() - 1);
        return find(txn, head, path.slice(0, path.size() - 2)) instanceof Leaf leaf
                        && index >= 0
                        && index < leaf.entries().size()
                ? leaf.entries().get(index)
                : null;
    }

    /** Returns the node at {@code path}, or null. */
    private @Nullable TreeNode find(Txn<ByteBuffer> txn, StateTables.Head head, Bytes path) {
        Optional<Digest> digest = expected(txn, head, path);
        return digest.isEmpty() ? null : node(txn, path, digest.get());
    }

    /**
     * Returns whether an entry with a valid checksum matches the tree.
     *
     * @throws Unreachable if an ancestor is corrupt
     */
    boolean isInTree(Txn<ByteBuffer> txn, StateTables.Head head, Bytes place, Bytes record) {
        Found found = findEntry(txn, head, place);
        if (found == null) {
            return false;
        }
        LeafEntry entry = found.entry();
        Digest digest = entry.valueDigest();
        return digest == null
                ? StateTables.record(entry.key(), entry.valueAtHand()).equals(record)
                : digest.equals(TreeNode.digestOfValue(StateTables.value(entry.key(), record)));
    }

    /**
     * Recovers a corrupt entry from its leaf, which contains a copy of every small value.
     *
     * @return the entry with its value, or empty if the value is large, the entry is absent or an ancestor is corrupt
     */
    Optional<LeafEntry> smallInTree(Txn<ByteBuffer> txn, StateTables.Head head, Bytes place) {
        try {
            Found found = findEntry(txn, head, place);
            return found == null || found.entry().isLarge() ? Optional.empty() : Optional.of(found.entry());
        } catch (Unreachable above) {
            return Optional.empty();
        }
    }

    /**
     * Rewrites a record from local data: from LMDB's cached page if only the disk copy is corrupt, or from the leaf.
     *
     * @param txn a write transaction
     * @return the content to request from peers, or empty if the repair is complete
     * @throws Unreachable if an ancestor is also corrupt
     * @throws StorageFailure if the tree does not reference the record
     */
    Optional<Wanted> rewrite(Txn<ByteBuffer> txn, Place place) {
        StateTables.Head head = tables.head(txn).orElseThrow();
        return place.entry() ? rewriteEntry(txn, head, place) : rewriteNode(txn, head, place.key());
    }

    private Optional<Wanted> rewriteEntry(Txn<ByteBuffer> txn, StateTables.Head head, Place place) {
        Found found = findEntry(txn, head, place.key());
        if (found == null) {
            if (tables.hasRecord(txn, place.key())) {
                throw tables.damaged(place.name(), "the state tree does not reference it");
            }
            return Optional.empty();
        }
        Bytes value = valueOf(txn, found.entry());
        if (value == null) {
            Bytes path = StateTree.valuePath(found.leaf(), found.index());
            return Optional.of(
                    new Wanted(path, Objects.requireNonNull(found.entry().valueDigest())));
        }
        tables.putEntry(txn, found.entry().key(), value);
        return Optional.empty();
    }

    private @Nullable Bytes valueOf(Txn<ByteBuffer> txn, LeafEntry entry) {
        Digest digest = entry.valueDigest();
        if (digest == null) {
            return entry.valueAtHand();
        }
        try {
            Bytes value = tables.entry(txn, entry.key());
            return value != null && TreeNode.digestOfValue(value).equals(digest) ? value : null;
        } catch (StorageFailure damaged) {
            return null;
        }
    }

    /** Finds the leaf entry for an LMDB key. */
    private @Nullable Found findEntry(Txn<ByteBuffer> txn, StateTables.Head head, Bytes key) {
        Bytes hash = StateTables.hashOfPlace(key);
        Bytes path = Bytes.EMPTY;
        TreeNode node = node(txn, path, head.root());
        while (node instanceof Inner inner) {
            int depth = path.size();
            Child child = depth < 2 * hash.size() ? inner.child(StateTree.step(hash, depth)) : null;
            if (child == null) {
                return null;
            }
            path = StateTree.childPath(path, StateTree.step(hash, depth));
            node = node(txn, path, child.digest());
        }
        Leaf leaf = (Leaf) node;
        for (int i = 0; i < leaf.entries().size(); i++) {
            if (StateTables.place(leaf.entries().get(i).key()).equals(key)) {
                return new Found(path, i, leaf.entries().get(i));
            }
        }
        return null;
    }

    private Optional<Wanted> rewriteNode(Txn<ByteBuffer> txn, StateTables.Head head, Bytes path) {
        Optional<Digest> wanted = expected(txn, head, path);
        if (wanted.isEmpty()) {
            return Optional.empty();
        }
        Bytes content = tables.rawNode(txn, path);
        if (content == null || !Digest.of(content).equals(wanted.get())) {
            return Optional.of(new Wanted(path, wanted.get()));
        }
        tables.putNode(txn, path, content);
        return Optional.empty();
    }

    /**
     * Stores a node that a peer sent.
     *
     * @param txn a write transaction
     * @return whether the node matches the tree at its path. If not, nothing was written
     * @throws Unreachable if an ancestor is corrupt
     */
    boolean put(Txn<ByteBuffer> txn, StateNodes.Node node) {
        StateTables.Head head = tables.head(txn).orElseThrow();
        Bytes path = node.path();
        if (!StateTree.isValuePath(path)) {
            Optional<Digest> wanted = expected(txn, head, path);
            if (!wanted.equals(Optional.of(StateStore.digest(node)))) {
                return false;
            }
            tables.putNode(txn, path, node.content());
            return true;
        }
        LeafEntry entry = entryAt(txn, head, path);
        if (entry == null || !Objects.equals(StateStore.digest(node), entry.valueDigest())) {
            return false;
        }
        tables.putEntry(txn, entry.key(), node.content());
        return true;
    }
}
