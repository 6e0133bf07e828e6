package io.pbft.protocol.membership;

import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import java.util.Optional;

/**
 * Estimates the heap that the parameters let a replica fill while its disk lags behind batches of 1,000 puts of 100 bytes,
 * and each client has a full window. These limits are replicated, so a replica cannot adapt them to its heap. The estimate
 * is not an upper bound, because larger batches, shared keys, or services that write more than they receive need more.
 */
public final class HeapEstimate {
    /** A replica sizes its queues to its heap divided by this value, so only the rest is available for the estimated data. */
    public static final int QUEUES_DIVISOR = 3;

    /** The batch limits do not reduce this, because a larger request gets its own batch. */
    private static final long PUTS_PER_BATCH = 1_000;

    /** The size of a put in the log, and of its event. */
    private static final long PUT_BYTES = 128;

    /** A put's copy in the write overlay, including about 100 bytes that only a key with a scanned prefix needs. */
    private static final long OVERLAY_BYTES = 288;

    /** The leaf entry and the index change that the state writer holds for a new key. */
    private static final long WRITER_BYTES = 350;

    /** The record of an executed operation that its client has not acknowledged, excluding a large result. */
    private static final long REPLY_BYTES = 350;

    /** The 24 MiB of an idle replica, plus 16 MiB of decisions below the stable checkpoint. */
    private static final long FIXED_BYTES = 40L << 20;

    private HeapEstimate() {}

    public static long bytes(ProtocolParameters parameters, long clients) {
        // A put stays in the log and in the overlay until its checkpoint is stable. The primary stops one interval
        // before the end of the window, or earlier if the log is full.
        long batches = (long) parameters.window() - parameters.checkpointInterval();
        long unstable = Math.min(batches * PUTS_PER_BATCH, Limits.LOG_BYTES_MAX / PUT_BYTES);
        long perCheckpoint = Math.min(parameters.checkpointInterval() * PUTS_PER_BATCH, unstable);
        long writes = unstable * (PUT_BYTES + OVERLAY_BYTES) + perCheckpoint * WRITER_BYTES;
        // A checkpoint copies the new events.
        long events = parameters.eventBytesMax() + Math.min(parameters.eventBytesMax(), unstable * PUT_BYTES);
        long replies = clients * parameters.sessionWindow() * REPLY_BYTES;
        // Puts have tiny results, so only a different load fills the space for results.
        long data = FIXED_BYTES + events + replies + Math.max(writes, parameters.resultBytesMax());
        return data * QUEUES_DIVISOR / (QUEUES_DIVISOR - 1);
    }

    /** Returns a warning if a replica's heap is too small. A size of 0 is unknown, and causes no warning. */
    public static Optional<String> warning(ProtocolParameters parameters, long clients, int replica, long heapBytes) {
        long needed = bytes(parameters, clients);
        if (heapBytes <= 0 || heapBytes >= needed) {
            return Optional.empty();
        }
        return Optional.of(
                "Replica " + replica + " may run out of memory under load, because it has " + (heapBytes >> 20)
                        + " MiB of heap and the parameters and clients need about " + ((needed >> 20) + 1)
                        + " MiB. Restart it with a larger -Xmx, or lower checkpointInterval, window, sessionWindow,"
                        + " eventBytesMax or resultBytesMax.");
    }
}
