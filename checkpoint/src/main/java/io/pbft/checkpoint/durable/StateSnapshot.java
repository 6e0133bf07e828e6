package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.legacy.Format1State;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.checkpoint.tree.TreeSource;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.LmdbException;
import org.lmdbjava.Txn;

/**
 * A read-only snapshot of one checkpoint in a replica's data directory. The replica may be running in another process,
 * because LMDB gives each reader a consistent view. While the snapshot is open, the file grows with every write of the
 * replica. Not thread-safe.
 */
public final class StateSnapshot implements AutoCloseable {
    private final LmdbEnvironment env;
    private final Txn<ByteBuffer> txn;
    private final Function<CheckpointId, Optional<TreeSource>> checkpoints;
    private final TreeSource source;
    private final TreeNode root;
    private boolean closed;

    private StateSnapshot(
            LmdbEnvironment env,
            Txn<ByteBuffer> txn,
            Function<CheckpointId, Optional<TreeSource>> checkpoints,
            TreeSource source,
            Digest root) {
        this.checkpoints = checkpoints;
        this.env = env;
        this.txn = txn;
        this.source = source;
        this.root = loadNode(Bytes.EMPTY, root);
    }

    /**
     * Opens a snapshot. Returns empty if the replica has not reached that checkpoint or has already discarded it.
     *
     * @param replica the replica's data directory
     * @param inUse whether the replica is running. If it is not, the whole file is checked first
     * @throws io.pbft.checkpoint.StorageFailure if the state is unreadable or corrupt, or is in use although {@code
     *     inUse} is false
     */
    public static Optional<StateSnapshot> open(Path replica, boolean inUse, long seq, Digest root) {
        Path directory = LmdbStateStore.directory(replica);
        if (!Files.exists(directory.resolve(LmdbEnvironment.DATA_FILE))) {
            return Optional.empty();
        }
        StateFileCheck check = new StateFileCheck();
        LmdbEnvironment env = inUse
                ? LmdbEnvironment.openWhileInUse(directory, "the state", StateTables.TABLES_MAX)
                : LmdbEnvironment.openStopped(directory, "the state", StateTables.TABLES_MAX, check);
        Optional<StateSnapshot> found = Optional.empty();
        try {
            Optional<Integer> format = StateTables.readFormatVersion(env);
            if (format.isPresent()) {
                found = openIfPresent(env, checkpointFinder(env, format.get(), check), new CheckpointId(seq, root));
            }
            return found;
        } catch (LmdbException e) {
            throw env.operationFailure("cannot be read", e);
        } finally {
            if (found.isEmpty()) {
                env.close();
            }
        }
    }

    /** Opens the tables, which must precede the transaction, and returns a search for the checkpoint. */
    private static BiFunction<Txn<ByteBuffer>, CheckpointId, Optional<TreeSource>> checkpointFinder(
            LmdbEnvironment env, int format, StateFileCheck check) {
        if (format == Format1State.FORMAT_VERSION) {
            Format1State old = new Format1State(env);
            return (txn, id) -> old.checkpoints(txn).contains(id) ? Optional.of(old.treeSource(txn)) : Optional.empty();
        }
        StateTables.Databases databases = StateTables.Databases.open(env);
        if (check.hasTree()) {
            check.verifyTree(databases);
        }
        StateTables tables = new StateTables(databases);
        return (txn, id) -> Optional.ofNullable(tables.checkpoints(txn).find(id))
                .map(version -> tables.tree(txn).asTreeSource(version.root()));
    }

    private static Optional<StateSnapshot> openIfPresent(
            LmdbEnvironment env,
            BiFunction<Txn<ByteBuffer>, CheckpointId, Optional<TreeSource>> sources,
            CheckpointId id) {
        Txn<ByteBuffer> txn = env.read();
        Optional<StateSnapshot> found = Optional.empty();
        try {
            found = sources.apply(txn, id)
                    .map(source -> new StateSnapshot(env, txn, other -> sources.apply(txn, other), source, id.root()));
            return found;
        } finally {
            if (found.isEmpty()) {
                txn.close();
            }
        }
    }

    private TreeNode loadNode(Bytes path, Digest digest) {
        Bytes content = source.node(path, digest);
        if (content == null) {
            throw env.corruptionFailure("node " + path + " of the state tree", "it is missing or its digest is wrong");
        }
        return TreeInstall.decodeValidated(content);
    }

    private StateEntry loadEntry(Bytes path, Leaf leaf, int index) {
        LeafEntry entry = leaf.entries().get(index);
        Digest digest = entry.valueDigest();
        Bytes value = digest == null
                ? entry.requireValue()
                : source.value(StateTree.valuePath(path, index), entry.key(), digest);
        if (value == null) {
            throw env.corruptionFailure("the entry of key " + entry.key(), "its value does not match the tree");
        }
        return StateEntry.of(entry.key(), value);
    }

    /** Returns the number of entries in both keyspaces. */
    public long entryCount() {
        return root.entryCount();
    }

    /** Returns the state file, which cannot reuse its pages while the snapshot is open. */
    public Path file() {
        return env.dataFile();
    }

    /** Looks up a key in the system keyspace. */
    public Optional<Bytes> systemEntry(Bytes key) {
        Bytes wanted = StateTree.prefixedKey(StateTree.SYSTEM_KEYSPACE, key);
        Bytes hash = Digest.of(wanted).toBytes();
        Bytes path = Bytes.EMPTY;
        TreeNode node = root;
        while (node instanceof Inner inner) {
            int step = StateTree.childIndex(hash, path.size());
            Child child = inner.child(step);
            path = StateTree.childPath(path, step);
            node = loadChild(path, child);
        }
        int index =
                ((Leaf) node).entries().stream().map(LeafEntry::key).toList().indexOf(wanted);
        return index < 0
                ? Optional.empty()
                : Optional.of(loadEntry(path, (Leaf) node, index).value());
    }

    /**
     * Returns all entries in tree order, each verified against the root.
     *
     * @throws io.pbft.checkpoint.StorageFailure from the iterator, if the state is corrupt
     */
    public Iterator<StateEntry> entries() {
        return new EntryIterator(Bytes.EMPTY, root);
    }

    /**
     * Reports the changes since an earlier checkpoint, and reads only the subtrees that differ. Returns false if the replica no
     * longer has that checkpoint.
     *
     * @param change receives each entry that was added or changed with true, and each deleted entry with false
     */
    public boolean changesSince(long seq, Digest earlierRoot, BiConsumer<StateEntry, Boolean> change) {
        if (seq == 0) {
            entries().forEachRemaining(entry -> change.accept(entry, true));
            return true;
        }
        Optional<StateSnapshot> earlier = checkpoints
                .apply(new CheckpointId(seq, earlierRoot))
                .map(tree -> new StateSnapshot(env, txn, checkpoints, tree, earlierRoot));
        earlier.ifPresent(old -> compare(old, Bytes.EMPTY, old.root, root, change));
        return earlier.isPresent();
    }

    private void compare(
            StateSnapshot old, Bytes path, TreeNode before, TreeNode after, BiConsumer<StateEntry, Boolean> change) {
        if (before instanceof Inner left && after instanceof Inner right) {
            for (int i = 0; i < StateTree.FANOUT; i++) {
                if (!digestOf(left.child(i)).equals(digestOf(right.child(i)))) {
                    Bytes below = StateTree.childPath(path, i);
                    compare(old, below, old.loadChild(below, left.child(i)), loadChild(below, right.child(i)), change);
                }
            }
            return;
        }
        Map<List<Object>, StateEntry> removed = new LinkedHashMap<>();
        old.new EntryIterator(path, before)
                .forEachRemaining(entry -> removed.put(List.of(entry.system(), entry.key()), entry));
        new EntryIterator(path, after).forEachRemaining(entry -> {
            if (!entry.equals(removed.remove(List.of(entry.system(), entry.key())))) {
                change.accept(entry, true);
            }
        });
        removed.values().forEach(entry -> change.accept(entry, false));
    }

    private static Digest digestOf(@Nullable Child child) {
        return child == null ? Digest.ZERO : child.digest();
    }

    private TreeNode loadChild(Bytes path, @Nullable Child child) {
        return child == null ? Leaf.EMPTY : loadNode(path, child.digest());
    }

    /** Closes the snapshot. Idempotent. */
    @Override
    public void close() {
        if (closed) {
            return;
        }
        closed = true;
        txn.close();
        env.close();
    }

    private final class EntryIterator implements Iterator<StateEntry> {
        /** A subtree that has not been visited yet. */
        private record Subtree(Bytes path, Child child) {}

        private final ArrayDeque<Subtree> unvisitedSubtrees = new ArrayDeque<>();
        private final ArrayDeque<StateEntry> leafEntries = new ArrayDeque<>();

        EntryIterator(Bytes path, TreeNode node) {
            expandNode(path, node);
        }

        private void expandNode(Bytes path, TreeNode node) {
            switch (node) {
                case Leaf leaf -> {
                    for (int i = 0; i < leaf.entries().size(); i++) {
                        leafEntries.add(loadEntry(path, leaf, i));
                    }
                }
                case Inner inner -> {
                    for (int i = StateTree.FANOUT - 1; i >= 0; i--) {
                        Child child = inner.child(i);
                        if (child != null) {
                            unvisitedSubtrees.push(new Subtree(StateTree.childPath(path, i), child));
                        }
                    }
                }
            }
        }

        @Override
        public boolean hasNext() {
            while (leafEntries.isEmpty() && !unvisitedSubtrees.isEmpty()) {
                Subtree next = unvisitedSubtrees.pop();
                expandNode(next.path(), loadNode(next.path(), next.child().digest()));
            }
            return !leafEntries.isEmpty();
        }

        @Override
        public StateEntry next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            return leafEntries.remove();
        }
    }
}
