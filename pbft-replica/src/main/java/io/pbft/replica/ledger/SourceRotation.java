package io.pbft.replica.ledger;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Decides in which order the copier tries its sources. A source stays first while it supplies data quickly. After a slow
 * attempt it loses turns in proportion to the time that it took, so that neither a dead nor a deliberately slow source
 * can set the pace. Thread-safe, but attempts must not overlap.
 */
final class SourceRotation {
    static final long SLOW_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The multiples of a slow attempt's duration by which a source moves back, with and without progress. */
    static final int SLOW_PENALTY = 10;

    private static final int TIMEOUT_PENALTY = 50;

    private final LongSupplier nanoClock;
    private final long originNanos;

    /** The time of each source's next turn. A source without one comes first. */
    private final Map<LedgerSource, Long> turns = new WeakHashMap<>();

    private long lastTurn;
    private long startNanos;
    private boolean yielded;

    SourceRotation(LongSupplier nanoClock) {
        this.nanoClock = nanoClock;
        this.originNanos = nanoClock.getAsLong();
    }

    synchronized List<LedgerSource> order(List<LedgerSource> sources) {
        return sources.stream()
                .sorted(Comparator.comparingLong(source -> turns.getOrDefault(source, 0L)))
                .toList();
    }

    synchronized void startAttempt() {
        startNanos = nanoClock.getAsLong();
        yielded = false;
    }

    /** Makes the source of the current attempt give way to the others, even if it makes progress. */
    synchronized void yieldTurn() {
        yielded = true;
    }

    synchronized void endAttempt(LedgerSource source, boolean progress) {
        long now = nanoClock.getAsLong();
        long nanos = now - startNanos;
        lastTurn = Math.max(lastTurn + 1, now - originNanos);
        if (nanos > SLOW_NANOS) {
            turns.put(source, lastTurn + nanos * (progress ? SLOW_PENALTY : TIMEOUT_PENALTY));
        } else if (yielded || !progress) {
            turns.put(source, lastTurn);
        }
    }
}
