package io.pbft.transport.dial;

import java.util.random.RandomGenerator;

/**
 * Capped exponential backoff for reconnections. Each delay is drawn at random from the upper half of the current
 * interval, so that peers do not reconnect to a node in lockstep. Not thread-safe.
 */
public final class Backoff {
    private final int millisMin;
    private final int millisMax;
    private final RandomGenerator random;
    private int intervalMillis;

    public Backoff(int millisMin, int millisMax, RandomGenerator random) {
        this.millisMin = millisMin;
        this.millisMax = millisMax;
        this.random = random;
        this.intervalMillis = millisMin;
    }

    /** Returns the next delay in milliseconds. */
    public int nextMillis() {
        int half = intervalMillis / 2;
        int pause = intervalMillis - random.nextInt(half + 1);
        intervalMillis = (int) Math.min(2L * intervalMillis, millisMax);
        return pause;
    }

    /** Resets the backoff if a closed connection lasted for at least the maximum delay. */
    public void onConnectionClosed(long livedMillis) {
        if (livedMillis >= millisMax) {
            intervalMillis = millisMin;
        }
    }
}
