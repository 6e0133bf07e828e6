package io.pbft.cli.demo;

import com.google.errorprone.annotations.concurrent.GuardedBy;

/**
 * Measures the longest interval in which no write completed. Reads are excluded, because a quorum can answer them
 * during a view change. Thread-safe.
 */
final class PauseMeter {
    @GuardedBy("this")
    private long lastReplyNanos;

    @GuardedBy("this")
    private long longestNanos;

    /** Starts a new measurement. */
    synchronized void reset() {
        lastReplyNanos = System.nanoTime();
        longestNanos = 0;
    }

    synchronized void recordReply() {
        long now = System.nanoTime();
        longestNanos = Math.max(longestNanos, now - lastReplyNanos);
        lastReplyNanos = now;
    }

    /** Returns the longest pause since the last reset, including a pause that is still in progress. */
    synchronized double longestMillis() {
        return Math.max(longestNanos, System.nanoTime() - lastReplyNanos) / 1e6;
    }
}
