package io.pbft.replica.core.checkpoint;

/**
 * Decides whether a state transfer is urgent. The bulk of a large state can be fetched slowly, which leaves CPU time to
 * the peers that are serving clients. The changes that they make in the meantime must be fetched quickly, or the
 * replica never catches up. Time is passed in as ticks. Not thread-safe.
 */
public final class TransferUrgency {
    /** The bytes that are always fetched at full speed, because throttling so little would cost more than it saves. */
    public static final long UNTHROTTLED_BYTES = 8L << 20;

    /** If no newer target appears for this long, the peers are nearly idle or are waiting for this replica. */
    public static final int PEERS_IDLE_MILLIS = 2_000;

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
    private final long peersIdleTicks;

    /** When the current target was adopted, and when a target was last announced. */
    private long targetAdoptedTick;

    private long targetAnnouncedTick;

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
        this.peersIdleTicks = ticks(PEERS_IDLE_MILLIS, tickMillis);
    }

    private static long ticks(int millis, int tickMillis) {
        return Math.max(2, millis / tickMillis);
    }

    /** Records that a new target was announced, which the transfer may adopt later. */
    public void onTargetAnnounced(long tick) {
        targetAnnouncedTick = tick;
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

    /**
     * Returns whether the transfer should run unthrottled.
     *
     * @param bytes the bytes received since the transfer started
     */
    public boolean isUnthrottled(long tick, long bytes) {
        boolean alone = tick - targetAnnouncedTick >= peersIdleTicks;
        return urgent || alone || bytes < UNTHROTTLED_BYTES;
    }
}
