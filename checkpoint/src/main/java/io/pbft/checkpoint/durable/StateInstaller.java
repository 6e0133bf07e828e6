package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.TreeDifference;
import io.pbft.checkpoint.nodelog.TreeImport;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeSource;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces the current state with a fetched one or a retained earlier checkpoint, in transactions of bounded size.
 *
 * <pre>
 * import    append the staged nodes to the log         no effect yet; a rollback skips this step
 * compare   find the keys that only one tree has       nothing is written
 * switch    update the key index in key order, and record the new versions in the last transaction
 * </pre>
 *
 * <p>The first transaction of the switch records its target. After a crash, the next start repeats the last two steps.
 * They are idempotent, because both trees stay intact until the end. Confined to the writer thread.
 */
final class StateInstaller {
    private static final Logger LOG = LoggerFactory.getLogger(StateInstaller.class);

    /** The address space reserved for a switch, as a multiple of the space in use when it starts. */
    private static final int SWITCH_MAP_FACTOR = 4;

    /** The space that an appended record of the key index needs besides its key. Such records share their pages. */
    private static final int APPENDED_RECORD_BYTES = 16;

    /** The temporary file for sorting the changes of the key index. */
    static final String SORT_FILE = "transfer.sort";

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final TransactionLimit transactionLimit;
    private final Consumer<Runnable> growMap;
    private final Runnable pauseHook;
    private final InstallProgressEstimate progress = new InstallProgressEstimate();

    /** The number of nodes in the last import, which predicts the work of the comparison. */
    private long nodesImported;

    private long bytesImported;

    /**
     * Creates the installer.
     *
     * @param growMap enlarges the map while no read transaction is open
     * @param pauseHook called between small units of work
     */
    StateInstaller(
            LmdbEnvironment env,
            StateTables tables,
            TransactionLimit transactionLimit,
            Consumer<Runnable> growMap,
            Runnable pauseHook) {
        this.env = env;
        this.tables = tables;
        this.transactionLimit = transactionLimit;
        this.growMap = growMap;
        this.pauseHook = pauseHook;
    }

    /**
     * Rolls back to a retained checkpoint. The later checkpoints are also retained, because peers may request a
     * checkpoint that this replica announced. Returns false without changes if a required node is corrupt.
     */
    boolean rollBack(CheckpointId id) {
        StoredCheckpoints before = env.read(tables::checkpoints);
        StoredCheckpoint target = Objects.requireNonNull(before.find(id));
        try {
            switchWhileReading(before.current(), target.root(), 0, added -> before.withCurrent(target));
            return true;
        } catch (CorruptRecord corrupt) {
            LOG.warn("Cannot roll back, fetching checkpoint {} from peers: {}", id.seq(), corrupt.getMessage());
            return false;
        } finally {
            progress.reset();
        }
    }

    /**
     * Installs the staged state and discards all checkpoints except {@code kept}. Returns false without changes if
     * staged content is corrupt.
     */
    boolean installStaged(CheckpointId id, Map<Long, Digest> kept) {
        StoredCheckpoints stored = env.read(tables::checkpoints);
        StoredCheckpoint before = stored.current();
        long staged = env.read(tables::staged);
        try {
            NodeRef root = importTree(before.root(), id.root(), txn -> {
                progress.startStep(0, staged);
                nodesImported = 0;
                return new StagedSource(txn);
            });
            switchWhileReading(
                    before,
                    root,
                    nodesImported,
                    added ->
                            stored.withFetched(new StoredCheckpoint(id.seq(), root, before.liveBytes() + added), kept));
            return true;
        } catch (TreeImport.SourceIncomplete e) {
            LOG.warn("{}: staged {}. Fetching it again. The disk may be failing", env.dataFile(), e.getMessage());
            discardBlocksAfter(env.read(tables::checkpoints).lastAddress());
            return false;
        } catch (CorruptRecord corrupt) {
            throw env.corruptionFailure(corrupt.getMessage());
        } finally {
            progress.reset();
        }
    }

    /** Appends a tree to the log. It shares subtrees with {@code local}, if that is not null. */
    NodeRef importTree(@Nullable NodeRef local, Digest root, Function<Txn<ByteBuffer>, TreeSource> source) {
        NodeRef[] imported = new NodeRef[1];
        long bytesBefore = env.read(tables.nodeLog()::sizeBytes);
        env.writeInTransactions(
                transactionLimit,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        LogWriter log = new LogWriter(tables.nodeLog(), parts);
                        imported[0] = new TreeImport(tables.tree(old), local, source.apply(old), log).copy(root);
                        log.flush();
                    }
                },
                growMap);
        bytesImported = env.read(tables.nodeLog()::sizeBytes) - bytesBefore;
        return imported[0];
    }

    /** Returns the size of the blocks that the last import appended. */
    long bytesImported() {
        return bytesImported;
    }

    /** Deletes the blocks that an unfinished import or checkpoint left, so that the next attempt reuses the space. */
    void discardBlocksAfter(long address) {
        boolean[] dropped = new boolean[1];
        env.write(txn -> dropped[0] = tables.nodeLog().deleteBlocksAfter(txn, address), growMap);
        if (dropped[0]) {
            // An import holds a reader, and LMDB reuses only pages that were freed before that reader's transaction.
            env.write(tables::writeNoOp, growMap);
        }
    }

    private void switchWhileReading(
            StoredCheckpoint from, NodeRef to, long nodes, LongFunction<StoredCheckpoints> versions) {
        switchWhileReading(parts -> switchTo(parts, from, to, nodes, versions));
    }

    /** Runs the transactions of a switch while readers keep their view of the old state. */
    void switchWhileReading(Consumer<LmdbEnvironment.SplitTransaction> work) {
        // Grow the map now. Growing it later would close the view of the old state, which is read until the end.
        env.ensureMapCapacity(SWITCH_MAP_FACTOR, growMap);
        env.writeInTransactions(transactionLimit, work, enlarge -> {
            throw new StorageFailure("the state " + env.dataFile().toAbsolutePath()
                    + " ran out of address space while updating its key index. Restart the replica to resume");
        });
    }

    /** @param versions returns the new versions, given the growth of the live data */
    private void switchTo(
            LmdbEnvironment.SplitTransaction parts,
            StoredCheckpoint from,
            NodeRef to,
            long nodes,
            LongFunction<StoredCheckpoints> versions) {
        try (IndexChangeSorter keys = new IndexChangeSorter(env.file(SORT_FILE))) {
            progress.startStep(1, nodes);
            StoredCheckpoints next = versions.apply(diffKeys(from.root(), to, keys));
            tables.putSwitchTarget(parts.txn(), next);
            writeIndexChanges(parts, keys);
            tables.clearStaging(parts.txn());
            tables.putCheckpoints(parts.txn(), next);
            tables.deleteSwitchTarget(parts.txn());
        }
    }

    /** Collects the changes of the key index, and returns the growth of the live data. */
    long diffKeys(@Nullable NodeRef from, NodeRef to, IndexChangeSorter keys) {
        return env.read(txn -> new TreeDifference(
                        tables.tree(txn), KeyIndex.keyChangeAdapter(keys::add), this::completeWorkUnit)
                .compare(from, to));
    }

    void writeIndexChanges(LmdbEnvironment.SplitTransaction parts, IndexChangeSorter keys) {
        progress.startStep(2, keys.changeCount());
        boolean append = tables.keyIndex().isEmpty(parts.txn());
        keys.forEach((key, record) -> {
            completeWorkUnit();
            tables.keyIndex().write(parts.txn(), key, record, append);
            if (append && !tables.keyIndex().hasNestedGroups()) {
                parts.countWriteAndMaybeCommit(0, APPENDED_RECORD_BYTES + key.size());
            } else {
                parts.countWriteAndMaybeCommit(KeyIndex.estimatePagesChanged(key), 0);
            }
        });
    }

    private void completeWorkUnit() {
        pauseHook.run();
        progress.completeUnit();
    }

    /** Returns the completed fraction of the current install, from 0 to 1. Thread-safe. */
    double fractionDone() {
        return progress.fractionDone();
    }

    /** Completes a switch, or discards an import, that a crash interrupted. No read transaction may be open. */
    void finishInterruptedInstall() {
        Optional<StoredCheckpoints> target = env.read(tables::switchTarget);
        try {
            if (target.isPresent()) {
                StoredCheckpoint from = env.read(tables::checkpoints).current();
                StoredCheckpoint to = target.get().current();
                LOG.info("{}: resuming the interrupted switch to checkpoint {}", env.dataFile(), to.seq());
                env.writeInTransactions(
                        transactionLimit, parts -> switchTo(parts, from, to.root(), 0, added -> target.get()), growMap);
            }
            discardBlocksAfter(env.read(tables::checkpoints).lastAddress());
        } catch (CorruptRecord corrupt) {
            throw env.corruptionFailure(corrupt.getMessage());
        } finally {
            progress.reset();
        }
    }

    /** The staged content, verified again because it may have been corrupted on disk. */
    private final class StagedSource implements TreeSource {
        private final Txn<ByteBuffer> txn;

        StagedSource(Txn<ByteBuffer> txn) {
            this.txn = txn;
        }

        @Override
        public @Nullable Bytes node(Bytes path, Digest digest) {
            completeWorkUnit();
            nodesImported++;
            Bytes content = tables.staged(txn, path);
            return content != null && Digest.of(content).equals(digest) ? content : null;
        }

        @Override
        public @Nullable Bytes value(Bytes path, Bytes key, Digest digest) {
            completeWorkUnit();
            Bytes value = tables.staged(txn, path);
            return value != null && TreeNode.digestOfValue(value).equals(digest) ? value : null;
        }
    }
}
