package io.pbft.client.runtime;

import static io.pbft.client.core.Input.SessionStarted.RANDOM_BITS;

import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Generates session epochs from a 44-bit Unix timestamp in milliseconds and 20 random bits. Epochs increase unless the
 * replicas reject one. Two processes with the same key collide only if they start a session in the same millisecond and
 * draw the same 20 bits. Not thread-safe.
 */
public final class SessionEpochs {
    /** A larger difference between the wall and monotonic clocks indicates a clock step or a suspended machine. */
    private static final long CLOCK_STEP_MILLIS_MIN = 1_000;

    private final Random random;
    private final LongSupplier wallMillis;
    private final LongSupplier nanoTime;
    private long lastEpoch;

    /** The offset from the local clock to a time that the replicas accept. */
    private long clockOffsetMillis;

    private long lastWallMillis;
    private long lastMonotonicNanos;

    public SessionEpochs(ClientClock clock) {
        this.random = clock.random();
        this.wallMillis = clock.wallMillis();
        this.nanoTime = clock.monotonicNanos();
        this.lastWallMillis = wallMillis.getAsLong();
        this.lastMonotonicNanos = nanoTime.getAsLong();
    }

    public long next() {
        lastEpoch = Math.max(lastEpoch + 1, randomEpochAt(wallMillis.getAsLong() + clockOffsetMillis));
        return lastEpoch;
    }

    /** Returns an epoch at the given time after the replicas rejected the previous one, and retains the offset. */
    public long nextAt(long millis) {
        clockOffsetMillis = millis - wallMillis.getAsLong();
        long randomEpoch = randomEpochAt(millis);
        lastEpoch = randomEpoch == lastEpoch ? lastEpoch + 1 : randomEpoch;
        return lastEpoch;
    }

    private long randomEpochAt(long millis) {
        return millis << RANDOM_BITS | random.nextInt(1 << RANDOM_BITS);
    }

    /** Returns whether the wall clock has been stepped since the previous call. */
    public boolean hasClockStepped() {
        long nowMillis = wallMillis.getAsLong();
        long nowNanos = nanoTime.getAsLong();
        long passedMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - lastMonotonicNanos);
        boolean stepped = Math.abs(nowMillis - lastWallMillis - passedMillis) > CLOCK_STEP_MILLIS_MIN;
        lastWallMillis = nowMillis;
        lastMonotonicNanos = nowNanos;
        return stepped;
    }
}
