package io.pbft.replica.core.checkpoint;

import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import java.util.Arrays;
import java.util.Collections;
import java.util.TreeMap;

/**
 * Decides when the primary orders null requests to reach a checkpoint that a replica waits for (rule: quiet system).
 * For example, a replica that lost its disk votes again only from a stable checkpoint beyond every sequence number that
 * it may have voted on, and a replica that crashed cannot vote in its reserved range ({@link
 * io.pbft.replica.core.Reservation}). Light traffic would take minutes to get there. The primary therefore pads the log
 * if nothing was executed for {@link #QUIET_INTERVALS} status intervals, or if the replica has waited for {@link
 * #WAIT_INTERVALS}. Not thread-safe.
 *
 * <p>Padding cannot affect safety, because a primary may propose a null request at any time. It cannot starve clients,
 * because a pending batch is proposed first. A Byzantine replica can pretend to wait, so each replica has a credit that
 * covers the longest honest wait, two windows and a checkpoint interval, and regains one null request per status
 * interval.
 */
public final class IdleCheckpointTrigger {
    /** Status intervals without execution after which a system is quiet. */
    public static final int QUIET_INTERVALS = 3;

    /** Status intervals that client traffic gets to reach an awaited checkpoint before the primary pads the log. */
    public static final int WAIT_INTERVALS = 10;

    /**
     * No extra checkpoint is granted in the last eighth of the window's last interval, because a repair needs unused
     * sequence numbers within the window. The shares in {@link #tryGrantReservedSeq} cannot ensure that. They are
     * counted only in memory, so a faulty replica gets a new share whenever its peers restart, and could eventually use
     * up the interval.
     */
    private static final int REPAIR_RESERVE_DIVISOR = 8;

    private final ReplicaState state;
    private final long creditMax;
    private final int intervalTicks;

    /** The checkpoint that each replica reports that it is waiting for, or 0 for none. */
    private final long[] awaitedSeqs;

    /** Consecutive status intervals for which each replica has waited for a checkpoint that is not stable yet. */
    private final long[] waitedIntervals;

    private final long[] nullRequestCredits;

    /**
     * The sequence numbers granted in the last interval of the window that starts at {@link #grantsLowWaterMark}, each with the
     * replica that requested it.
     */
    private final TreeMap<Long, Integer> granteeBySeq = new TreeMap<>();

    private long grantsLowWaterMark;

    public IdleCheckpointTrigger(ReplicaState state) {
        this.state = state;
        this.creditMax = 2L * state.parameters.window() + state.parameters.checkpointInterval();
        this.intervalTicks = state.toTicks(state.parameters.statusIntervalMillis());
        this.awaitedSeqs = new long[state.members.idLimit()];
        this.waitedIntervals = new long[state.members.idLimit()];
        this.nullRequestCredits = new long[state.members.idLimit()];
        Arrays.fill(nullRequestCredits, creditMax);
    }

    /**
     * Records that {@code replica} is waiting for a stable checkpoint at or above {@code seq}, or for none if it is 0.
     */
    public void setAwaitedSeq(int replica, long seq) {
        awaitedSeqs[replica] = seq;
    }

    public void tick() {
        if (state.currentTick() % intervalTicks == 0) {
            for (int replica = 0; replica < nullRequestCredits.length; replica++) {
                nullRequestCredits[replica] = Math.min(creditMax, nullRequestCredits[replica] + 1);
                waitedIntervals[replica] =
                        awaitedSeqs[replica] > state.lowWaterMark() ? waitedIntervals[replica] + 1 : 0;
            }
        }
    }

    /** Returns whether to order a null request at {@code seq}. If so, the waiting replica is charged one credit. */
    public boolean tryGrantNullRequest(long seq) {
        boolean quiet =
                state.currentTick() - state.progress.lastProgressTick() >= (long) QUIET_INTERVALS * intervalTicks;
        for (int replica = 0; replica < nullRequestCredits.length; replica++) {
            // While the states differ, no checkpoint becomes stable, so null requests cannot end the wait. They would
            // only use up the rest of the window, in which clients can still be served. A long wait is therefore no
            // reason to pad the log in that case.
            boolean overdue = waitedIntervals[replica] >= WAIT_INTERVALS && !state.statesDiffer();
            if (!quiet && !overdue) {
                continue;
            }
            // A correct replica never waits for a checkpoint that the maximum credit cannot reach.
            boolean isWaiting =
                    awaitedSeqs[replica] - seq <= creditMax && seq <= state.config.checkpointFrom(awaitedSeqs[replica]);
            if (isWaiting && nullRequestCredits[replica] > 0) {
                nullRequestCredits[replica]--;
                return true;
            }
        }
        return false;
    }

    /**
     * Returns whether to order a null request at {@code seq} in the last interval of the window, because a replica
     * needs an extra checkpoint to test whether the states agree again ({@link DivergenceRecovery}).
     */
    public boolean tryGrantExtraCheckpoint(long seq) {
        return seq > DivergenceRecovery.orderingLimitSeq(state) && isAwaited(seq) && tryGrantReservedSeq(seq);
    }

    private boolean isAwaited(long seq) {
        return Arrays.stream(awaitedSeqs).anyMatch(wanted -> wanted == seq);
    }

    /**
     * Returns whether {@code seq}, which lies in the last interval of the window, may be spent on an extra checkpoint,
     * and records the grant. The window does not move while the states differ, so recovery becomes impossible once
     * these sequence numbers are used up. A number is therefore granted only if a replica has requested it in its
     * STATUS, and each replica can request only a fixed share of them. The backups apply the same check as the primary,
     * so a faulty primary cannot use up the interval either.
     */
    public boolean tryGrantReservedSeq(long seq) {
        if (grantsLowWaterMark != state.lowWaterMark()) {
            grantsLowWaterMark = state.lowWaterMark();
            granteeBySeq.clear();
        }
        if (granteeBySeq.containsKey(seq)) {
            return true;
        }
        int interval = state.parameters.checkpointInterval();
        long end = DivergenceRecovery.orderingLimitSeq(state, state.highestKnownStableSeq()) + interval;
        if (seq >= state.eraBoundary() || seq > end - interval / REPAIR_RESERVE_DIVISOR) {
            return false;
        }
        int share = Math.max(1, interval / state.quorum.replicas());
        for (int replica = 0; replica < awaitedSeqs.length; replica++) {
            if (awaitedSeqs[replica] == seq && Collections.frequency(granteeBySeq.values(), replica) < share) {
                granteeBySeq.put(seq, replica);
                return true;
            }
        }
        return false;
    }
}
