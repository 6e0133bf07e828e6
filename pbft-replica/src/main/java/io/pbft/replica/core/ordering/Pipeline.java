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
 * <p>Across distant sites, the network's round trip already shows that the latency is high, and draining the pipeline
 * to measure it would delay clients by a whole agreement. The duration of every batch is then measured. Overload raises
 * that estimate, which lengthens the interval between batches instead of adding more of them.
 *
 * <p>The bytes in flight are also limited to the measured throughput (rule: slow links). Any excess would only queue on
 * the primary's link, where the backups could not distinguish it from message loss. The limit always allows two full
 * batches. Beyond that, it is the number of bytes that were executed recently, namely within one batch latency plus a
 * fraction of the request timeout. If the link has spare capacity, the limit doubles with each round.
 */
public final class Pipeline {
    /** The minimum number of queued operations that justifies a concurrent batch. */
    public static final int OVERLAP_OPERATIONS_MIN = 32;

    /** The minimum duration of a lone batch that indicates network latency rather than processing time. */
    public static final int HIGH_LATENCY_TICKS = 4;

    /** One batch runs alone after this many overlapping batches. */
    static final int LONE_BATCH_INTERVAL = 256;

    /**
     * The latency estimate is the shortest sample in the current and the previous group of this size. The minimum is
     * used because unrelated delays can inflate a sample, and the groups let old samples expire.
     */
    private static final int SAMPLES_PER_GROUP = 4;

    private static final long NO_SEQ = -1;

    private final int depth;
    private final int batchOperationsMax;
    private final int batchBytesMax;
    private final int queueDelayTicksMax;

    private record InFlightBatch(int operations, long bytes, long tick) {}

    private final TreeMap<Long, InFlightBatch> inFlight = new TreeMap<>();
    private long inFlightOperations;
    private long inFlightBytes;

    /** The recently executed bytes by tick, and their sum. */
    private final TreeMap<Long, Long> executedBytesByTick = new TreeMap<>();

    private long recentlyExecutedBytes;
    private long lastPrePrepareTick;

    /**
     * The start of the current interval between batches under high latency. An interval lasts the latency divided by
     * the depth, which may be a fraction of a tick, so this value is in ticks multiplied by the depth.
     */
    private long paceStart;

    /** The sequence number of the batch in flight that has not overlapped with any other so far. */
    private long loneBatchSeq = NO_SEQ;

    private int batchesSinceLone;
    private int distanceTicks;

    /**
     * The shortest sample, in ticks, in the last complete group of {@value #SAMPLES_PER_GROUP} and in the current group.
     */
    private long previousMinLatencyTicks = Long.MAX_VALUE;

    private long currentMinLatencyTicks = Long.MAX_VALUE;
    private int sampleCount;

    /**
     * Creates an empty pipeline.
     *
     * @param queueDelayTicksMax how long a batch may queue behind other batches on the network
     */
    Pipeline(int depth, int batchOperationsMax, int batchBytesMax, int queueDelayTicksMax) {
        this.queueDelayTicksMax = queueDelayTicksMax;
        this.depth = depth;
        this.batchOperationsMax = batchOperationsMax;
        this.batchBytesMax = batchBytesMax;
    }

    /** Sets the network's round trip to a quorum, which is 0 on a local network. */
    void setDistanceTicks(int ticks) {
        distanceTicks = ticks;
    }

    void onProposed(long seq, Batch batch, long tick) {
        loneBatchSeq = inFlight.isEmpty() ? seq : NO_SEQ;
        batchesSinceLone++;
        inFlight.put(seq, new InFlightBatch(batch.operationCount(), LogSize.batchBytes(batch), tick));
        inFlightBytes += LogSize.batchBytes(batch);
        inFlightOperations += batch.operationCount();
        lastPrePrepareTick = tick;
        // A batch can start only on a tick, so it usually starts slightly after it was due. Across distant sites, the
        // next interval is counted from the due time, but from at most one tick ago. Otherwise, every interval would be
        // rounded up to whole ticks, and requests that a distant client has already spaced out would wait a second
        // time.
        long earliest = (isDistant() ? tick - 1 : tick) * depth;
        paceStart = Math.max(earliest, Math.min(tick * depth, paceStart + latencyTicks()));
    }

    /** Records that all batches up to {@code seq} are executed. */
    void onExecuted(long seq, long tick) {
        while (!inFlight.isEmpty() && inFlight.firstKey() <= seq) {
            var first = inFlight.pollFirstEntry();
            inFlightOperations -= first.getValue().operations();
            inFlightBytes -= first.getValue().bytes();
            executedBytesByTick.merge(tick, first.getValue().bytes(), Long::sum);
            recentlyExecutedBytes += first.getValue().bytes();
            if (isDistant() || first.getKey() == loneBatchSeq) {
                recordLatency(tick - first.getValue().tick());
            }
        }
        while (!executedBytesByTick.isEmpty()
                && executedBytesByTick.firstKey() < tick - unqueuedLatencyTicks() - queueDelayTicksMax) {
            recentlyExecutedBytes -= executedBytesByTick.pollFirstEntry().getValue();
        }
    }

    private void recordLatency(long ticks) {
        batchesSinceLone = 0;
        currentMinLatencyTicks = Math.min(currentMinLatencyTicks, ticks);
        if (++sampleCount == SAMPLES_PER_GROUP) {
            previousMinLatencyTicks = currentMinLatencyTicks;
            currentMinLatencyTicks = Long.MAX_VALUE;
            sampleCount = 0;
        }
    }

    /** Empties the pipeline for a new view. The latency estimate remains valid. */
    void clear() {
        inFlight.clear();
        inFlightOperations = 0;
        inFlightBytes = 0;
        loneBatchSeq = NO_SEQ;
    }

    /** Returns whether the queued requests should be proposed now. The queue must not be empty. */
    boolean shouldPropose(long waitingOperations, long waitingBytes, long tick) {
        if (inFlightOperations == 0) {
            // Do not wait for null requests, because a continuous run of them would starve the clients.
            return true;
        }
        return (isDistant() || batchesSinceLone < LONE_BATCH_INTERVAL)
                && inFlightBytes < Math.max(fullBatchBytes(), recentlyExecutedBytes)
                && (waitingOperations
                                >= Math.min(batchOperationsMax, Math.max(OVERLAP_OPERATIONS_MIN, inFlightOperations))
                        || waitingBytes >= batchBytesMax
                        || isPacedBatchDue(tick));
    }

    /**
     * Returns the size of a full batch including request overhead. A second batch may accompany it, so that
     * transmission and processing overlap.
     */
    private int fullBatchBytes() {
        return batchBytesMax + batchBytesMax / 8;
    }

    private boolean isDistant() {
        return distanceTicks > 0;
    }

    private boolean isPacedBatchDue(long tick) {
        return (isDistant() || latencyTicks() >= HIGH_LATENCY_TICKS)
                && tick > lastPrePrepareTick
                && tick * depth >= paceStart + latencyTicks();
    }

    /** Returns the estimated duration of a batch. Agreement takes at least one and a half round trips. */
    private long latencyTicks() {
        long sampledTicks = Math.min(currentMinLatencyTicks, previousMinLatencyTicks);
        return Math.max(3L * distanceTicks / 2, sampledTicks == Long.MAX_VALUE ? 0 : sampledTicks);
    }

    /**
     * Returns the latency of a batch without the time that it queues on the primary's link. The limit on the bytes in
     * flight grows with this value. Across distant sites, the samples come from overlapping batches and include that
     * time. A longer queue would then raise the limit and lengthen the queue further, so two round trips are used
     * instead.
     */
    private long unqueuedLatencyTicks() {
        return isDistant() ? 2L * distanceTicks : latencyTicks();
    }
}
