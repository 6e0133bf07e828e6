package io.pbft.trials.chaos;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/** Checks that each client completes a write at least once per {@link #LIMIT} while a quorum is healthy. Thread-safe. */
final class PauseCheck {
    static final Duration LIMIT = Duration.ofSeconds(30);

    private final LongSupplier nanos;
    private final Map<String, Long> waitingSince = new TreeMap<>();
    private boolean suspended = true;
    private long longestNanos;
    private String slowest = "";

    /** Creates a suspended check. */
    PauseCheck(LongSupplier nanos) {
        this.nanos = nanos;
    }

    /** Records that a client has started or has completed a write. */
    synchronized void onProgress(String client) {
        measure();
        waitingSince.put(client, nanos.getAsLong());
    }

    /** Stops the clock, because the trial is about to disable more than f replicas. */
    synchronized void suspend() {
        measure();
        suspended = true;
    }

    synchronized void resume() {
        waitingSince.replaceAll((client, since) -> nanos.getAsLong());
        suspended = false;
    }

    /** Returns whether every client has completed a write since the given time. */
    synchronized boolean allProgressedSince(long sinceNanos) {
        return waitingSince.values().stream().allMatch(since -> since - sinceNanos > 0);
    }

    synchronized boolean noneProgressedFor(Duration time) {
        return waitingSince.values().stream().allMatch(since -> nanos.getAsLong() - since > time.toNanos());
    }

    synchronized void check() {
        measure();
        if (longestNanos > LIMIT.toNanos()) {
            throw new Violation(
                    Violation.Check.PAUSE,
                    slowest + " completed no write for " + LIMIT.toSeconds() + " s although a quorum was healthy");
        }
    }

    synchronized Duration longest() {
        return Duration.ofNanos(longestNanos);
    }

    private void measure() {
        waitingSince.forEach((client, since) -> {
            long waited = nanos.getAsLong() - since;
            if (!suspended && waited > longestNanos) {
                longestNanos = waited;
                slowest = client;
            }
        });
    }
}
