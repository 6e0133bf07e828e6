package io.pbft.simulator.byzantine;

import org.jspecify.annotations.Nullable;

/**
 * Detects an attack that blocks or loops inside a library, which the step counter cannot see. It also detects a series of
 * slow calls. It counts samples instead of reading a clock, so a suspended JVM does not trigger it. Thread-safe.
 */
final class AttackWatchdog {
    static final int SECONDS_MAX = 10;
    private static final int SAMPLES_PER_SECOND = 10;

    /** An attack that completes this many calls within the limit is merely busy. */
    private static final int CALLS_MIN = 1_000;

    private @Nullable Runnable onTimeout;
    private int calls;
    private boolean isSampling;

    /** Marks the start of a call. If the limit expires during this call, a different thread runs {@code action}. */
    synchronized void enter(Runnable action) {
        onTimeout = action;
        calls++;
        if (!isSampling) {
            isSampling = true;
            calls = 0;
            Thread sampler = new Thread(this::sample, "attack-watchdog");
            sampler.setDaemon(true);
            sampler.start();
        }
    }

    synchronized void exit() {
        onTimeout = null;
    }

    /** Ends only between two calls, because {@link #enter} starts the next sampler. */
    private void sample() {
        int samples = 0;
        Runnable action;
        do {
            try {
                Thread.sleep(1_000 / SAMPLES_PER_SECOND);
            } catch (InterruptedException e) {
                return;
            }
            synchronized (this) {
                action = onTimeout;
                if (action == null) {
                    isSampling = false;
                    return;
                } else if (calls >= CALLS_MIN) {
                    calls = 0;
                    samples = 0;
                }
            }
        } while (++samples < SECONDS_MAX * SAMPLES_PER_SECOND);
        action.run();
    }
}
