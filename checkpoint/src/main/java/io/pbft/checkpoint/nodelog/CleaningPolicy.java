package io.pbft.checkpoint.nodelog;

/**
 * The policy for reclaiming log space. Once the log is too large for the live data, each checkpoint moves the records
 * that it still needs out of the oldest blocks. Every link states the oldest block of its subtree, so these records are
 * found without reading any other records. The blocks are deleted when no retained checkpoint needs them.
 *
 * <p>The work of one checkpoint is proportional to its own changes, so there is no compaction pause. Addresses are not
 * hashed, so replicas may clean differently.
 *
 * @param mustMoveBeforeBlock the new tree must not use earlier blocks
 * @param mayMoveBeforeBlock records in earlier blocks must move soon, so they are rewritten now if that is cheap
 */
public record CleaningPolicy(long mustMoveBeforeBlock, long mayMoveBeforeBlock) {
    /** Cleaning starts when the log has this size, in percent of the live data. A larger log needs fewer moves. */
    private static final int CLEANING_THRESHOLD_PERCENT = 180;

    /**
     * Beyond this size, the pace follows the complete size of the changed nodes. That bounds the log if changes write far
     * more than their own size, as small changes to leaves with long keys do.
     */
    private static final int URGENT_THRESHOLD_PERCENT = 250;

    /** Keeps small states from cleaning at every checkpoint. */
    private static final long SLACK_BYTES = 256 << 10;

    /** The bytes freed for each byte of changes. It exceeds 1, so that the log shrinks after many deletions. */
    private static final int FREED_PER_CHANGED_BYTE = 3;

    /** The oldest quarter of the log counts as due soon. */
    private static final int EARLY_MOVE_DIVISOR = 4;

    /** A link stores the age of its subtree in 31 bits, so older blocks must move even if the log is small. */
    private static final long AGE_BLOCKS_MAX = 1L << 30;

    /** Moves nothing. */
    public static final CleaningPolicy NONE = new CleaningPolicy(0, 0);

    /** Returns whether the log is too large for its live data. */
    public static boolean isCleaningDue(long logBytes, long liveBytes) {
        return excessBytes(logBytes, liveBytes, CLEANING_THRESHOLD_PERCENT) > 0;
    }

    private static long excessBytes(long logBytes, long liveBytes, int percent) {
        return logBytes - liveBytes * percent / 100 - SLACK_BYTES;
    }

    /**
     * Returns the size of the oldest blocks to free, which is at most a small multiple of the work.
     *
     * @param changedBytes an estimate of the bytes that the changes append
     * @param nodeBytes the complete size of the nodes that the previous checkpoint changed
     */
    public static long bytesToFree(long logBytes, long liveBytes, long changedBytes, long nodeBytes) {
        return Math.max(
                Math.min(
                        excessBytes(logBytes, liveBytes, CLEANING_THRESHOLD_PERCENT),
                        FREED_PER_CHANGED_BYTE * changedBytes),
                Math.min(
                        excessBytes(logBytes, liveBytes, URGENT_THRESHOLD_PERCENT),
                        FREED_PER_CHANGED_BYTE * nodeBytes));
    }

    /** Returns the size of the oldest blocks to free because of their age, which is counted in blocks. */
    static long agedBytesToFree(long age, long changedBytes) {
        return age > AGE_BLOCKS_MAX ? FREED_PER_CHANGED_BYTE * changedBytes : 0;
    }

    static CleaningPolicy cleaningBefore(long block, long nextBlock) {
        return new CleaningPolicy(block, block + (nextBlock - block) / EARLY_MOVE_DIVISOR);
    }
}
