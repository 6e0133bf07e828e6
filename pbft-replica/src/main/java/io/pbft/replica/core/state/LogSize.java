package io.pbft.replica.core.state;

import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;

/**
 * Tracks the size of the batches in the log above the stable checkpoint. Not thread-safe.
 *
 * <p>The window limits only the number of batches, and a batch can be large. Once the primary's log reaches {@link
 * Limits#LOG_BYTES_MAX}, it proposes null requests up to the next checkpoint, which frees the log. Taking the
 * checkpoint early instead would require a separate agreement. A backup accepts twice the limit, because a checkpoint
 * may become stable there slightly later than on the primary. Only a Byzantine primary exceeds that.
 */
public final class LogSize {
    /** Estimated bytes of a request besides its operations: digest, signature and objects. */
    static final int REQUEST_OVERHEAD_BYTES = 256;

    /**
     * The limit on the outcomes of one checkpoint interval. Once it is reached, execution defers further calls to the
     * next interval. The value decides which calls a batch executes, so replicas with different values would diverge,
     * and changing it requires a new feature level.
     */
    public static final long OUTCOME_BYTES_MAX = 20L << 20;

    /**
     * The encoded size of the outcomes that led to the current state since the last regular checkpoint. Checkpoints
     * store this value, because all replicas must reach {@link #OUTCOME_BYTES_MAX} at the same call.
     */
    long intervalOutcomeBytes;

    private long bytes;

    /**
     * The size of all outcomes in the {@link OutcomeLog}. The primary counts them in {@link #isFull}. A backup does not
     * count them in {@link #hasCapacity}, because the size of an outcome is known only after its batch was accepted and
     * executed. Execution enforces {@link #OUTCOME_BYTES_MAX} instead.
     */
    private long outcomeBytes;

    /**
     * An upper bound on the bytes left over from earlier views or from before a restart. They do not count against the
     * current primary, and are released when their sequence numbers are proposed again.
     */
    private long inheritedBytes;

    /** Estimates the size of a batch in the log. The null request has size 0. */
    public static long batchBytes(Batch batch) {
        long bytes = 0;
        for (Signed<Request> request : batch.requests()) {
            bytes += REQUEST_OVERHEAD_BYTES + request.statement().operationBytes();
        }
        return bytes;
    }

    long totalBytes() {
        return bytes;
    }

    void add(Batch batch) {
        bytes += batchBytes(batch);
    }

    void addOutcomeBytes(long more) {
        outcomeBytes += more;
    }

    void remove(long batchBytes) {
        bytes -= batchBytes;
        inheritedBytes = Math.min(inheritedBytes, bytes);
    }

    void onViewStarted() {
        inheritedBytes = bytes;
    }

    /**
     * Marks the batches recovered from the journal as inherited. They were within the limit when they were accepted.
     */
    void onRecovered() {
        inheritedBytes = bytes;
    }

    /**
     * Returns whether the primary must wait for a checkpoint, counting {@code pendingBytes} that are proposed but not
     * yet in the log.
     */
    public boolean isFull(long pendingBytes) {
        return bytes + outcomeBytes + pendingBytes >= Limits.LOG_BYTES_MAX
                || Math.max(outcomeBytes, intervalOutcomeBytes) >= OUTCOME_BYTES_MAX;
    }

    /** Returns whether the primary's log may be full. Its size can differ from that of the local log. */
    public boolean mayBeFullOnPrimary() {
        return 2 * (bytes + outcomeBytes) >= Limits.LOG_BYTES_MAX || isFull(0);
    }

    /**
     * Returns whether a backup may accept {@code batch}. A null request always fits, because it is needed to free the
     * log.
     */
    public boolean hasCapacity(Batch batch) {
        long more = batchBytes(batch);
        return more == 0 || bytes - inheritedBytes + more <= 2 * Limits.LOG_BYTES_MAX;
    }
}
