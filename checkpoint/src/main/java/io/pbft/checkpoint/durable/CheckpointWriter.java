package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.nodelog.Change;
import io.pbft.checkpoint.nodelog.Cleaning;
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
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Writes checkpoints. It appends the changed nodes to the log, and then commits the key index and the new root in one
 * transaction. A crash before that commit leaves only unreferenced blocks. Confined to the writer thread.
 */
final class CheckpointWriter {
    /** LMDB buffers a transaction in native memory, so a large checkpoint commits its blocks in parts. */
    private static final PartSize PART = new PartSize(8 << 20, () -> {});

    /** An estimate of the log bytes that a change needs besides its key and value. */
    private static final int NODE_BYTES_PER_CHANGE = 700;

    private record IndexChange(Bytes lmdbKey, @Nullable Bytes record) {}

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final Consumer<Runnable> grow;
    private final Runnable renewReader;

    /**
     * @param grow enlarges the map while no read transaction is open
     * @param renewReader moves the long-lived read transaction to the last commit
     */
    CheckpointWriter(LmdbEnvironment env, StateTables tables, Consumer<Runnable> grow, Runnable renewReader) {
        this.env = env;
        this.tables = tables;
        this.grow = grow;
        this.renewReader = renewReader;
    }

    /**
     * Writes a checkpoint and returns its root.
     *
     * @param changes changes with distinct keys, which this method sorts
     * @param firstKept the checkpoints before this sequence number are discarded
     * @param onCorrupt receives corrupt records that the checkpoint did not need
     */
    Digest write(long seq, List<Change> changes, long firstKept, Consumer<CorruptRecord> onCorrupt) {
        long changedBytes = changes.stream()
                .mapToLong(change -> NODE_BYTES_PER_CHANGE + change.bytes())
                .sum();
        Change.sort(changes);
        if (changedBytes >= PART.bytes()) {
            freePages(firstKept);
        }
        Digest[] root = new Digest[1];
        env.writeInParts(
                PART,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        Versions before = tables.versions(old);
                        Version next = update(parts, old, before.current(), seq, changes, changedBytes, onCorrupt);
                        tables.putVersions(parts.txn(), before.from(firstKept).then(next));
                        root[0] = next.root().digest();
                    } catch (CorruptRecord corrupt) {
                        throw env.damaged(corrupt.getMessage());
                    }
                },
                grow);
        return root[0];
    }

    /**
     * Makes all pages that earlier checkpoints no longer need available to the next one. LMDB reuses a page only two
     * transactions after it was freed. Without these two commits, the file would have to be larger by the size of two
     * checkpoints, and it never shrinks.
     */
    private void freePages(long firstKept) {
        env.write(txn -> tables.putVersions(txn, tables.versions(txn).from(firstKept)), grow);
        env.write(tables::touch, grow);
        renewReader.run();
    }

    private Version update(
            LmdbEnvironment.Parts parts,
            Txn<ByteBuffer> old,
            Version before,
            long seq,
            List<Change> changes,
            long changedBytes,
            Consumer<CorruptRecord> onCorrupt) {
        Cleaning cleaning = tables.log().cleaning(old, before.root(), before.liveBytes(), changedBytes);
        List<IndexChange> keys = new ArrayList<>();
        LogWriter log = new LogWriter(tables.log(), parts);
        TreeUpdate update = new TreeUpdate(
                tables.tree(old),
                log,
                cleaning,
                KeyIndex.changes((key, record) -> keys.add(new IndexChange(key, record))),
                onCorrupt);
        NodeRef root = update.apply(before.root(), changes);
        log.flush();
        keys.sort(Comparator.comparing(IndexChange::lmdbKey));
        keys.forEach(key -> tables.keys().write(parts.txn(), key.lmdbKey(), key.record(), false));
        return new Version(seq, root, before.liveBytes() + update.liveBytesAdded());
    }
}
