package io.pbft.replica.core.ordering;

import io.pbft.protocol.message.Batch;
import io.pbft.replica.core.state.LogSize;
import java.util.TreeMap;

/**
 * What a primary has proposed and not executed yet, and whether another batch beside it is worth its cost. NOT thread-safe.
 *
 * <p>A batch costs every replica the same votes, synchronous writes and messages whatever is in it, and while nothing is under
 * way nobody gains by waiting. So one batch goes at once, and what comes meanwhile gathers for the next one. There are two
 * reasons for more than one at a time:
 *
 * <ul>
 *   <li><em>There is much to do.</em> What waits goes when it is as much as all that is under way, and no small batch: batches
 *       grow with the load.
 *   <li><em>The others are far away.</em> Then a batch spends its time on the way, nobody is busy with it, and who
 *       comes after it need not wait until it is through. Small batches follow each other at even intervals, at most as
 *       many at a time as the pipeline is deep.
 * </ul>
 *
 * <p>Far or busy: a batch that takes long does not tell which. On overloaded replicas that are near each other, more
 * batches would only make each of them take longer, so that the replicas look farther away. So the time counts that a
 * batch takes which has the replicas <em>to itself</em>. Near replicas see many of these; where several batches are
 * always under way, one is run alone now and then.
 *
 * <p><em>No more than the network carries</em> (rule: slow links). Beyond two full batches, no more bytes are under way than were
 * executed of late: in the time of one way, and a part of the request timeout. More would only queue up on the primary's link,
 * where nobody can tell it from what was lost. Where the link has room, the bound doubles with each round.
 */
public final class Pipeline {
    /** Fewer operations than these are no reason for a second batch. */
    public static final int WORTH_OPERATIONS = 32;

    /** A batch that takes fewer ticks by itself is being worked on, not travelling. */
    public static final int FAR_TICKS = 4;

    /** After so many batches one is run alone. */
    static final int ALONE_EVERY = 256;

    /** The quickest of the last so many, to twice as many, counts: others may have been delayed by something else. */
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

    /** Bytes that were executed of late, by tick, and their sum. */
    private final TreeMap<Long, Long> carried = new TreeMap<>();

    private long carriedBytes;
    private long lastTick;

    /** The batch under way that has been alone so far. */
    private long alone = NONE;

    private int sinceAlone;

    /** What batches took that were alone, in ticks: the last complete {@value #QUICKEST_OF}, and those since. */
    private long quickestBefore = Long.MAX_VALUE;

    private long quickest = Long.MAX_VALUE;
    private int counted;

    /** @param queueTicks for how long a batch may wait behind others on its way */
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

    /** All up to {@code seq} is executed. */
    void executed(long seq, long tick) {
        while (!underWay.isEmpty() && underWay.firstKey() <= seq) {
            var first = underWay.pollFirstEntry();
            operations -= first.getValue().operations();
            bytes -= first.getValue().bytes();
            carried.merge(tick, first.getValue().bytes(), Long::sum);
            carriedBytes += first.getValue().bytes();
            if (first.getKey() == alone) {
                tookAlone(tick - first.getValue().tick());
            }
        }
        while (!carried.isEmpty() && carried.firstKey() < tick - way() - queueTicks) {
            carriedBytes -= carried.pollFirstEntry().getValue();
        }
    }

    private void tookAlone(long ticks) {
        sinceAlone = 0;
        quickest = Math.min(quickest, ticks);
        if (++counted == QUICKEST_OF) {
            quickestBefore = quickest;
            quickest = Long.MAX_VALUE;
            counted = 0;
        }
    }

    /** A view begins: nothing of its primary is under way. How far the others are does not change by it. */
    void clear() {
        underWay.clear();
        operations = 0;
        bytes = 0;
        alone = NONE;
    }

    /** Whether what waits, which is not nothing, is to be proposed now. */
    boolean isWorthABatch(long waitingOperations, long waitingBytes, long tick) {
        if (operations == 0) {
            // Null requests are no reason to wait: where they follow one another, there would be no end of it.
            return true;
        }
        return sinceAlone < ALONE_EVERY
                && bytes < Math.max(fullBatchBytes(), carriedBytes)
                && (waitingOperations >= Math.min(operationsMax, Math.max(WORTH_OPERATIONS, operations))
                        || waitingBytes >= bytesMax
                        || isNextOnItsWay(tick));
    }

    /** With what its requests take besides their operations. Another one goes beside it, so that links and processors overlap. */
    private int fullBatchBytes() {
        return bytesMax + bytesMax / 8;
    }

    private boolean isNextOnItsWay(long tick) {
        return way() >= FAR_TICKS && (tick - lastTick) * depth >= way();
    }

    /** The ticks that a batch takes by itself; 0 until one has. */
    private long way() {
        long way = Math.min(quickest, quickestBefore);
        return way == Long.MAX_VALUE ? 0 : way;
    }
}
