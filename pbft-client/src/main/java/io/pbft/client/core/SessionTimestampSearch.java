package io.pbft.client.core;

import io.pbft.protocol.Outcome;

/**
 * Searches for an acceptable session timestamp if the local clock disagrees with the cluster. The timestamp must be
 * later than those rejected as expired and earlier than those rejected as being in the future. The search doubles its
 * step until it has both bounds, and then bisects. Not thread-safe.
 */
final class SessionTimestampSearch {
    private static final long FIRST_STEP_MILLIS = 1_000;

    private static final long NONE = -1;

    private long lowerBoundMillis = NONE;
    private long upperBoundMillis = NONE;
    private long stepMillis = FIRST_STEP_MILLIS;

    /** Resets the search after a session was accepted, and returns whether the first attempt succeeded. */
    boolean reset() {
        boolean first = lowerBoundMillis == NONE && upperBoundMillis == NONE;
        lowerBoundMillis = NONE;
        upperBoundMillis = NONE;
        stepMillis = FIRST_STEP_MILLIS;
        return first;
    }

    /**
     * Returns the timestamp to try after a rejection.
     *
     * @param agreedMillis the agreed time of the rejection, or 0 if unknown
     */
    long nextAfterRejection(Outcome refusal, long refusedMillis, long agreedMillis) {
        if (refusal == Outcome.SESSION_IN_FUTURE) {
            upperBoundMillis = refusedMillis;
        } else {
            lowerBoundMillis = Math.max(lowerBoundMillis, refusedMillis);
        }
        if (upperBoundMillis != NONE && lowerBoundMillis != NONE && upperBoundMillis - lowerBoundMillis <= 1) {
            // The upper bound is outdated, because the agreed time has advanced since that rejection.
            upperBoundMillis = NONE;
            stepMillis = FIRST_STEP_MILLIS;
        }
        if (upperBoundMillis == NONE) {
            long next = Math.max(lowerBoundMillis + stepMillis, agreedMillis);
            stepMillis *= 2;
            return next;
        }
        // Use the agreed time only if it is well past the expired timestamp; a slight advance would fail again.
        if (agreedMillis >= lowerBoundMillis + FIRST_STEP_MILLIS && agreedMillis < upperBoundMillis) {
            return agreedMillis;
        }
        return lowerBoundMillis == NONE
                ? upperBoundMillis / 2
                : lowerBoundMillis + (upperBoundMillis - lowerBoundMillis) / 2;
    }
}
