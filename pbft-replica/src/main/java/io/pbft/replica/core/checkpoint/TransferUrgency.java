package io.pbft.replica.core.checkpoint;

/**
 * Decides how long a state transfer stays with its target after the peers have created a newer checkpoint. A transfer
 * normally stays as long as the peers retain the target, so that it fetches their later changes only once. An urgent
 * transfer follows the newest checkpoint instead, because the replica would otherwise install one outdated state after
 * another. Time is passed in as ticks. Not thread-safe.
 */
public final class TransferUrgency {
    /** A transfer that starts this soon after the previous one fetches only the changes made in the meantime. */
    static final int FOLLOW_UP_MILLIS = 10_000;

    /** A transfer counts as converging if the number of missing entries shrinks by at least 1/16 between checks. */
    private static final int CONVERGENCE_DIVISOR = 16;

    /**
     * The round trips for which an urgent transfer stays with its target although a newer one exists. A transfer
     * fetches the state's hash tree level by level, with one round trip per level. If it switched to every new
     * checkpoint immediately, a transfer from a distant source would start again at the root before it reached the
     * leaves.
     */
    static final int TARGET_HOLD_ROUND_TRIPS = 8;

    private final long targetHoldTicks;
    private final long followUpTicks;

    /** When the current target was adopted. */
    private long targetAdoptedTick;

    /** When the last transfer finished, or a negative value if none has. */
    private long lastFinishedTick = -1;

    /** The number of missing entries at the last convergence check, and the time of that check. */
    private long missingAtLastCheck = Long.MAX_VALUE;

    private long lastCheckTick;

    /**
     * The fewest missing entries of any target since the last check. The minimum is used because a new target starts
     * with all entries missing until the local ones are found.
     */
    private long fewestMissingEntries = Long.MAX_VALUE;

    /** Whether the transfer is urgent, because it closely follows the previous transfer or is not converging. */
    private boolean urgent;

    /**
     * Creates the policy for one replica.
     *
     * @param targetHoldMillis how long a transfer stays with its target after a newer one appears
     */
    public TransferUrgency(int tickMillis, int targetHoldMillis) {
        this.targetHoldTicks = ticks(targetHoldMillis, tickMillis);
        this.followUpTicks = ticks(FOLLOW_UP_MILLIS, tickMillis);
    }

    private static long ticks(int millis, int tickMillis) {
        return Math.max(2, millis / tickMillis);
    }

    public void onTransferStarted(long tick) {
        urgent = lastFinishedTick >= 0 && tick - lastFinishedTick < followUpTicks;
        missingAtLastCheck = Long.MAX_VALUE;
        fewestMissingEntries = Long.MAX_VALUE;
        lastCheckTick = tick;
        targetAdoptedTick = tick;
    }

    /**
     * Records a switch to a newer target. Convergence is checked at most once per {@link #FOLLOW_UP_MILLIS}, because a
     * short-lived target reveals little about the transfer rate.
     *
     * @param missing the entries of the previous target that were not fetched, or a negative value if its root never
     *     arrived
     */
    public void onRetarget(long tick, long missing) {
        targetAdoptedTick = tick;
        if (missing >= 0) {
            fewestMissingEntries = Math.min(fewestMissingEntries, missing);
        }
        if (tick - lastCheckTick >= followUpTicks) {
            boolean isFirst = missingAtLastCheck == Long.MAX_VALUE;
            urgent |= !isFirst && fewestMissingEntries > missingAtLastCheck - missingAtLastCheck / CONVERGENCE_DIVISOR;
            missingAtLastCheck = fewestMissingEntries;
            fewestMissingEntries = Long.MAX_VALUE;
            lastCheckTick = tick;
        }
    }

    public void onTransferFinished(long tick) {
        lastFinishedTick = tick;
    }

    /**
     * Returns whether the transfer may stay with its current target although a newer one exists.
     *
     * @param roundTrip the typical response time of the sources, in ticks
     */
    public boolean mayKeepTarget(long tick, long roundTrip) {
        return tick - targetAdoptedTick
                < (urgent ? Math.min(targetHoldTicks, TARGET_HOLD_ROUND_TRIPS * roundTrip) : targetHoldTicks);
    }
}
