package io.pbft.replica.core.ordering;

import io.pbft.replica.core.state.ReplicaState;
import java.util.TreeMap;

/**
 * Requests that clients brought and that had nothing to wait for: executed before, known already, or refused. Each costs a
 * signature all the same, and nothing else limits them. A correct client repeats some after a pause. So they count as if they
 * waited, until {@link #FORGOTTEN_PER_SECOND} have been forgotten in each second. NOT thread-safe.
 */
public final class RedundantRequestMeter {
    public static final int FORGOTTEN_PER_SECOND = 500;

    /** Of each that is not forgotten yet there may be a part left. */
    private static final int THOUSANDTHS = 1_000;

    private final ReplicaState state;
    private final TreeMap<Integer, Brought> byClient = new TreeMap<>();

    /** How much counted at that tick. */
    private record Brought(long thousandths, long tick) {}

    public RedundantRequestMeter(ReplicaState state) {
        this.state = state;
    }

    public void add(int client) {
        byClient.put(client, new Brought(thousandths(client) + THOUSANDTHS, state.tick));
    }

    public int of(int client) {
        return (int) (thousandths(client) / THOUSANDTHS);
    }

    private long thousandths(int client) {
        Brought before = byClient.get(client);
        if (before == null) {
            return 0;
        }
        long millis = (state.tick - before.tick()) * state.parameters.tickMillis();
        // A thousandth in a millisecond is one in a second.
        return Math.max(0, before.thousandths() - millis * FORGOTTEN_PER_SECOND);
    }
}
