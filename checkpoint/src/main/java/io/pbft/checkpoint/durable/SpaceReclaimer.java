package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.FullDisk;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.PartSize;
import io.pbft.checkpoint.nodelog.BlockSweep;
import io.pbft.checkpoint.nodelog.CleaningPolicy;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.nodelog.TreeMove;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reclaims space in the node log. It deletes unused blocks first, because that needs neither copying nor free space.
 * The work follows that of a checkpoint or install, unless the disk is nearly full. Confined to the writer thread.
 */
final class SpaceReclaimer {
    private static final Logger LOG = LoggerFactory.getLogger(SpaceReclaimer.class);

    /** The free space that is left to the journal, which is two of its segments. */
    private static final long JOURNAL_BYTES = 32L << 20;

    /** Moving records needs free space itself, so this fraction of the file is kept available. */
    private static final int HEADROOM_DIVISOR = 16;

    /** A move also rewrites the ancestors of its records, so it uses only this fraction of the free space. */
    private static final int MOVES_IN_HEADROOM = 4;

    /** Scattered overwrites leave no block unused, so a sweep gets only this fraction of their work. */
    private static final int SWEEP_DIVISOR = 4;

    /** On a nearly full disk, a sweep reads up to this multiple of the space that is needed. */
    private static final int SWEEP_FACTOR = 16;

    /** Rewriting the log is not worthwhile for less garbage than this fraction of the file. */
    private static final int GARBAGE_DIVISOR = 64;

    /** The size limit of one move, which also bounds the memory of its {@link TreeMove}. */
    private static final long MOVE_BYTES_MAX = 16L << 20;

    /** The size of a block, which is the least that a move frees. */
    private static final long MOVE_BYTES_MIN = 64L << 10;

    private static final PartSize ONE_TRANSACTION = new PartSize(Long.MAX_VALUE, () -> {});

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final SpaceReserve reserve;
    private final Consumer<Runnable> growMap;
    private final Runnable refreshReader;
    private @Nullable BlockSweep sweep;

    /** The garbage that the last rewrite of the whole log could not reclaim. */
    private long garbageLeft;

    private volatile long stableSeq;

    /**
     * @param growMap enlarges the map while no read transaction is open
     * @param refreshReader moves the long-lived read transaction to the last commit
     */
    SpaceReclaimer(LmdbEnvironment env, StateTables tables, Consumer<Runnable> growMap, Runnable refreshReader) {
        this.env = env;
        this.tables = tables;
        this.reserve = new SpaceReserve(env.directory());
        this.growMap = growMap;
        this.refreshReader = refreshReader;
    }

    /** Records the last stable checkpoint. Any thread may call this, so that it also affects a write in progress. */
    void setStableSeq(long seq) {
        stableSeq = seq;
    }

    /** Must precede every repair and install; see {@link BlockSweep}. */
    void discardSweep() {
        sweep = null;
    }

    /**
     * Discards the checkpoints before {@code firstKept}, and continues the sweep if the log is too large. The sweep
     * reads a fraction of {@code workBytes}, plus the size of the data that only the discarded checkpoints contained.
     */
    void discard(Txn<ByteBuffer> txn, long firstKept, long workBytes) {
        StoredCheckpoints before = tables.versions(txn);
        StoredCheckpoints retained = before.retainFrom(firstKept);
        tables.putVersions(txn, retained);
        if (CleaningPolicy.isDue(tables.log().bytes(txn), retained.liveBytes())) {
            sweep(txn, retained, workBytes / SWEEP_DIVISOR + before.liveBytes() - retained.liveBytes());
        }
    }

    /** A sweep that started earlier has marked blocks that are unused by now, so a new one follows it. */
    private void sweep(Txn<ByteBuffer> txn, StoredCheckpoints retained, long bytes) {
        List<NodeRef> roots =
                retained.all().stream().map(StoredCheckpoint::root).toList();
        try (Txn<ByteBuffer> old = env.read()) {
            StoredTree tree = tables.tree(old);
            BlockSweep current = sweep;
            long left = current == null ? bytes : current.advance(tree, roots, tables.log(), txn, bytes);
            if (current == null || (current.isDone() && left > 0)) {
                current = new BlockSweep(retained.lastAddress());
                current.advance(tree, roots, tables.log(), txn, left);
            }
            sweep = current.isDone() ? null : current;
        }
    }

    /** Commits a transaction and makes the pages that it freed reusable, which takes LMDB a second transaction. */
    void commitAndFreePages(Consumer<Txn<ByteBuffer>> work) {
        env.write(work, growMap);
        releaseFreedPages();
    }

    private void releaseFreedPages() {
        env.write(tables::touch, growMap);
        refreshReader.run();
    }

    /**
     * Reclaims space after an install, because a replica that lags may write no checkpoint for a long time.
     *
     * @param workBytes the bytes that the install appended or deleted
     */
    void afterInstall(long workBytes) {
        commitAndFreePages(txn -> discard(txn, 0, workBytes));
        long left = env.read(txn -> CleaningPolicy.bytesToFree(
                tables.log().bytes(txn), tables.versions(txn).liveBytes(), workBytes, 0));
        while (left > 0
                && spareBytes() > 2 * Math.min(left, MOVE_BYTES_MAX)
                && moveOldestBlocks(Math.min(left, MOVE_BYTES_MAX))) {
            left -= MOVE_BYTES_MAX;
        }
        growReserve(workBytes);
    }

    void growReserve(long workBytes) {
        reserve.grow(env.fileBytes(), workBytes);
    }

    /** Returns the space that the state can use, inside its file and outside, without endangering the journal. */
    long spareBytes() {
        return reusableBytes() + Math.max(0, reserve.freeBytes() - JOURNAL_BYTES);
    }

    private long reusableBytes() {
        return env.fileBytes() - env.read(tables::bytes);
    }

    private long headroomBytes() {
        return Math.min(env.fileBytes() / HEADROOM_DIVISOR, MOVES_IN_HEADROOM * MOVE_BYTES_MAX);
    }

    private long garbageBytes() {
        return env.read(txn -> tables.log().bytes(txn) - tables.versions(txn).liveBytes());
    }

    /** Reclaims space ahead of a write of about {@code bytes}, if the disk is nearly full. */
    private void reclaimIfNearlyFull(long firstKept, long bytes) {
        long headroom = headroomBytes();
        if (spareBytes() >= bytes + headroom) {
            return;
        }
        useReserveIfShrinking(0);
        commitAndFreePages(txn -> discard(txn, firstKept, bytes));
        garbageLeft = Math.min(garbageLeft, garbageBytes());
        if (spareBytes() < bytes + headroom && garbageBytes() - garbageLeft > env.fileBytes() / GARBAGE_DIVISOR) {
            reclaimSpace(bytes + 2 * headroom, SWEEP_FACTOR * (bytes + headroom));
        }
    }

    /** Releases the reserve if the disk is nearly full and the state shrinks with a checkpoint of this growth. */
    void useReserveIfShrinking(long liveBytesAdded) {
        if (env.read(tables::versions).shrinks(liveBytesAdded)) {
            reserve.releaseIfDiskIsFull();
        }
    }

    /**
     * Runs {@code write}. If the disk is full, reclaims space and repeats it once, and again whenever more checkpoints
     * can be discarded. It cannot be repeated after it has committed a part of the key index.
     *
     * @param bytes an estimate of the space that it needs
     * @param isUrgent whether a failed attempt justifies releasing the reserve and discarding all checkpoints before
     *     the stable one
     */
    <T> T withSpace(long firstRetained, long bytes, BooleanSupplier isUrgent, Supplier<T> write) {
        for (boolean isFirst = true; ; isFirst = false) {
            try {
                if (isFirst) {
                    reclaimIfNearlyFull(firstRetained, bytes);
                }
                return write.get();
            } catch (StorageFailure failure) {
                if (!FullDisk.isCauseOf(failure)
                        || env.read(tables::switchTarget).isPresent()) {
                    throw failure;
                }
                StoredCheckpoints stored = env.read(tables::versions);
                StoredCheckpoints retained = stored.retainFrom(firstRetained);
                if (isUrgent.getAsBoolean()) {
                    reserve.release();
                    retained = retained.retainFrom(
                            Math.min(stableSeq, stored.current().seq()));
                }
                if (!isFirst && retained.equals(stored)) {
                    throw failure;
                }
                LOG.warn("{}: the disk is full. Reclaiming space", env.dataFile());
                recoverFromFullDisk(retained, bytes);
            }
        }
    }

    private void recoverFromFullDisk(StoredCheckpoints retained, long bytes) {
        discardSweep();
        commitAndFreePages(txn -> {
            tables.putVersions(txn, retained);
            tables.log().dropAfter(txn, retained.lastAddress());
        });
        // The spare pages did not suffice, for example because a block needs consecutive ones.
        reclaimSpace(spareBytes() + bytes + headroomBytes(), Long.MAX_VALUE);
    }

    /** Sweeps, and then moves the oldest records until {@code wanted} bytes are spare or the whole log has moved. */
    private void reclaimSpace(long wanted, long sweepBytes) {
        commitAndFreePages(txn -> sweep(txn, tables.versions(txn), sweepBytes));
        long end = env.read(tables.log()::nextBlock);
        while (spareBytes() < wanted) {
            long bytes = Math.min(MOVE_BYTES_MAX, (reusableBytes() + reserve.freeBytes()) / MOVES_IN_HEADROOM);
            if (garbageBytes() < env.fileBytes() / GARBAGE_DIVISOR
                    || env.read(tables::versions).oldestBlock() >= end
                    || !moveOldestBlocks(bytes)) {
                garbageLeft = garbageBytes();
                return;
            }
        }
    }

    /**
     * Frees up to about {@code bytes} of the oldest blocks. Returns false if it freed none, as after corruption. A move
     * can fail despite spare pages, because they may not be consecutive. A smaller move or the checkpoint may still fit.
     */
    private boolean moveOldestBlocks(long bytes) {
        for (long step = bytes; ; step /= 2) {
            try {
                return moveInOneTransaction(step);
            } catch (StorageFailure failure) {
                if (!FullDisk.isCauseOf(failure)) {
                    throw failure;
                }
                if (step <= MOVE_BYTES_MIN) {
                    return false;
                }
            }
        }
    }

    private boolean moveInOneTransaction(long bytes) {
        StoredCheckpoints before = env.read(tables::versions);
        env.writeInParts(
                ONE_TRANSACTION,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        LogWriter log = new LogWriter(tables.log(), parts);
                        long end = tables.log().blockAfter(old, before.oldestBlock(), bytes);
                        StoredCheckpoints moved = before.withRoots(new TreeMove(tables.tree(old), log, end)::move);
                        log.flush();
                        tables.putVersions(parts.txn(), moved);
                    }
                },
                growMap);
        releaseFreedPages();
        return env.read(tables::versions).oldestBlock() > before.oldestBlock();
    }
}
