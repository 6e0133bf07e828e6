package io.pbft.cli.demo;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Distinguishes slow work from stalled work. Work is stalled if its progress counter has not reached a new maximum
 * within the timeout, so a counter that falls and recovers does not extend the wait. Not thread-safe.
 */
final class StallDetector {
    private final long timeoutNanos;
    private final LongSupplier nanoClock;
    private long highestProgress = Long.MIN_VALUE;
    private long lastProgressNanos;

    /** Starts the timeout. The clock is a monotonic source such as {@link System#nanoTime}. */
    StallDetector(Duration timeout, LongSupplier nanoClock) {
        this.timeoutNanos = timeout.toNanos();
        this.nanoClock = nanoClock;
        this.lastProgressNanos = nanoClock.getAsLong();
    }

    /** Records the current value of the progress counter and returns whether the work is stalled. */
    boolean isStalled(long progress) {
        long now = nanoClock.getAsLong();
        if (progress > highestProgress) {
            highestProgress = progress;
            lastProgressNanos = now;
        }
        return now - lastProgressNanos > timeoutNanos;
    }
}
