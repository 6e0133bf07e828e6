package io.pbft.transport;

import java.util.random.RandomGenerator;

/**
 * Capped exponential backoff for reconnections. Each delay is drawn at random from the upper half of the current
 * interval, so that peers do not reconnect to a node in lockstep. Not thread-safe.
 */
final class Backoff {
    private final int millisMin;
    private final int millisMax;
    private final RandomGenerator random;
    private int spanMillis;

    Backoff(int millisMin, int millisMax, RandomGenerator random) {
        this.millisMin = millisMin;
        this.millisMax = millisMax;
        this.random = random;
        this.spanMillis = millisMin;
    }

    /** Returns the next delay in milliseconds. */
    int nextMillis() {
        int half = spanMillis / 2;
        int pause = spanMillis - random.nextInt(half + 1);
        spanMillis = (int) Math.min(2L * spanMillis, millisMax);
        return pause;
    }

    /** Resets the backoff if a closed connection lasted for at least the maximum delay. */
    void connectionLived(long livedMillis) {
        if (livedMillis >= millisMax) {
            spanMillis = millisMin;
        }
    }
}
