package io.pbft.replica.core.checkpoint;

/**
 * When a replica that fetches a state has no time to lose. Most of a large state can wait while the others go on, who may need
 * the same processors. What they have changed since cannot: it changes again. Time is told to it in ticks. NOT thread-safe.
 */
public final class FetchHaste {
    /** So much is fetched at once: to wait for turns would take longer than it costs others. */
    public static final long SMALL_BYTES = 8L << 20;

    /** Where no later target is named for so long, the others have little to do, or wait for this replica. */
    public static final int ALONE_MILLIS = 2_000;

    /** A state that is wanted so soon after the last one came is what the others have done meanwhile. */
    static final int SOON_MILLIS = 10_000;

    /** What must have come of the entries that were missing, as a part of them, when a target is given up after a while. */
    private static final int NEARER_PART = 16;

    /**
     * For how many round trips an urgent target is kept to. The tree is fetched a level at a time, and a source that is far away
     * would otherwise never come to the end of one.
     */
    static final int KEPT_ROUND_TRIPS = 8;

    private final long keptTicks;
    private final long soonTicks;
    private final long aloneTicks;

    /** When the present target began, and when one was last named. */
    private long targetTick;

    private long namedTick;

    /** When the last state was there; negative: none has been. */
    private long installedTick = -1;

    /** Entries that were missing when this was last looked at, as a target was given up, and when that was. */
    private long missingBefore = Long.MAX_VALUE;

    private long lookedTick;

    /** The least that was missing of any target since then: a later one begins with all of it, until it finds what is here. */
    private long missingLeast = Long.MAX_VALUE;

    /**
     * Whether no time is to be lost: a state came a moment ago, and what the others have done since is missing; or targets pass
     * and it comes no nearer.
     */
    private boolean urgent;

    /** @param keptMillis for how long a target is kept to when there are later ones */
    public FetchHaste(int tickMillis, int keptMillis) {
        this.keptTicks = ticks(keptMillis, tickMillis);
        this.soonTicks = ticks(SOON_MILLIS, tickMillis);
        this.aloneTicks = ticks(ALONE_MILLIS, tickMillis);
    }

    private static long ticks(int millis, int tickMillis) {
        return Math.max(2, millis / tickMillis);
    }

    /** The others have a target for it, which it may take up later. */
    public void named(long tick) {
        namedTick = tick;
    }

    /** It begins to fetch a state. */
    public void begins(long tick) {
        urgent = installedTick >= 0 && tick - installedTick < soonTicks;
        missingBefore = Long.MAX_VALUE;
        missingLeast = Long.MAX_VALUE;
        lookedTick = tick;
        targetTick = tick;
    }

    /**
     * It takes up a later target. One that passed in a moment says nothing of how fast a state comes.
     *
     * @param missing entries of the one before that have not come; negative: that is not known, as its root has not
     */
    public void goesOn(long tick, long missing) {
        targetTick = tick;
        if (missing >= 0) {
            missingLeast = Math.min(missingLeast, missing);
        }
        if (tick - lookedTick >= soonTicks) {
            boolean isFirst = missingBefore == Long.MAX_VALUE;
            urgent |= !isFirst && missingLeast > missingBefore - missingBefore / NEARER_PART;
            missingBefore = missingLeast;
            missingLeast = Long.MAX_VALUE;
            lookedTick = tick;
        }
    }

    /** A state is here. */
    public void installed(long tick) {
        installedTick = tick;
    }

    /**
     * Whether there is time to go on with the present target although there is a later one.
     *
     * @param roundTrip what sources usually take to answer, in ticks
     */
    public boolean allowsToKeep(long tick, long roundTrip) {
        return tick - targetTick < (urgent ? Math.min(keptTicks, KEPT_ROUND_TRIPS * roundTrip) : keptTicks);
    }

    /**
     * Whether there is no reason to leave the processors to others.
     *
     * @param bytes what has come since the transfer began
     */
    public boolean hurries(long tick, long bytes) {
        boolean alone = tick - namedTick >= aloneTicks;
        return urgent || alone || bytes < SMALL_BYTES;
    }
}
