package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LmdbEnvironment.TransactionLimit;
import io.pbft.checkpoint.nodelog.CleaningPolicy;
import io.pbft.checkpoint.nodelog.LogWriter;
import io.pbft.checkpoint.nodelog.NodeRef;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.checkpoint.nodelog.TreeRelocation;
import io.pbft.checkpoint.nodelog.UnusedBlockSweep;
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
    private static final long JOURNAL_HEADROOM_BYTES = 32L << 20;

    /**
     * The free space that must remain if the reserve grows while the state shrinks. Such a state releases a reserve
     * that exceeds the free space, so with less, each checkpoint could write and delete the whole file.
     */
    private static final long SHRINKING_HEADROOM_BYTES = 2 * DiskSpaceReserve.RESTART_BYTES;

    /** Moving records needs free space itself, so this fraction of the file is kept available. */
    private static final int HEADROOM_DIVISOR = 16;

    /** A move also rewrites the ancestors of its records, so it uses only this fraction of the free space. */
    private static final int MOVES_IN_HEADROOM = 4;

    /** Scattered overwrites leave no block unused, so a sweep gets only this fraction of their work. */
    private static final int SWEEP_WORK_DIVISOR = 4;

    /** On a nearly full disk, a sweep reads up to this multiple of the space that is needed. */
    private static final int FULL_DISK_SWEEP_FACTOR = 16;

    /** Rewriting the log is not worthwhile for less garbage than this fraction of the file. */
    private static final int MIN_GARBAGE_DIVISOR = 64;

    /** The size limit of one move, which also bounds the memory of its {@link TreeRelocation}. */
    private static final long MOVE_BYTES_MAX = 16L << 20;

    /** The size of a block, which is the least that a move frees. */
    private static final long MOVE_BYTES_MIN = 64L << 10;

    private static final TransactionLimit ONE_TRANSACTION = new TransactionLimit(Long.MAX_VALUE, () -> {});

    private final LmdbEnvironment env;
    private final StateTables tables;
    private final DiskSpaceReserve reserve;
    private final Consumer<Runnable> growMap;
    private final Runnable refreshReader;
    private @Nullable UnusedBlockSweep sweep;

    /** The garbage that the last rewrite of the whole log could not reclaim. */
    private long unreclaimedBytes;

    private volatile long stableSeq;

    /**
     * @param growMap enlarges the map while no read transaction is open
     * @param refreshReader moves the long-lived read transaction to the last commit
     */
    SpaceReclaimer(
            LmdbEnvironment env,
            StateTables tables,
            DiskSpaceReserve reserve,
            Consumer<Runnable> growMap,
            Runnable refreshReader) {
        this.env = env;
        this.tables = tables;
        this.reserve = reserve;
        this.growMap = growMap;
        this.refreshReader = refreshReader;
    }

    /** Records the last stable checkpoint. Any thread may call this, so that it also affects a write in progress. */
    void setStableSeq(long seq) {
        stableSeq = seq;
    }

    /** Must precede every refetch and install; see {@link UnusedBlockSweep}. */
    void cancelSweep() {
        sweep = null;
    }

    /**
     * Discards the checkpoints before {@code firstKept}, and continues the sweep if the log is too large. The sweep
     * reads a fraction of {@code workBytes}, plus the size of the data that only the discarded checkpoints contained.
     */
    void discardOldCheckpoints(Txn<ByteBuffer> txn, long firstKept, long workBytes) {
        StoredCheckpoints before = tables.checkpoints(txn);
        StoredCheckpoints retained = before.retainFrom(firstKept);
        tables.putCheckpoints(txn, retained);
        if (CleaningPolicy.isCleaningDue(tables.nodeLog().sizeBytes(txn), retained.maxLiveBytes())) {
            sweep(txn, retained, workBytes / SWEEP_WORK_DIVISOR + before.maxLiveBytes() - retained.maxLiveBytes());
        }
    }

    /** A sweep that started earlier has marked blocks that are unused by now, so a new one follows it. */
    private void sweep(Txn<ByteBuffer> txn, StoredCheckpoints retained, long bytes) {
        List<NodeRef> roots =
                retained.all().stream().map(StoredCheckpoint::root).toList();
        try (Txn<ByteBuffer> old = env.read()) {
            StoredTree tree = tables.tree(old);
            UnusedBlockSweep current = sweep;
            long left = current == null ? bytes : current.advance(tree, roots, tables.nodeLog(), txn, bytes);
            if (current == null || (current.isDone() && left > 0)) {
                current = new UnusedBlockSweep(retained.lastAddress());
                current.advance(tree, roots, tables.nodeLog(), txn, left);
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
        env.write(tables::writeNoOp, growMap);
        refreshReader.run();
    }

    /**
     * Reclaims space after an install, because a replica that lags may write no checkpoint for a long time.
     *
     * @param workBytes the bytes that the install appended or deleted
     */
    void reclaimAfterInstall(long workBytes) {
        commitAndFreePages(txn -> discardOldCheckpoints(txn, 0, workBytes));
        long left = env.read(txn -> CleaningPolicy.bytesToFree(
                tables.nodeLog().sizeBytes(txn), tables.checkpoints(txn).maxLiveBytes(), workBytes, 0));
        while (left > 0
                && availableBytes() > 2 * Math.min(left, MOVE_BYTES_MAX)
                && moveOldestBlocks(Math.min(left, MOVE_BYTES_MAX))) {
            left -= MOVE_BYTES_MAX;
        }
        growReserve(workBytes);
    }

    void growReserve(long workBytes) {
        reserve.grow(env.fileBytes(), workBytes);
    }

    /** Returns the space that the state can use, inside its file and outside, without endangering the journal. */
    long availableBytes() {
        return reusableBytes() + Math.max(0, reserve.diskFreeBytes() - JOURNAL_HEADROOM_BYTES);
    }

    private long reusableBytes() {
        return env.fileBytes() - env.read(tables::usedBytes);
    }

    private long headroomBytes() {
        return Math.min(env.fileBytes() / HEADROOM_DIVISOR, MOVES_IN_HEADROOM * MOVE_BYTES_MAX);
    }

    private long garbageBytes() {
        return env.read(
                txn -> tables.nodeLog().sizeBytes(txn) - tables.checkpoints(txn).maxLiveBytes());
    }

    /** Reclaims space ahead of a write of about {@code bytes}, if the disk is nearly full. */
    private void reclaimIfNearlyFull(long firstKept, long bytes) {
        long headroom = headroomBytes();
        if (availableBytes() >= bytes + headroom) {
            return;
        }
        releaseReserveIfShrinking(0);
        commitAndFreePages(txn -> discardOldCheckpoints(txn, firstKept, bytes));
        unreclaimedBytes = Math.min(unreclaimedBytes, garbageBytes());
        if (availableBytes() < bytes + headroom
                && garbageBytes() - unreclaimedBytes > env.fileBytes() / MIN_GARBAGE_DIVISOR) {
            reclaimSpace(() -> availableBytes() >= bytes + 2 * headroom, FULL_DISK_SWEEP_FACTOR * (bytes + headroom));
        }
    }

    /** Releases the reserve if the disk is nearly full and the state shrinks with a checkpoint of this growth. */
    void releaseReserveIfShrinking(long liveBytesAdded) {
        if (env.read(tables::checkpoints).isShrinking(liveBytesAdded)) {
            reserve.releaseIfDiskIsFull();
        }
    }

    /**
     * Runs {@code write}. If the disk is full, reclaims space and repeats it once, and again whenever the reserve
     * or more checkpoints could be discarded. It cannot be repeated after it has committed a part of the key index.
     *
     * @param bytes an estimate of the space that it needs
     * @param isUrgent whether a failed attempt justifies releasing the reserve and discarding all checkpoints before
     *     the stable one
     */
    <T> T withSpace(long firstRetained, long bytes, BooleanSupplier isUrgent, Supplier<T> write) {
        boolean isShrinking = env.read(tables::checkpoints).isShrinking(0);
        reserve.growForRestart(env.fileBytes(), isShrinking ? SHRINKING_HEADROOM_BYTES : JOURNAL_HEADROOM_BYTES);
        for (boolean isFirst = true; ; isFirst = false) {
            try {
                if (isFirst) {
                    reclaimIfNearlyFull(firstRetained, bytes);
                }
                return write.get();
            } catch (StorageFailure failure) {
                if (!failure.isDiskFull() || env.read(tables::switchTarget).isPresent()) {
                    throw failure;
                }
                StoredCheckpoints stored = env.read(tables::checkpoints);
                StoredCheckpoints retained = stored.retainFrom(firstRetained);
                long reserved = reserve.reservedBytes();
                if (isUrgent.getAsBoolean()) {
                    reserve.release();
                    retained = retained.retainFrom(
                            Math.min(stableSeq, stored.current().seq()));
                }
                if (!isFirst && retained.equals(stored) && reserve.reservedBytes() >= reserved) {
                    throw failure;
                }
                LOG.warn("{}: the disk is full. Reclaiming space", env.dataFile());
                recoverFromFullDisk(retained, bytes);
            }
        }
    }

    private void recoverFromFullDisk(StoredCheckpoints retained, long bytes) {
        cancelSweep();
        commitAndFreePages(txn -> {
            tables.putCheckpoints(txn, retained);
            tables.nodeLog().deleteBlocksAfter(txn, retained.lastAddress());
        });
        // The spare pages did not suffice, for example because a block needs consecutive ones. The disk's free space
        // does not measure progress, because other programs change it, and a quota or file size limit may deny its use.
        long usedBytesMax = env.read(tables::usedBytes) - bytes - headroomBytes();
        reclaimSpace(() -> env.read(tables::usedBytes) <= usedBytesMax, Long.MAX_VALUE);
    }

    /** Sweeps, and then moves the oldest records until {@code isEnough} is true or the whole log has moved. */
    private void reclaimSpace(BooleanSupplier isEnough, long sweepBytes) {
        commitAndFreePages(txn -> sweep(txn, tables.checkpoints(txn), sweepBytes));
        long end = env.read(tables.nodeLog()::nextBlock);
        while (!isEnough.getAsBoolean()) {
            long bytes = Math.min(MOVE_BYTES_MAX, (reusableBytes() + reserve.diskFreeBytes()) / MOVES_IN_HEADROOM);
            if (garbageBytes() < env.fileBytes() / MIN_GARBAGE_DIVISOR
                    || env.read(tables::checkpoints).oldestBlock() >= end
                    || !moveOldestBlocks(bytes)) {
                unreclaimedBytes = garbageBytes();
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
                if (!failure.isDiskFull()) {
                    throw failure;
                }
                if (step <= MOVE_BYTES_MIN) {
                    return false;
                }
            }
        }
    }

    private boolean moveInOneTransaction(long bytes) {
        StoredCheckpoints before = env.read(tables::checkpoints);
        env.writeInTransactions(
                ONE_TRANSACTION,
                parts -> {
                    try (Txn<ByteBuffer> old = env.read()) {
                        LogWriter log = new LogWriter(tables.nodeLog(), parts);
                        long end = tables.nodeLog().blockAfterBytes(old, before.oldestBlock(), bytes);
                        StoredCheckpoints moved =
                                before.withMovedRoots(new TreeRelocation(tables.tree(old), log, end)::move);
                        log.flush();
                        tables.putCheckpoints(parts.txn(), moved);
                    }
                },
                growMap);
        releaseFreedPages();
        return env.read(tables::checkpoints).oldestBlock() > before.oldestBlock();
    }
}
