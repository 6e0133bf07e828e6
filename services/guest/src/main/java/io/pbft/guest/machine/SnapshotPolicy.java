package io.pbft.guest.machine;

/**
 * Decides when a guest's log is replaced by a snapshot. Frequent snapshots write the same pages repeatedly. Rare ones
 * pause the replica for longer, and lengthen the replay after a restart. All replicas need the same policy.
 *
 * @param dirtyBytesMax the size of the changed pages of all guests together; see {@link HeapQuota}
 * @param bytesPerBatch the average rate at which all guests together may write snapshots. A replica holds the changes
 *     of many batches in memory until their checkpoint is on disk, so this rate bounds its heap usage
 */
record SnapshotPolicy(
        long dirtyBytesMax, long logInstructionsMax, long logBytesMax, int logEntriesMax, long bytesPerBatch) {
    static final SnapshotPolicy DEFAULT = new SnapshotPolicy(16L << 20, 100_000_000, 4L << 20, 1_024, 256L << 10);

    boolean isLogFull(GuestProgress head) {
        return head.logInstructions >= logInstructionsMax
                || head.logBytes >= logBytesMax
                || head.logEntryCount >= logEntriesMax;
    }

    /** Returns the number of batches that pay for a snapshot, if this many guests get equal parts of the rate. */
    long cooldownBatches(long bytes, int guests) {
        return bytes * guests / bytesPerBatch;
    }
}
