package io.pbft.client.runtime;

import java.security.SecureRandom;
import java.util.Random;
import java.util.function.LongSupplier;

/**
 * The sources of a client's deadlines and session epochs. The simulator replaces them to run a client in virtual time.
 *
 * @param monotonicNanos the equivalent of {@link System#nanoTime}
 * @param wallMillis the equivalent of {@link System#currentTimeMillis}
 */
public record ClientClock(LongSupplier monotonicNanos, LongSupplier wallMillis, Random random) {
    public static ClientClock system() {
        return new ClientClock(System::nanoTime, System::currentTimeMillis, new SecureRandom());
    }

    public long nanoTime() {
        return monotonicNanos.getAsLong();
    }
}
