package io.pbft.replica.core.ordering;

import io.pbft.replica.core.state.ReplicaState;
import java.util.TreeMap;

/**
 * Counts each client's redundant requests, which are already executed, already queued or rejected. Not thread-safe.
 *
 * <p>A replica stops reading from a client that has too many queued requests. Redundant requests never enter the queue,
 * so a client could send them without limit, although each one costs a signature verification. This count is therefore
 * added to the client's queued requests. It decays by {@link #DECAY_PER_SECOND} per second, which leaves room for a
 * correct client's retransmissions.
 */
public final class RedundantRequestMeter {
    public static final int DECAY_PER_SECOND = 500;

    /** Counts are stored in thousandths of a request, so that they can decay gradually. */
    private static final int THOUSANDTHS_PER_REQUEST = 1_000;

    private final ReplicaState state;
    private final TreeMap<Integer, DecayingCount> byClient = new TreeMap<>();

    /** A client's count as of the given tick. */
    private record DecayingCount(long thousandths, long tick) {}

    public RedundantRequestMeter(ReplicaState state) {
        this.state = state;
    }

    public void add(int client) {
        byClient.put(
                client, new DecayingCount(decayedThousandths(client) + THOUSANDTHS_PER_REQUEST, state.currentTick()));
    }

    public int count(int client) {
        return (int) (decayedThousandths(client) / THOUSANDTHS_PER_REQUEST);
    }

    private long decayedThousandths(int client) {
        DecayingCount before = byClient.get(client);
        if (before == null) {
            return 0;
        }
        long millis = (state.currentTick() - before.tick()) * state.parameters.tickMillis();
        // One request per second equals one thousandth per millisecond.
        return Math.max(0, before.thousandths() - millis * DECAY_PER_SECOND);
    }
}
