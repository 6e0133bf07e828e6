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
 * The state of one checkpoint, read from a replica's folder. The replica may be at work meanwhile, in another process: LMDB
 * shows each reader the file as it was when it began. Until this is closed the file grows by what the replica writes. NOT
 * thread-safe.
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
     * Empty where the replica does not hold that checkpoint: it is behind, or it has gone on meanwhile.
     *
     * @param replica the replica's folder
     * @param atWork whether the replica runs; where it does not, the whole file is checked first
     * @throws io.pbft.checkpoint.StorageFailure when the state cannot be read, is damaged, or is in use although {@code atWork} is false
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

    /** How many entries there are, of both keyspaces. */
    public long size() {
        return root.count();
    }

    /** Looks up a key in the system keyspace. */
    public Optional<Bytes> systemEntry(Bytes key) {
        return Optional.ofNullable(tables.entry(txn, StateTree.key(StateTree.SYSTEM, key)));
    }

    /**
     * All entries, in the order of the tree. Each is checked, from the root down.
     *
     * @throws io.pbft.checkpoint.StorageFailure from the iterator, when something is damaged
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
        /** A subtree that is still to come. */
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
