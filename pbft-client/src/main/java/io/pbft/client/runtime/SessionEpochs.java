package io.pbft.client.runtime;

import static io.pbft.client.core.Input.SessionBegan.RANDOM_BITS;

import java.security.SecureRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Generates session epochs from a 44-bit Unix timestamp in milliseconds and 20 random bits. Epochs increase unless the
 * replicas reject one. Two processes with the same key collide only if they start a session in the same millisecond and
 * draw the same 20 bits. Not thread-safe.
 */
public final class SessionEpochs {
    /** A larger difference between the wall and monotonic clocks indicates a clock step or a suspended machine. */
    private static final long STEP_MILLIS_MIN = 1_000;

    private final SecureRandom random = new SecureRandom();
    private final LongSupplier wallMillis;
    private final LongSupplier nanoTime;
    private long last;

    /** The offset from the local clock to a time that the replicas accept. */
    private long aheadMillis;

    private long readMillis;
    private long readNanos;

    public SessionEpochs() {
        this(System::currentTimeMillis, System::nanoTime);
    }

    SessionEpochs(LongSupplier wallMillis, LongSupplier nanoTime) {
        this.wallMillis = wallMillis;
        this.nanoTime = nanoTime;
        this.readMillis = wallMillis.getAsLong();
        this.readNanos = nanoTime.getAsLong();
    }

    public long next() {
        last = Math.max(last + 1, draw(wallMillis.getAsLong() + aheadMillis));
        return last;
    }

    /** Returns an epoch at the given time after the replicas rejected the previous one, and retains the offset. */
    public long at(long millis) {
        aheadMillis = millis - wallMillis.getAsLong();
        long drawn = draw(millis);
        last = drawn == last ? last + 1 : drawn;
        return last;
    }

    private long draw(long millis) {
        return millis << RANDOM_BITS | random.nextInt(1 << RANDOM_BITS);
    }

    /** Returns whether the wall clock has been stepped since the previous call. */
    public boolean hasClockStepped() {
        long nowMillis = wallMillis.getAsLong();
        long nowNanos = nanoTime.getAsLong();
        long passedMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - readNanos);
        boolean stepped = Math.abs(nowMillis - readMillis - passedMillis) > STEP_MILLIS_MIN;
        readMillis = nowMillis;
        readNanos = nowNanos;
        return stepped;
    }
}
