package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Optional;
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
    private final StateTables tables;
    private final TreeNode root;

    private StateSnapshot(LmdbEnvironment env, Txn<ByteBuffer> txn, StateTables tables, TreeNode root) {
        this.env = env;
        this.txn = txn;
        this.tables = tables;
        this.root = root;
    }

    /**
     * Opens a snapshot. Returns empty if the replica has not reached that checkpoint or has already discarded it.
     *
     * @param replica the replica's data directory
     * @param atWork whether the replica is running. If it is not, the whole file is checked first
     * @throws io.pbft.checkpoint.StorageFailure if the state is unreadable or corrupt, or is in use although {@code
     *     atWork} is false
     */
    public static Optional<StateSnapshot> open(Path replica, boolean atWork, long seq, Digest root) {
        Path folder = LmdbStateStore.folder(replica);
        LmdbEnvironment env = atWork
                ? LmdbEnvironment.openBeside(folder, "the state", StateTables.Databases.COUNT)
                : LmdbEnvironment.open(
                        folder, "the state", LmdbStateStore.MAP_BYTES, StateTables.Databases.COUNT, new StateCheck());
        Optional<StateSnapshot> found = Optional.empty();
        try {
            found = find(env, seq, root);
            return found;
        } catch (LmdbException e) {
            throw env.failed("cannot be read", e);
        } finally {
            if (found.isEmpty()) {
                env.close();
            }
        }
    }

    private static Optional<StateSnapshot> find(LmdbEnvironment env, long seq, Digest root) {
        StateTables last = new StateTables(StateTables.Databases.open(env));
        Txn<ByteBuffer> txn = env.read();
        boolean found = false;
        try {
            StateTables.Head head =
                    last.head(txn).orElseThrow(() -> env.damaged("the record of the checkpoint", "it is missing"));
            for (UndoLog.Version version : last.former().versions(txn, head)) {
                if (version.head().equals(new StateTables.Head(seq, root))) {
                    StateTables tables = last.at(version, last.former().last(txn));
                    StateSnapshot snapshot = new StateSnapshot(env, txn, tables, tables.root(txn, version.head()));
                    found = true;
                    return Optional.of(snapshot);
                }
            }
            return Optional.empty();
        } finally {
            if (!found) {
                txn.close();
            }
        }
    }

    /** Returns the number of entries in both keyspaces. */
    public long size() {
        return root.count();
    }

    /** Looks up a key in the system keyspace. */
    public Optional<Bytes> systemEntry(Bytes key) {
        return Optional.ofNullable(tables.entry(txn, StateTree.key(StateTree.SYSTEM, key)));
    }

    /**
     * Returns all entries in tree order, each verified against the root.
     *
     * @throws io.pbft.checkpoint.StorageFailure from the iterator, if the state is corrupt
     */
    public Iterator<StateEntry> entries() {
        return new Entries();
    }

    @Override
    public void close() {
        txn.close();
        env.close();
    }

    private final class Entries implements Iterator<StateEntry> {
        /** A subtree that has not been visited yet. */
        private record Open(Bytes path, Child child) {}

        private final ArrayDeque<Open> open = new ArrayDeque<>();
        private final ArrayDeque<LeafEntry> leaf = new ArrayDeque<>();

        Entries() {
            enter(Bytes.EMPTY, root);
        }

        private void enter(Bytes path, TreeNode node) {
            if (node instanceof Leaf entries) {
                leaf.addAll(entries.entries());
                return;
            }
            Inner inner = (Inner) node;
            for (int i = StateTree.FANOUT - 1; i >= 0; i--) {
                Child child = inner.child(i);
                if (child != null) {
                    open.push(new Open(StateTree.childPath(path, i), child));
                }
            }
        }

        @Override
        public boolean hasNext() {
            while (leaf.isEmpty() && !open.isEmpty()) {
                Open next = open.pop();
                enter(next.path(), tables.node(txn, next.path(), next.child().digest()));
            }
            return !leaf.isEmpty();
        }

        @Override
        public StateEntry next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            LeafEntry entry = leaf.remove();
            return StateEntry.of(entry.key(), entry.isLarge() ? tables.value(txn, entry) : entry.valueAtHand());
        }
    }
}
