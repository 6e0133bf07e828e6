package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.SplitTransaction;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.nodelog.CleaningPolicy;
import io.pbft.checkpoint.nodelog.CorruptRecord;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.TreeUpdate;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Writes checkpoints. It appends the changed nodes to the log, and then commits the key index and the new root in one
 * transaction. A crash before that commit leaves only unreferenced blocks. If many keys were added or removed, the index
 * changes in several transactions, which the next start completes after a crash; see {@link StateInstaller}. Confined to
 * the writer thread.
 */
final class CheckpointWriter {
    /** LMDB buffers a transaction in native memory, so a large checkpoint commits its blocks in parts. */
    private static final PartSize PART_SIZE = new PartSize(8 << 20, () -> {});

    /** An estimate of the log bytes that a change needs besides its key and value. */
    private static final int NODE_BYTES_PER_CHANGE = 700;

    /** A checkpoint that cleans appends up to this multiple of its changes. */
    private static final int CLEANING_FACTOR = 4;

    private record IndexChange(Bytes key, @Nullable Bytes record) {}

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final StateInstaller installs;
    private final SpaceReclaimer reclaimer;
    private final long indexPartBytes;
    private final Consumer<Runnable> growMap;

    /** See {@link TreeUpdate#changedNodeBytes}. It is known only afterwards, so it paces the next checkpoint. */
    private long lastNodeBytes;

    /**
     * @param indexPartBytes the limit for the index pages changed in each transaction
     * @param growMap enlarges the map while no read transaction is open
     */
    CheckpointWriter(
            LmdbEnvironment env,
            StateTables tables,
            StateInstaller installs,
            SpaceReclaimer reclaimer,
            long indexPartBytes,
            Consumer<Runnable> growMap) {
        this.env = env;
        this.tables = tables;
        this.installs = installs;
        this.reclaimer = reclaimer;
        this.indexPartBytes = indexPartBytes;
        this.growMap = growMap;
    }

    /**
     * Writes a checkpoint and returns its root.
     *
     * @param changes changes with distinct keys, which this method sorts
     * @param firstKept the checkpoints before this sequence number are discarded
     * @param onCorrupt receives corrupt records that the checkpoint did not need
     */
    Digest write(long seq, List<Change> changes, long firstKept, Consumer<CorruptRecord> onCorrupt) {
        Change.sort(changes);
        return new PendingWrite(seq, changes, firstKept, onCorrupt).run();
    }

    /** The writing of one checkpoint. */
    private final class PendingWrite {
        private final long seq;
        private final List<Change> changes;
        private final long firstRetained;
        private final Consumer<CorruptRecord> onCorrupt;
        private final long changedBytes;
        private int attempts;

        // The results of the last attempt to append.
        private final List<IndexChange> indexChanges = new ArrayList<>();
        private long liveBytesAdded;
        private @Nullable StoredCheckpoints nextVersions;

        PendingWrite(long seq, List<Change> changes, long firstRetained, Consumer<CorruptRecord> onCorrupt) {
            this.seq = seq;
            this.changes = changes;
            this.firstRetained = firstRetained;
            this.onCorrupt = onCorrupt;
            this.changedBytes = changes.stream()
                    .mapToLong(change -> NODE_BYTES_PER_CHANGE + change.bytes())
                    .sum();
        }

        Digest run() {
            long indexBytes =
                    Math.min(env.read(tables::indexBytes), (long) changes.size() * SplitTransaction.PAGE_BYTES);
            Digest root = reclaimer.withSpace(
                    firstRetained,
                    changedBytes + indexBytes,
                    () -> env.read(tables::versions).shrinks(liveBytesAdded),
                    () -> attempt(indexBytes));
            reclaimer.growReserve(changedBytes);
            return root;
        }

        private Digest attempt(long indexBytes) {
            attempts++;
            append(attempts == 1 && reclaimer.spareBytes() > CLEANING_FACTOR * changedBytes + indexBytes);
            StoredCheckpoints versions = Objects.requireNonNull(nextVersions);
            if (!keysFitOneTransaction()) {
                // After its first commit, a failed switch cannot be repeated while the replica runs.
                reclaimer.useReserveIfShrinking(liveBytesAdded);
                installs.switchWhileReading(parts -> {
                    tables.putSwitchTarget(parts.txn(), versions);
                    for (IndexChange key : indexChanges) {
                        write(parts.txn(), key);
                        parts.recordWrite(KeyIndex.pagesChanged(key.key()), 0);
                    }
                    tables.putVersions(parts.txn(), versions);
                    tables.deleteSwitchTarget(parts.txn());
                });
            }
            return versions.current().root().digest();
        }

        private boolean keysFitOneTransaction() {
            long pages = indexChanges.stream()
                    .mapToLong(key -> KeyIndex.pagesChanged(key.key()))
                    .sum();
            return pages * SplitTransaction.PAGE_BYTES <= indexPartBytes;
        }

        private void write(Txn<ByteBuffer> txn, IndexChange key) {
            tables.keys().write(txn, key.key(), key.record(), false);
        }

        /** Appends the new tree, and completes the checkpoint in the same transaction if its keys fit. */
        private void append(boolean cleans) {
            // Without separate transactions, the file would have to be larger by the size of two checkpoints.
            boolean freesFirst = changedBytes >= PART_SIZE.bytes();
            if (freesFirst) {
                reclaimer.commitAndFreePages(txn -> reclaimer.discard(txn, firstRetained, changedBytes));
            }
            env.writeInParts(
                    PART_SIZE,
                    parts -> {
                        if (!freesFirst) {
                            reclaimer.discard(parts.txn(), firstRetained, changedBytes);
                        }
                        StoredCheckpoints versions = update(parts, cleans);
                        nextVersions = versions;
                        if (keysFitOneTransaction()) {
                            indexChanges.forEach(key -> write(parts.txn(), key));
                            tables.putVersions(parts.txn(), versions);
                        }
                    },
                    growMap);
        }

        private StoredCheckpoints update(SplitTransaction parts, boolean cleans) {
            StoredCheckpoints retained = tables.versions(parts.txn());
            StoredCheckpoint before = retained.current();
            CleaningPolicy cleaning = cleans
                    ? tables.log()
                            .planCleaning(parts.txn(), before.root(), retained.liveBytes(), changedBytes, lastNodeBytes)
                    : CleaningPolicy.NONE;
            indexChanges.clear();
            try (Txn<ByteBuffer> old = env.read()) {
                LogWriter log = new LogWriter(tables.log(), parts);
                TreeUpdate update = new TreeUpdate(
                        tables.tree(old),
                        log,
                        cleaning,
                        KeyIndex.changes((key, record) -> indexChanges.add(new IndexChange(key, record))),
                        onCorrupt);
                NodeRef root;
                try {
                    root = update.apply(before.root(), changes);
                } finally {
                    liveBytesAdded = update.liveBytesAdded();
                }
                log.flush();
                lastNodeBytes = update.changedNodeBytes();
                indexChanges.sort(Comparator.comparing(IndexChange::key));
                return retained.withCurrent(new StoredCheckpoint(seq, root, before.liveBytes() + liveBytesAdded));
            } catch (CorruptRecord corrupt) {
                throw env.corruption(corrupt.getMessage());
            }
        }
    }
}
