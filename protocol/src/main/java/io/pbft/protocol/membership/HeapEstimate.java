package io.pbft.protocol.membership;

import io.pbft.protocol.Limits;
import io.pbft.protocol.ProtocolParameters;
import java.util.Optional;

/**
 * Estimates the heap that the parameters let a replica fill while its disk lags behind 1,000 puts of 100 bytes in flight.
 * It is not an upper bound, because more clients, or services that write more than they receive, need more.
 */
public final class HeapEstimate {
    /** The batch limits do not reduce this, because a larger request gets its own batch. */
    private static final long PUTS_PER_BATCH = 1_000;

    /** The size of a put in the log, and of its event. */
    private static final long PUT_BYTES = 128;

    /** A put's copy in the write overlay, including about 100 bytes that only a key with a scanned prefix needs. */
    private static final long OVERLAY_BYTES = 288;

    /** The leaf entry and the index change that the state writer holds for a new key. */
    private static final long WRITER_BYTES = 350;

    /** Caches, buffers and space for the collector, plus 16 MiB of decisions below the stable checkpoint. */
    private static final long FIXED_BYTES = 64L << 20;

    private HeapEstimate() {}

    public static long bytes(ProtocolParameters parameters) {
        // A put stays in the log and in the overlay until its checkpoint is stable. The primary stops one interval
        // before the end of the window, or earlier if the log is full.
        long batches = (long) parameters.window() - parameters.checkpointInterval();
        long unstable = Math.min(batches * PUTS_PER_BATCH, Limits.LOG_BYTES_MAX / PUT_BYTES);
        long perCheckpoint = Math.min(parameters.checkpointInterval() * PUTS_PER_BATCH, unstable);
        long writes = unstable * (PUT_BYTES + OVERLAY_BYTES) + perCheckpoint * WRITER_BYTES;
        // A checkpoint copies the new events.
        long events = parameters.eventBytesMax() + Math.min(parameters.eventBytesMax(), unstable * PUT_BYTES);
        // Puts have tiny results, so only a different load fills the space for results.
        return FIXED_BYTES + events + Math.max(writes, parameters.resultBytesMax());
    }

    /** Returns a warning if a replica's heap is too small. A size of 0 is unknown, and causes no warning. */
    public static Optional<String> warning(ProtocolParameters parameters, int replica, long heapBytes) {
        long needed = bytes(parameters);
        if (heapBytes <= 0 || heapBytes >= needed) {
            return Optional.empty();
        }
        return Optional.of(
                "Replica " + replica + " may run out of memory under load, because it has " + (heapBytes >> 20)
                        + " MiB of heap and the parameters need about " + ((needed >> 20) + 1)
                        + " MiB. Restart it with a larger"
                        + " -Xmx, or lower checkpointInterval, window, eventBytesMax or resultBytesMax.");
    }
}
