package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.format1.Format1State;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.nodelog.KeyChanges;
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
final class StateSetup {
    private static final Logger LOG = LoggerFactory.getLogger(StateSetup.class);
    private static final KeyChanges IGNORE_KEY_CHANGES = KeyIndex.changes((key, record) -> {});

    /** Provides the content of the checkpoints to copy. */
    interface TreeSources {
        /** @param txn a read transaction of the file that receives the copy */
        TreeSource of(CheckpointId id, Txn<ByteBuffer> txn);
    }

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final PartSize partSize;
    private final StateInstaller installer;

    private StateSetup(StateTables.Databases databases, PartSize partSize) {
        this.env = databases.env();
        this.tables = new StateTables(databases);
        this.partSize = partSize;
        this.installer = new StateInstaller(env, tables, partSize, Runnable::run, () -> {});
    }

    /** @param check the check that the file passed before LMDB opened it */
    static StateTables.Databases prepare(LmdbEnvironment env, StateCheck check, PartSize part) {
        Optional<Integer> format = StateTables.format(env);
        StateTables.Databases databases = StateTables.Databases.open(env);
        StateSetup setup = new StateSetup(databases, part);
        if (format.isEmpty()) {
            setup.create();
        } else if (format.get() == Format1State.FORMAT) {
            setup.convert();
        } else {
            check.verifyTree(databases);
            if (check.hasHashedKeys()) {
                LOG.info("{}: converting the index of long keys", env.dataFile());
                env.writeInParts(part, setup.tables.keys()::convertHashedKeys, Runnable::run);
            }
            StateCompaction.deleteUnfinished(env.directory());
            setup.installer.finishInterrupted();
        }
        return databases;
    }

    /** Fills a new file with checkpoints from a different one. The last checkpoint becomes current. */
    static void fill(LmdbEnvironment env, PartSize part, List<CheckpointId> checkpoints, TreeSources sources) {
        StateSetup setup = new StateSetup(StateTables.Databases.open(env), part);
        StoredCheckpoints versions = setup.copy(checkpoints, sources);
        env.write(txn -> {
            setup.tables.putVersions(txn, versions);
            setup.tables.putFormat(txn);
        });
    }

    private void create() {
        NodeRef[] root = new NodeRef[1];
        PartSize whole = new PartSize(Long.MAX_VALUE, () -> {});
        env.writeInParts(
                whole,
                parts -> {
                    LogWriter log = new LogWriter(tables.log(), parts);
                    root[0] = log.appendEmptyTree();
                    log.flush();
                    tables.putFormat(parts.txn());
                    tables.putVersions(
                            parts.txn(),
                            StoredCheckpoints.of(new StoredCheckpoint(0, root[0], LogWriter.EMPTY_TREE_BYTES)));
                },
                Runnable::run);
    }

    private void convert() {
        LOG.info(
                "{}: converting the state from format 1, which earlier releases can then no longer open",
                env.dataFile());
        Format1State old = new Format1State(env);
        installer.discardAfter(0);
        StoredCheckpoints versions;
        try {
            versions = copy(env.read(old::checkpoints), (id, txn) -> old.source(txn));
        } catch (StorageFailure failure) {
            // Return the space to the earlier release, which would never free it.
            try {
                installer.discardAfter(0);
            } catch (StorageFailure too) {
                failure.addSuppressed(too);
            }
            throw failure;
        }
        // Deleting a table closes its handle even if the transaction fails, so this one must not be repeated.
        env.reserveMap(2, Runnable::run);
        env.write(txn -> {
            tables.putVersions(txn, versions);
            tables.putFormat(txn);
            old.delete(txn);
        });
    }

    /** Fills the log and the key index. */
    private StoredCheckpoints copy(List<CheckpointId> checkpoints, TreeSources sources) {
        StoredCheckpoints versions = importAll(checkpoints, sources);
        env.writeInParts(
                partSize,
                parts -> {
                    try (SortedChanges keys = new SortedChanges(env.file(StateInstaller.SORT_FILE))) {
                        installer.diffKeys(null, versions.current().root(), keys);
                        tables.keys().clear(parts.txn());
                        installer.writeKeys(parts, keys);
                    }
                },
                Runnable::run);
        return versions;
    }

    private StoredCheckpoints importAll(List<CheckpointId> checkpoints, TreeSources sources) {
        List<StoredCheckpoint> versions = new ArrayList<>();
        for (int i = 0; i < checkpoints.size(); i++) {
            CheckpointId id = checkpoints.get(i);
            try {
                versions.add(importOne(sources, id, versions.isEmpty() ? null : versions.get(versions.size() - 1)));
            } catch (TreeImport.SourceIncomplete e) {
                if (i == checkpoints.size() - 1) {
                    throw env.corruption("checkpoint " + id.seq(), String.valueOf(e.getMessage()));
                }
                LOG.warn("{}: discarding the earlier checkpoint {}: {}", env.dataFile(), id.seq(), e.getMessage());
            }
        }
        return new StoredCheckpoints(versions);
    }

    private StoredCheckpoint importOne(TreeSources sources, CheckpointId id, @Nullable StoredCheckpoint previous) {
        NodeRef local = previous == null ? null : previous.root();
        NodeRef root = installer.importTree(local, id.root(), txn -> sources.of(id, txn));
        try (Txn<ByteBuffer> txn = env.read()) {
            long added = new TreeDifference(tables.tree(txn), IGNORE_KEY_CHANGES, () -> {}).compare(local, root);
            return new StoredCheckpoint(id.seq(), root, added + (previous == null ? 0 : previous.liveBytes()));
        }
    }
}
