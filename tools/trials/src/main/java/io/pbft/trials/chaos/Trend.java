package io.pbft.trials.chaos;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Decides whether a measured quantity keeps growing. It splits the samples into thirds and compares their minima, so
 * neither peaks nor a single step count as growth. Thread-safe.
 */
final class Trend {
    private static final int SAMPLES_MIN = 6;

    private final String name;
    private final long tolerance;
    private final Duration spanMin;
    private final List<Long> samples = new ArrayList<>();
    private long firstNanos;
    private long lastNanos;

    /**
     * @param tolerance the rise from one third to the next that is acceptable
     * @param spanMin the time that the samples must cover, because a server grows while its caches fill
     */
    Trend(String name, long tolerance, Duration spanMin) {
        this.name = name;
        this.tolerance = tolerance;
        this.spanMin = spanMin;
    }

    synchronized void add(long nanos, long value) {
        firstNanos = samples.isEmpty() ? nanos : firstNanos;
        lastNanos = nanos;
        samples.add(value);
    }

    synchronized boolean canJudge() {
        return samples.size() >= SAMPLES_MIN && lastNanos - firstNanos >= spanMin.toNanos();
    }

    synchronized void check() {
        if (canJudge() && minimum(1) - minimum(0) > tolerance && minimum(2) - minimum(1) > tolerance) {
            throw new Violation(Violation.Check.GROWTH, "Steady growth of " + describe());
        }
    }

    synchronized String describe() {
        return name + ": " + (canJudge() ? minimum(0) + ", " + minimum(1) + ", " + minimum(2) : "NOT JUDGED");
    }

    private long minimum(int third) {
        return Collections.min(samples.subList(third * samples.size() / 3, (third + 1) * samples.size() / 3));
    }
}
