package io.pbft.replica.core.state;

import java.util.TreeMap;

/**
 * Limits the work that one replica or client can cause with requests, because a request of a few bytes may cost megabytes.
 * Work is measured in bytes that are read, hashed or sent. Each requester may use {@link #BYTES_MAX} in a burst and
 * {@link #BYTES_PER_MILLI} afterwards. That is more than a cluster orders in the same time, so a lagging replica catches
 * up. NOT thread-safe.
 */
public final class AnswerQuota {
    /** The burst size. The last response of a burst may exceed it. */
    public static final long BYTES_MAX = 4L << 20;

    public static final long BYTES_PER_MILLI = 64L << 10;

    private final ReplicaState state;
    private final int scale;

    /** The bytes charged to each requester. */
    private final TreeMap<Integer, Drawn> drawn = new TreeMap<>();

    private record Drawn(long bytes, long tick) {}

    public AnswerQuota(ReplicaState state) {
        this(state, 1);
    }

    /** Creates a quota with {@code scale} times the usual burst and rate. */
    public AnswerQuota(ReplicaState state, int scale) {
        this.state = state;
        this.scale = scale;
    }

    public boolean isLeft(int asker) {
        return bytes(asker) < BYTES_MAX * scale;
    }

    public void draw(int asker, long bytes) {
        drawn.put(asker, new Drawn(bytes(asker) + bytes, state.tick()));
    }

    private long bytes(int asker) {
        Drawn before = drawn.get(asker);
        if (before == null) {
            return 0;
        }
        long ranOff = (state.tick() - before.tick()) * state.parameters.tickMillis() * BYTES_PER_MILLI * scale;
        return Math.max(0, before.bytes() - ranOff);
    }
}
