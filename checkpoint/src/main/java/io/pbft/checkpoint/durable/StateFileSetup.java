package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.legacy.Format1State;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.KeyChangeListener;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.TreeDifference;
import io.pbft.checkpoint.nodelog.TreeImport;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.TreeSource;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a state file for use: creates an empty state, converts format 1, or completes an interrupted install.
 *
 * <p>The conversion copies every retained checkpoint into new tables of the same file. Its last transaction changes the
 * format and deletes the old tables. Until then the old state is intact, so an interrupted conversion starts again.
 */
final class StateFileSetup {
    private static final Logger LOG = LoggerFactory.getLogger(StateFileSetup.class);
    private static final KeyChangeListener IGNORE_KEY_CHANGES = KeyIndex.keyChangeAdapter((key, record) -> {});

    /** Provides the content of the checkpoints to copy. */
    interface TreeSources {
        /** @param txn a read transaction of the file that receives the copy */
        TreeSource of(CheckpointId id, Txn<ByteBuffer> txn);
    }

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final TransactionLimit transactionLimit;
    private final StateInstaller installer;

    private StateFileSetup(StateTables.Databases databases, TransactionLimit transactionLimit) {
        this.env = databases.env();
        this.tables = new StateTables(databases);
        this.transactionLimit = transactionLimit;
        this.installer = new StateInstaller(env, tables, transactionLimit, Runnable::run, () -> {});
    }

    /** @param check the check that the file passed before LMDB opened it */
    static StateTables.Databases prepare(LmdbEnvironment env, StateFileCheck check, TransactionLimit part) {
        Optional<Integer> format = StateTables.readFormatVersion(env);
        StateTables.Databases databases = StateTables.Databases.open(env);
        StateFileSetup setup = new StateFileSetup(databases, part);
        if (format.isEmpty()) {
            setup.createEmptyState();
        } else if (format.get() == Format1State.FORMAT_VERSION) {
            setup.convertFromFormat1();
        } else {
            check.verifyTree(databases);
            finishInterruptedWork(databases, check, part);
        }
        return databases;
    }

    /** Prepares a file of the current format whose tree has been verified. */
    static void finishInterruptedWork(StateTables.Databases databases, StateFileCheck check, TransactionLimit part) {
        LmdbEnvironment env = databases.env();
        StateFileSetup setup = new StateFileSetup(databases, part);
        if (check.hasLegacyHashedKeys()) {
            LOG.info("{}: converting the index of long keys", env.dataFile());
            env.writeInTransactions(part, setup.tables.keyIndex()::convertLegacyHashedKeys, Runnable::run);
        }
        StateCompaction.deleteUnfinished(env.directory());
        setup.installer.finishInterruptedInstall();
    }

    /** Fills a new file with checkpoints from a different one. The last checkpoint becomes current. */
    static void fillNewFile(
            LmdbEnvironment env, TransactionLimit part, List<CheckpointId> checkpoints, TreeSources sources) {
        StateFileSetup setup = new StateFileSetup(StateTables.Databases.open(env), part);
        StoredCheckpoints versions = setup.copyCheckpoints(checkpoints, sources);
        env.write(txn -> {
            setup.tables.putCheckpoints(txn, versions);
            setup.tables.putFormat(txn);
        });
    }

    private void createEmptyState() {
        NodeRef[] root = new NodeRef[1];
        TransactionLimit whole = new TransactionLimit(Long.MAX_VALUE, () -> {});
        env.writeInTransactions(
                whole,
                parts -> {
                    LogWriter log = new LogWriter(tables.nodeLog(), parts);
                    root[0] = log.appendEmptyTree();
                    log.flush();
                    tables.putFormat(parts.txn());
                    tables.putCheckpoints(
                            parts.txn(),
                            StoredCheckpoints.of(new StoredCheckpoint(0, root[0], LogWriter.EMPTY_TREE_BYTES)));
                },
                Runnable::run);
    }

    private void convertFromFormat1() {
        LOG.info(
                "{}: converting the state from format 1, which earlier releases can then no longer open",
                env.dataFile());
        Format1State old = new Format1State(env);
        installer.discardBlocksAfter(0);
        StoredCheckpoints versions;
        try {
            versions = copyCheckpoints(env.read(old::checkpoints), (id, txn) -> old.treeSource(txn));
        } catch (StorageFailure failure) {
            // Return the space to the earlier release, which would never free it.
            try {
                installer.discardBlocksAfter(0);
            } catch (StorageFailure suppressed) {
                failure.addSuppressed(suppressed);
            }
            throw failure;
        }
        // Deleting a table closes its handle even if the transaction fails, so this transaction must not be repeated.
        env.ensureMapCapacity(2, Runnable::run);
        env.write(txn -> {
            tables.putCheckpoints(txn, versions);
            tables.putFormat(txn);
            old.deleteTables(txn);
        });
    }

    /** Fills the log and the key index. */
    private StoredCheckpoints copyCheckpoints(List<CheckpointId> checkpoints, TreeSources sources) {
        StoredCheckpoints versions = importCheckpoints(checkpoints, sources);
        env.writeInTransactions(
                transactionLimit,
                parts -> {
                    try (IndexChangeSorter keys = new IndexChangeSorter(env.file(StateInstaller.SORT_FILE))) {
                        installer.diffKeys(null, versions.current().root(), keys);
                        tables.keyIndex().clear(parts.txn());
                        installer.writeIndexChanges(parts, keys);
                    }
                },
                Runnable::run);
        return versions;
    }

    private StoredCheckpoints importCheckpoints(List<CheckpointId> checkpoints, TreeSources sources) {
        List<StoredCheckpoint> versions = new ArrayList<>();
        for (int i = 0; i < checkpoints.size(); i++) {
            CheckpointId id = checkpoints.get(i);
            try {
                versions.add(
                        importCheckpoint(sources, id, versions.isEmpty() ? null : versions.get(versions.size() - 1)));
            } catch (TreeImport.SourceIncomplete e) {
                if (i == checkpoints.size() - 1) {
                    throw env.corruptionFailure("checkpoint " + id.seq(), String.valueOf(e.getMessage()));
                }
                LOG.warn("{}: discarding the earlier checkpoint {}: {}", env.dataFile(), id.seq(), e.getMessage());
            }
        }
        return new StoredCheckpoints(versions);
    }

    private StoredCheckpoint importCheckpoint(
            TreeSources sources, CheckpointId id, @Nullable StoredCheckpoint previous) {
        NodeRef local = previous == null ? null : previous.root();
        NodeRef root = installer.importTree(local, id.root(), txn -> sources.of(id, txn));
        try (Txn<ByteBuffer> txn = env.read()) {
            long added = new TreeDifference(tables.tree(txn), IGNORE_KEY_CHANGES, () -> {}).compare(local, root);
            return new StoredCheckpoint(id.seq(), root, added + (previous == null ? 0 : previous.liveBytes()));
        }
    }
}
