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
 * Bounds what clients read outside of the order between two ticks, in bytes of results, with equal parts for all that are
 * busy. To read, hash, encrypt and send a large result takes a replica as long as to order many operations: without a bound one
 * client that does nothing but read leaves the others half of what they had.
 *
 * <p>A read for which there is no room waits for the next tick, and is answered from the state of that moment; but only as long
 * as its client waits for it, too. What waits longer, or exceeds the room for it, is dropped: its client has it ordered. NOT
 * thread-safe.
 */
final class ReadRoom {
    /** Of all clients together. The last result may exceed it; then there is less room the next time. */
    static final long BYTES_MAX = 2L << 20;

    /** Of one client, however many are busy. */
    static final long PART_MIN = 128L << 10;

    /** What a result takes besides its bytes: to find it, and to send it. */
    static final int READ_BYTES = 1 << 10;

    /** What waits of one client, in bytes of operations, with {@link #READ_BYTES} for each. */
    static final long WAITING_BYTES_MAX = 4L << 20;

    static final long ALL_WAITING_BYTES_MAX = 32L << 20;

    /** So many reads cost a replica about as much to take in as one request with its signature. */
    static final int READS_PER_REQUEST = 16;

    /** Over how many ticks it is averaged who is busy. */
    private static final int SMOOTHING = 16;

    /** @param since the tick in which it came */
    private record Waiting(Effect.Query query, long since) {
        int bytes() {
            return READ_BYTES + query.operation().size();
        }
    }

    private static final class Lane {
        final ArrayDeque<Waiting> waiting = new ArrayDeque<>();
        long waitingBytes;

        /** What it has read, less its part for each tick since. */
        long taken;

        /** Its reads that were dropped, and are not forgotten yet. */
        int dropped;
    }

    /** Of clients that have read something lately. */
    private final TreeMap<Integer, Lane> lanes = new TreeMap<>();

    private final long bytesMax;
    private final long partMin;
    private final long patienceTicks;
    private long taken;
    private long waitingBytes;
    private long tick;

    /** The client with which the next turn begins. */
    private int first;

    private final Set<Integer> served = new HashSet<>();

    /** The last one in there: it often comes again at once. */
    private int lastServed = -1;

    /** How many were served between the last two ticks. */
    private int servedBefore;

    /** {@value #SMOOTHING} times the mean number of clients that are served between two ticks. */
    private long busy;

    /** Clients wait for a quarter of the request timeout before they have a read ordered: half of that is for the way. */
    ReadRoom(ProtocolParameters parameters, long bytesMax) {
        this.bytesMax = bytesMax;
        this.partMin = Math.min(PART_MIN, bytesMax);
        this.patienceTicks = Math.max(1, parameters.requestTimeoutMillis() / 8 / parameters.tickMillis());
    }

    /** {@code client} is served, whatever it asked for: the room is for it, too. */
    void serves(int client) {
        if (client != lastServed) {
            served.add(client);
            lastServed = client;
        }
    }

    /** Whether {@code query} is to be answered now. Otherwise it waits here, or is dropped. */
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
     * What {@code client} has asked for in vain, counted in requests. With each tick half as many reads are forgotten as its part
     * has room for: a replica that is slower than a quorum drops some of a correct client's all the time.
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

    /** Client {@code client} was answered with {@code bytes}. */
    void take(int client, int bytes) {
        take(lanes.computeIfAbsent(client, other -> new Lane()), bytes);
    }

    private void take(Lane lane, int bytes) {
        lane.taken += READ_BYTES + bytes;
        taken += READ_BYTES + bytes;
    }

    /**
     * Makes room, and has what waits answered as far as it goes.
     *
     * @param answer returns how many bytes the result had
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

    /** Nothing that waits is answered any more. */
    void drop() {
        lanes.clear();
        waitingBytes = 0;
    }
}
