package io.pbft.replica;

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
 * Limits the result bytes of unordered reads per tick, and shares the budget equally among active clients. Reading,
 * hashing, encrypting and sending a large result costs as much as ordering many operations. Without a limit, a single
 * client that only reads can halve the throughput of all other clients.
 *
 * <p>A read that exceeds the budget is queued for a later tick and runs against the state at that time. It is dropped
 * if the queue is full or if it waits longer than its client would. The client then submits it as an ordered operation.
 * Not thread-safe.
 */
final class ReadRoom {
    /** The budget per tick for all clients. The last result may overdraw it, which reduces the next tick's budget. */
    static final long BYTES_MAX = 2L << 20;

    /** The minimum budget per client, regardless of the number of active clients. */
    static final long PART_MIN = 128L << 10;

    /** The fixed charge for looking up and sending a result, in addition to its size. */
    static final int READ_BYTES = 1 << 10;

    /** The queue limit per client. Each read counts as the size of its operation plus {@link #READ_BYTES}. */
    static final long WAITING_BYTES_MAX = 4L << 20;

    static final long ALL_WAITING_BYTES_MAX = 32L << 20;

    /** The number of reads that cost about as much to receive as one signed request. */
    static final int READS_PER_REQUEST = 16;

    /** The number of ticks over which the count of active clients is averaged. */
    private static final int SMOOTHING = 16;

    /** A queued read and the tick in which it arrived. */
    private record Waiting(Effect.Query query, long since) {
        int bytes() {
            return READ_BYTES + query.operation().size();
        }
    }

    private static final class Lane {
        final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
        long waitingBytes;

        /** The bytes charged to this client, reduced by its share on every tick. */
        long taken;

        /** The number of recently dropped reads. */
        int dropped;
    }

    /** The clients that have read recently. */
    private final TreeMap<Integer, Lane> lanes = new TreeMap<>();

    private final long bytesMax;
    private final long partMin;
    private final long patienceTicks;
    private long taken;
    private long waitingBytes;
    private long tick;

    /** The client at which the next round-robin pass starts. */
    private int first;

    private final Set<Integer> served = new HashSet<>();

    /** The client most recently added to {@link #served}. Consecutive calls often name the same client. */
    private int lastServed = -1;

    /** The number of clients served in the previous tick. */
    private int servedBefore;

    /** The moving average of clients served per tick, multiplied by {@value #SMOOTHING}. */
    private long busy;

    /** Clients order a read after a quarter of the request timeout. Half of that time is left for the network. */
    ReadRoom(ProtocolParameters parameters, long bytesMax) {
        this.bytesMax = bytesMax;
        this.partMin = Math.min(PART_MIN, bytesMax);
        this.patienceTicks = Math.max(1, parameters.requestTimeoutMillis() / 8 / parameters.tickMillis());
    }

    /** Counts {@code client} as active, whether it reads or writes. */
    void serves(int client) {
        if (client != lastServed) {
            served.add(client);
            lastServed = client;
        }
    }

    /** Returns whether {@code query} may run now. If not, it is queued or dropped. */
    boolean admits(Effect.Query query) {
        serves(query.client());
        Lane lane = lanes.computeIfAbsent(query.client(), client -> new Lane());
        if (lane.waiting.isEmpty() && isRoomFor(lane)) {
            return true;
        }
        Waiting waiting = new Waiting(query, tick);
        if (lane.waitingBytes + waiting.bytes() <= WAITING_BYTES_MAX
                && waitingBytes + waiting.bytes() <= ALL_WAITING_BYTES_MAX) {
            lane.waiting.add(waiting);
            lane.waitingBytes += waiting.bytes();
            waitingBytes += waiting.bytes();
        } else {
            lane.dropped++;
        }
        return false;
    }

    /**
     * Returns the client's recently dropped reads as an equivalent number of requests. The count decays on every tick
     * by half the reads that fit into the client's share, because a replica that is slower than the quorum regularly
     * drops reads of correct clients.
     */
    int inVain(int client) {
        Lane lane = lanes.get(client);
        return lane == null ? 0 : lane.dropped / READS_PER_REQUEST;
    }

    private boolean isRoomFor(Lane lane) {
        return taken < bytesMax && lane.taken < part();
    }

    private long part() {
        long clients = Math.max(servedBefore, Math.max(1, busy / SMOOTHING));
        return Math.max(partMin, bytesMax / clients);
    }

    /** Charges a read of {@code bytes} to the client. */
    void take(int client, int bytes) {
        take(lanes.computeIfAbsent(client, other -> new Lane()), bytes);
    }

    private void take(Lane lane, int bytes) {
        lane.taken += READ_BYTES + bytes;
        taken += READ_BYTES + bytes;
    }

    /**
     * Refills the budget and runs as many queued reads as it allows.
     *
     * @param answer runs a query and returns its cost in bytes
     */
    void tick(ToIntFunction<Effect.Query> answer) {
        tick++;
        servedBefore = served.size();
        busy += servedBefore - busy / SMOOTHING;
        served.clear();
        lastServed = -1;
        taken = Math.max(0, taken - bytesMax);
        long part = part();
        int forgotten = (int) Math.max(1, part / READ_BYTES / 2);
        lanes.values().removeIf(lane -> {
            lane.taken = Math.max(0, lane.taken - part);
            while (!lane.waiting.isEmpty() && tick - lane.waiting.element().since() > patienceTicks) {
                next(lane);
                lane.dropped++;
            }
            lane.dropped = Math.max(0, lane.dropped - forgotten);
            return lane.taken == 0 && lane.dropped == 0 && lane.waiting.isEmpty();
        });
        List<Integer> turns = new ArrayList<>(lanes.tailMap(first).keySet());
        turns.addAll(lanes.headMap(first).keySet());
        for (int client : turns) {
            Lane lane = lanes.get(client);
            while (lane != null && !lane.waiting.isEmpty() && isRoomFor(lane)) {
                take(lane, answer.applyAsInt(next(lane)));
            }
            if (taken >= bytesMax) {
                first = client + 1;
                return;
            }
        }
    }

    private Effect.Query next(Lane lane) {
        Waiting next = lane.waiting.remove();
        lane.waitingBytes -= next.bytes();
        waitingBytes -= next.bytes();
        return next.query();
    }

    /** Drops all queued reads. */
    void drop() {
        lanes.clear();
        waitingBytes = 0;
    }
}
