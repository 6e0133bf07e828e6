package io.pbft.replica.core.ordering;

import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.state.LogSize;
import java.util.TreeMap;

/**
 * Tracks the primary's batches in flight (proposed but not executed) and decides whether to start another one. Not
 * thread-safe.
 *
 * <p>Every batch costs each replica the same votes, fsyncs and messages, regardless of its contents. If no batch is in
 * flight, waiting gains nothing, so the primary proposes immediately and collects later requests for the next batch. It
 * runs several batches concurrently in two cases:
 *
 * <ul>
 *   <li><em>High load.</em> The queued operations are proposed once they are as many as those in flight and exceed a
 * minimum. Batches therefore grow with the load.
 *   <li><em>High latency.</em> A batch then spends most of its time in transit while the replicas are idle, so later
 * requests need not wait for it. Small batches follow at even intervals, up to the pipeline depth.
 * </ul>
 *
 * <p>The duration of a batch does not show whether the replicas are distant or overloaded. On overloaded replicas, more
 * batches would make each one slower, which would look like even higher latency. Latency is therefore measured only on
 * batches that run <em>alone</em>. On a fast network most batches do. If batches always overlap, one is periodically
 * run alone.
 *
 * <p>The bytes in flight are also limited to the measured throughput (rule: slow links). Beyond two full batches, they
 * may not exceed the bytes executed within the last batch latency plus a fraction of the request timeout. Any excess
 * would only queue on the primary's link, where the backups could not distinguish it from message loss. If the link has
 * spare capacity, the limit doubles with each round.
 */
public final class Pipeline {
    /** The minimum number of queued operations that justifies a concurrent batch. */
    public static final int WORTH_OPERATIONS = 32;

    /** The minimum duration of a lone batch that indicates network latency rather than processing time. */
    public static final int FAR_TICKS = 4;

    /** One batch runs alone after this many overlapping batches. */
    static final int ALONE_EVERY = 256;

    /**
     * The latency estimate is the minimum of the last n to 2n samples, because unrelated delays can inflate a sample.
     */
    private static final int QUICKEST_OF = 4;

    private static final long NONE = -1;

    private final int depth;
    private final int operationsMax;
    private final int bytesMax;
    private final int queueTicks;

    private record Proposed(int operations, long bytes, long tick) {}

    private final TreeMap<Long, Proposed> underWay = new TreeMap<>();
    private long operations;
    private long bytes;

    /** The recently executed bytes by tick, and their sum. */
    private final TreeMap<Long, Long> carried = new TreeMap<>();

    private long carriedBytes;
    private long lastTick;

    /** The sequence number of the batch in flight that has not overlapped with any other so far. */
    private long alone = NONE;

    private int sinceAlone;

    /**
     * The shortest duration of a lone batch, in ticks, in the last complete group of {@value #QUICKEST_OF} samples and
     * in the current group.
     */
    private long quickestBefore = Long.MAX_VALUE;

    private long quickest = Long.MAX_VALUE;
    private int counted;

    /**
     * Creates an empty pipeline.
     *
     * @param queueTicks how long a batch may queue behind other batches on the network
     */
    Pipeline(int depth, int operationsMax, int bytesMax, int queueTicks) {
        this.queueTicks = queueTicks;
        this.depth = depth;
        this.operationsMax = operationsMax;
        this.bytesMax = bytesMax;
    }

    void proposed(long seq, Batch batch, long tick) {
        alone = underWay.isEmpty() ? seq : NONE;
        sinceAlone++;
        underWay.put(seq, new Proposed(batch.operations(), LogSize.bytes(batch), tick));
        bytes += LogSize.bytes(batch);
        operations += batch.operations();
        lastTick = tick;
    }

    /** Records that all batches up to {@code seq} are executed. */
    void executed(long seq, long tick) {
        while (!underWay.isEmpty() && underWay.firstKey() <= seq) {
            var first = underWay.pollFirstEntry();
            operations -= first.getValue().operations();
            bytes -= first.getValue().bytes();
            carried.merge(tick, first.getValue().bytes(), Long::sum);
            carriedBytes += first.getValue().bytes();
            if (first.getKey() == alone) {
                recordLoneBatch(tick - first.getValue().tick());
            }
        }
        while (!carried.isEmpty() && carried.firstKey() < tick - loneBatchTicks() - queueTicks) {
            carriedBytes -= carried.pollFirstEntry().getValue();
        }
    }

    private void recordLoneBatch(long ticks) {
        sinceAlone = 0;
        quickest = Math.min(quickest, ticks);
        if (++counted == QUICKEST_OF) {
            quickestBefore = quickest;
            quickest = Long.MAX_VALUE;
            counted = 0;
        }
    }

    /** Empties the pipeline for a new view. The latency estimate remains valid. */
    void clear() {
        underWay.clear();
        operations = 0;
        bytes = 0;
        alone = NONE;
    }

    /** Returns whether the queued requests should be proposed now. The queue must not be empty. */
    boolean isWorthABatch(long waitingOperations, long waitingBytes, long tick) {
        if (operations == 0) {
            // Do not wait for null requests, because a continuous run of them would starve the clients.
            return true;
        }
        return sinceAlone < ALONE_EVERY
                && bytes < Math.max(fullBatchBytes(), carriedBytes)
                && (waitingOperations >= Math.min(operationsMax, Math.max(WORTH_OPERATIONS, operations))
                        || waitingBytes >= bytesMax
                        || isNextOnItsWay(tick));
    }

    /**
     * Returns the size of a full batch including request overhead. A second batch may accompany it, so that
     * transmission and processing overlap.
     */
    private int fullBatchBytes() {
        return bytesMax + bytesMax / 8;
    }

    private boolean isNextOnItsWay(long tick) {
        return loneBatchTicks() >= FAR_TICKS && (tick - lastTick) * depth >= loneBatchTicks();
    }

    /** Returns the estimated duration of a lone batch in ticks, or 0 if there is no sample yet. */
    private long loneBatchTicks() {
        long loneBatchTicks = Math.min(quickest, quickestBefore);
        return loneBatchTicks == Long.MAX_VALUE ? 0 : loneBatchTicks;
    }
}
