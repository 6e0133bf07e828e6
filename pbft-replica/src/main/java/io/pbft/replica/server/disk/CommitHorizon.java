package io.pbft.replica.server.disk;

import java.util.List;
import java.util.OptionalLong;

/**
 * The evidence that a backup is up to date. A quorum sent COMMITs for every acknowledged write, and shares a correct
 * replica with any other quorum. The highest bound within a quorum therefore covers every write of the era that was
 * acknowledged before the bounds were requested.
 *
 * @param nowNanos the reporting replica's monotonic clock
 * @param bounds at most one for each member of {@code era}
 */
public record CommitHorizon(long nowNanos, long era, int quorum, List<Bound> bounds) {
    /** A member's report, requested at {@code requestedNanos}, that it had sent no COMMIT above {@code seq}. */
    public record Bound(long requestedNanos, long seq) {}

    /** Returns a sequence number that covers the writes before {@code nanos}, or empty without a quorum of later bounds. */
    public OptionalLong since(long nanos) {
        return bounds.stream()
                .filter(bound -> bound.requestedNanos - nanos >= 0)
                .mapToLong(Bound::seq)
                .sorted()
                .skip(quorum - 1L)
                .findFirst();
    }
}
