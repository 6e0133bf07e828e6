package io.pbft.replica.core.state;

import java.util.TreeMap;

/**
 * Limits the work that one replica or client can cause with requests, because a request of a few bytes may cost megabytes.
 * Work is measured in bytes that are read, hashed or sent. Each requester may use {@link #BURST_BYTES} in a burst and
 * {@link #BYTES_PER_MILLI} afterwards. That is more than a cluster orders in the same time, so a lagging replica catches
 * up. NOT thread-safe.
 */
public final class ResponseQuota {
    /** The burst size. The last response of a burst may exceed it. */
    public static final long BURST_BYTES = 4L << 20;

    public static final long BYTES_PER_MILLI = 64L << 10;

    private final ReplicaState state;
    private final int scale;

    /** The bytes charged to each requester. */
    private final TreeMap<Integer, Usage> usageByRequester = new TreeMap<>();

    private record Usage(long bytes, long tick) {}

    public ResponseQuota(ReplicaState state) {
        this(state, 1);
    }

    /** Creates a quota with {@code scale} times the usual burst and rate. */
    public ResponseQuota(ReplicaState state, int scale) {
        this.state = state;
        this.scale = scale;
    }

    public boolean hasCapacity(int requester) {
        return usedBytes(requester) < BURST_BYTES * scale;
    }

    public void charge(int requester, long bytes) {
        usageByRequester.put(requester, new Usage(usedBytes(requester) + bytes, state.currentTick()));
    }

    private long usedBytes(int requester) {
        Usage before = usageByRequester.get(requester);
        if (before == null) {
            return 0;
        }
        long drainedBytes =
                (state.currentTick() - before.tick()) * state.parameters.tickMillis() * BYTES_PER_MILLI * scale;
        return Math.max(0, before.bytes() - drainedBytes);
    }
}
