package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.TreeAppender;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.crypto.Digest;
import java.nio.file.Path;
import java.util.Iterator;

/**
 * Creates a state file from the entries of a backup. They arrive in tree order, so each node is hashed and written once.
 * Only the keys are sorted, on disk, for the key index. An interrupted load cannot be continued, so the caller must use a
 * temporary directory.
 */
public final class StateLoader {
    private StateLoader() {}

    /**
     * Stores the entries as the checkpoint {@code expected}, and returns their root. If that differs from the expected
     * root, the file contains no checkpoint.
     *
     * @param directory a data directory without a state
     * @throws IllegalArgumentException if the entries are too large or not in tree order
     */
    public static Digest load(Path directory, CheckpointId expected, Iterator<StateEntry> entries) {
        return load(directory, LmdbStateStore.INITIAL_MAP_BYTES, LmdbStateStore.TRANSACTION_BYTES, expected, entries);
    }

    static Digest load(
            Path directory, long mapBytes, long transactionBytes, CheckpointId expected, Iterator<StateEntry> entries) {
        try (LmdbEnvironment env = LmdbEnvironment.open(
                        LmdbStateStore.directory(directory), "the state", mapBytes, StateTables.TABLES_MAX, null);
                IndexChangeSorter keys = new IndexChangeSorter(env.file(StateInstaller.SORT_FILE))) {
            StateTables tables = new StateTables(StateTables.Databases.open(env));
            // The entries can be read only once, so the map must grow between the transactions, before it is full.
            TransactionLimit limit =
                    new TransactionLimit(transactionBytes, () -> env.ensureMapCapacity(2, Runnable::run));
            StateInstaller installer = new StateInstaller(env, tables, limit, Runnable::run, () -> {});
            Digest[] found = new Digest[1];
            installer.switchWhileReading(parts -> {
                TreeAppender tree =
                        new TreeAppender(new LogWriter(tables.nodeLog(), parts), KeyIndex.keyChangeAdapter(keys::add));
                NodeRef root = tree.append(entries);
                found[0] = root.digest();
                if (root.digest().equals(expected.root())) {
                    installer.writeIndexChanges(parts, keys);
                    tables.putFormat(parts.txn());
                    tables.putCheckpoints(
                            parts.txn(),
                            StoredCheckpoints.of(new StoredCheckpoint(expected.seq(), root, tree.liveBytes())));
                }
            });
            return found[0];
        }
    }
}
