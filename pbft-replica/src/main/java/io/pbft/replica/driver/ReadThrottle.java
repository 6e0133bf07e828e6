package io.pbft.replica.driver;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.replica.core.Effect;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.ToIntFunction;

/**
 * Limits the bytes and work of unordered reads per tick, and shares the budget equally among active clients. Reading,
 * hashing, encrypting and sending a large result costs as much as ordering many operations. Without a limit, a single
 * client that only reads can halve the throughput of all other clients.
 *
 * <p>A read that exceeds the budget is queued for a later tick and runs against the state at that time. It is dropped
 * if the queue is full or if it waits longer than its client would. The client then submits it as an ordered operation.
 * Not thread-safe.
 */
final class ReadThrottle {
    /** The budget per tick for all clients. The last result may overdraw it, which reduces the next tick's budget. */
    static final long BYTES_PER_TICK_MAX = 2L << 20;

    /** The minimum budget per client, regardless of the number of active clients. */
    static final long SHARE_BYTES_MIN = 128L << 10;

    /** The fixed charge for looking up and sending a result, in addition to its size. */
    static final int READ_OVERHEAD_BYTES = 1 << 10;

    /** The queue limit per client, unless it exceeds half of the total. Each read includes {@link #READ_OVERHEAD_BYTES}. */
    static final long CLIENT_QUEUE_BYTES_MAX = 4L << 20;

    /** The number of reads that cost about as much to receive as one signed request. */
    static final int DROPPED_READS_PER_REQUEST = 16;

    /** The number of ticks over which the count of active clients is averaged. */
    private static final int SMOOTHING_TICKS = 16;

    /** A query with up to this many steps is too short to make a primary miss a deadline. */
    private static final long SHORT_QUERY_STEPS = 500_000;

    /**
     * A primary charges a query extra for its steps above this number. Otherwise, a stream of queries that each stay
     * below {@link #SHORT_QUERY_STEPS} could take most of its time, and slow down ordering indefinitely.
     */
    static final long CHEAP_QUERY_STEPS = 50_000;

    /**
     * The step limit of a jar's certified query, which is charged at most twice as much, and so always counts as short.
     * Many callers may share one client, and a certificate needs the primary whenever a backup is down. Replicas must agree
     * on which queries exceed this limit, so it must not change between releases.
     */
    static final long CERTIFIED_QUERY_STEPS = 200_000;

    private static final int LONG_QUERY_WEIGHT = 3;

    /**
     * A primary runs no reads of a client while that client's total of steps above {@link #SHORT_QUERY_STEPS} exceeds
     * this limit. The backups still answer them.
     */
    private static final long LONG_QUERY_STEPS_MAX = 30_000_000;

    /**
     * The rate at which that total decays. It allows a client one query of the default work limit every 100 s. The
     * primary's delay budget refills by more in that time than such a query costs, so one client's queries cannot get a
     * correct primary replaced.
     */
    private static final int LONG_QUERY_STEPS_PER_MILLI = 100;

    private record QueuedRead(Effect.RunQuery query, long arrivalTick) {
        int bytes() {
            return READ_OVERHEAD_BYTES + query.operation().size();
        }
    }

    private static final class ClientQueue {
        final ArrayDeque<QueuedRead> reads = new ArrayDeque<>();
        long queuedBytes;

        /** The bytes charged to this client, reduced by its share on every tick. */
        long chargedBytes;

        /** The number of recently dropped reads. */
        int droppedCount;

        long longQuerySteps;
    }

    /** The clients that have read recently. */
    private final TreeMap<Integer, ClientQueue> clientQueues = new TreeMap<>();

    private final long bytesPerTickMax;
    private final long queuedBytesMax;
    private final long shareBytesMin;
    private final long timeoutTicks;
    private final long longQueryStepsPerTick;
    private long chargedBytes;
    private long queuedBytes;
    private long tick;

    /** The client at which the next round-robin pass starts. */
    private int roundRobinStart;

    private final Set<Integer> activeClients = new HashSet<>();

    /** The client most recently added to {@link #activeClients}. Consecutive calls often name the same client. */
    private int lastActiveClient = -1;

    /** The number of clients served in the previous tick. */
    private int previousActiveCount;

    /** The moving average of clients served per tick, multiplied by {@value #SMOOTHING_TICKS}. */
    private long scaledMeanActiveCount;

    /**
     * Creates a throttle whose queued reads expire after an eighth of the request timeout. A client waits for a quarter
     * of that timeout before it submits the read as an ordered operation, and a later reply would be wasted. The other
     * eighth is left for the network.
     */
    ReadThrottle(ProtocolParameters parameters, long bytesPerTickMax, long queuedBytesMax) {
        this.queuedBytesMax = queuedBytesMax;
        this.bytesPerTickMax = bytesPerTickMax;
        this.longQueryStepsPerTick = (long) LONG_QUERY_STEPS_PER_MILLI * parameters.tickMillis();
        this.shareBytesMin = Math.min(SHARE_BYTES_MIN, bytesPerTickMax);
        this.timeoutTicks = Math.max(1, parameters.requestTimeoutMillis() / 8 / parameters.tickMillis());
    }

    /** Counts {@code client} as active, whether it reads or writes. */
    void markActive(int client) {
        if (client != lastActiveClient) {
            activeClients.add(client);
            lastActiveClient = client;
        }
    }

    /** Returns whether {@code query} may run now. If not, it is queued or dropped. */
    boolean admitOrQueue(Effect.RunQuery query) {
        markActive(query.client());
        ClientQueue lane = clientQueues.computeIfAbsent(query.client(), client -> new ClientQueue());
        if (lane.reads.isEmpty() && hasBudget(lane)) {
            return true;
        }
        QueuedRead waiting = new QueuedRead(query, tick);
        if (lane.queuedBytes + waiting.bytes() <= Math.min(CLIENT_QUEUE_BYTES_MAX, queuedBytesMax / 2)
                && queuedBytes + waiting.bytes() <= queuedBytesMax) {
            lane.reads.add(waiting);
            lane.queuedBytes += waiting.bytes();
            queuedBytes += waiting.bytes();
        } else {
            lane.droppedCount++;
        }
        return false;
    }

    /**
     * Returns the client's recently dropped reads as an equivalent number of waiting requests. The server stops reading
     * from a client with too many waiting requests, so this also slows down a client that floods it with reads.
     *
     * <p>A replica that is slower than the quorum regularly drops reads of correct clients, which must not add up to a
     * penalty. The count therefore decays on every tick, by half the reads that fit into the client's share.
     */
    int droppedReadPenalty(int client) {
        ClientQueue lane = clientQueues.get(client);
        return lane == null ? 0 : lane.droppedCount / DROPPED_READS_PER_REQUEST;
    }

    private boolean hasBudget(ClientQueue lane) {
        return chargedBytes < bytesPerTickMax
                && lane.chargedBytes < shareBytes()
                && lane.longQuerySteps <= LONG_QUERY_STEPS_MAX;
    }

    /**
     * Charges a client extra for a long query, which delays its next one. Queries run on the thread that also handles
     * votes, and a batch needs several rounds of messages. Without a gap between long queries, each round would wait
     * for one of them.
     *
     * <p>A primary is stricter. The backups cannot see the queries that it runs, so they would blame it for the delay
     * and replace it.
     */
    void chargeLongQuery(int client, long steps, boolean isPrimary) {
        ClientQueue lane = clientQueues.computeIfAbsent(client, other -> new ClientQueue());
        lane.chargedBytes += LONG_QUERY_WEIGHT * excess(steps, isPrimary ? CHEAP_QUERY_STEPS : SHORT_QUERY_STEPS);
        lane.longQuerySteps += isPrimary ? excess(steps, SHORT_QUERY_STEPS) : 0;
    }

    private static long excess(long steps, long freeSteps) {
        return Math.max(0, Math.min(steps - freeSteps, LONG_QUERY_STEPS_MAX));
    }

    private long shareBytes() {
        long clients = Math.max(previousActiveCount, Math.max(1, scaledMeanActiveCount / SMOOTHING_TICKS));
        return Math.max(shareBytesMin, bytesPerTickMax / clients);
    }

    void charge(int client, int bytes) {
        charge(clientQueues.computeIfAbsent(client, other -> new ClientQueue()), bytes);
    }

    private void charge(ClientQueue lane, int bytes) {
        lane.chargedBytes += READ_OVERHEAD_BYTES + bytes;
        // Charge the shared budget for at most one tick. The query has already run, so a larger debt would save no
        // time, and would block the reads of all other clients for many ticks. Only the query's own client pays the
        // full cost.
        chargedBytes += Math.min(READ_OVERHEAD_BYTES + bytes, BYTES_PER_TICK_MAX);
    }

    /**
     * Refills the budget and runs as many queued reads as it allows.
     *
     * @param runQuery runs a query and returns its cost in bytes
     */
    void tick(ToIntFunction<Effect.RunQuery> runQuery) {
        tick++;
        previousActiveCount = activeClients.size();
        scaledMeanActiveCount += previousActiveCount - scaledMeanActiveCount / SMOOTHING_TICKS;
        activeClients.clear();
        lastActiveClient = -1;
        chargedBytes = Math.max(0, chargedBytes - bytesPerTickMax);
        long part = shareBytes();
        int forgotten = (int) Math.max(1, part / READ_OVERHEAD_BYTES / 2);
        clientQueues.values().removeIf(lane -> {
            lane.chargedBytes = Math.max(0, lane.chargedBytes - part);
            while (!lane.reads.isEmpty() && tick - lane.reads.element().arrivalTick() > timeoutTicks) {
                dequeue(lane);
                lane.droppedCount++;
            }
            lane.droppedCount = Math.max(0, lane.droppedCount - forgotten);
            lane.longQuerySteps = Math.max(0, lane.longQuerySteps - longQueryStepsPerTick);
            return lane.chargedBytes == 0 && lane.longQuerySteps == 0 && lane.droppedCount == 0 && lane.reads.isEmpty();
        });
        List<Integer> clientOrder =
                new ArrayList<>(clientQueues.tailMap(roundRobinStart).keySet());
        clientOrder.addAll(clientQueues.headMap(roundRobinStart).keySet());
        for (int client : clientOrder) {
            ClientQueue lane = clientQueues.get(client);
            while (lane != null && !lane.reads.isEmpty() && hasBudget(lane)) {
                charge(lane, runQuery.applyAsInt(dequeue(lane)));
            }
            if (chargedBytes >= bytesPerTickMax) {
                roundRobinStart = client + 1;
                return;
            }
        }
    }

    private Effect.RunQuery dequeue(ClientQueue lane) {
        QueuedRead next = lane.reads.remove();
        lane.queuedBytes -= next.bytes();
        queuedBytes -= next.bytes();
        return next.query();
    }

    /** Drops all queued reads. */
    void dropQueued() {
        clientQueues.clear();
        queuedBytes = 0;
    }
}
