package io.pbft.replica.core.state;

import io.pbft.protocol.message.AwaitedField;
import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;

/**
 * Estimates the current time although some clocks may be faulty. Replicas report their clocks in STATUS messages. Once
 * a quorum of clocks is known, the f lowest and f highest are discarded. The remaining {@link #plausibleRange} lies between the
 * clocks of correct replicas, regardless of what f Byzantine replicas report. Not thread-safe.
 *
 * <p>The agreed time never decreases. If the clocks ran ahead and were then corrected, the agreed time stays constant
 * until they catch up, and operations continue to execute with that time.
 */
public final class ClockEstimator {
    /** The number of readings kept per clock. The median is used, because a message may be delayed. */
    private static final int READINGS_MAX = 5;

    /**
     * The limit on {@link #setExcusedLagMillis}, as a multiple of the allowed clock skew. Without a limit, a faulty
     * primary could order a client's slow operations in order to have ever older timestamps accepted, and hold back the
     * agreed time arbitrarily far.
     */
    private static final long EXCUSED_SKEWS_MAX = 3;

    private final ReplicaState state;

    /** The latest readings of how far each replica's clock was ahead of the local clock, in milliseconds. */
    private final List<List<Long>> offsetReadingsMillis = new ArrayList<>();

    /**
     * The number of status intervals for which a replica's awaited checkpoint stays valid while it reports its clock
     * instead.
     */
    private static final int AWAITED_VALID_INTERVALS = 3;

    private final int statusIntervalTicks;

    /** The checkpoint that each replica last reported as awaited, and when. */
    private final long[] awaitedSeqs;

    private final long[] awaitedReportTicks;

    /** The replicas whose clocks are known to be incorrect. */
    private final TreeSet<Integer> skewedReplicas = new TreeSet<>();

    private long excusedLagMillis;

    /** The range of plausible clock values, relative to the local clock. */
    private record OffsetRange(boolean known, long lowMillis, long highMillis) {
        /** Clamps {@code millis} to this range. */
        long clamp(long millis) {
            return Math.max(lowMillis, Math.min(highMillis, millis));
        }
    }

    /** The range to use until a quorum of clocks is known. It contains only the local clock. */
    private static final OffsetRange LOCAL_CLOCK_ONLY = new OffsetRange(false, 0, 0);

    public ClockEstimator(ReplicaState state) {
        this.state = state;
        this.statusIntervalTicks = state.toTicks(state.parameters.statusIntervalMillis());
        this.awaitedSeqs = new long[state.members.idLimit()];
        this.awaitedReportTicks = new long[state.members.idLimit()];
        for (int replica = 0; replica < state.members.idLimit(); replica++) {
            offsetReadingsMillis.add(new ArrayList<>());
        }
    }

    /**
     * Returns the awaited field for this replica's next STATUS. If it is waiting for checkpoint {@code seq}, the field
     * alternates between that sequence number and the clock. Clock readings must keep flowing, because a replica with
     * a faulty clock rejects all PRE-PREPAREs until it knows a quorum of clocks, and the awaited checkpoint may need its
     * vote.
     */
    public AwaitedField nextAwaitedField(long seq) {
        boolean isClockDue = (state.currentTick() + state.self) / statusIntervalTicks % 2 == 0;
        return state.wallMillis() > 0 && (seq == 0 || isClockDue)
                ? new AwaitedField.ClockReading(state.wallMillis())
                : new AwaitedField.Checkpoint(seq);
    }

    /** Records the checkpoint that a peer is waiting for, which stays valid while the peer reports its clock instead. */
    public void onAwaitedCheckpoint(int replica, long seq) {
        awaitedSeqs[replica] = seq;
        awaitedReportTicks[replica] = state.currentTick();
    }

    public void onClockReading(int replica, long millis, Effects out) {
        if (state.wallMillis() > 0) {
            List<Long> readings = offsetReadingsMillis.get(replica);
            readings.add(millis - state.wallMillis());
            if (readings.size() > READINGS_MAX) {
                readings.remove(0);
            }
            reportSkewedClocks(out);
        }
    }

    /** Returns the checkpoint that a peer has recently reported as awaited, or 0. */
    public long awaitedSeq(int replica) {
        return state.currentTick() - awaitedReportTicks[replica] < (long) AWAITED_VALID_INTERVALS * statusIntervalTicks
                ? awaitedSeqs[replica]
                : 0;
    }

    private boolean hasReading(int replica) {
        return replica == state.self || !offsetReadingsMillis.get(replica).isEmpty();
    }

    private long medianOffsetMillis(int replica) {
        if (replica == state.self) {
            return 0;
        }
        long[] sorted = offsetReadingsMillis.get(replica).stream()
                .mapToLong(Long::longValue)
                .sorted()
                .toArray();
        return sorted[sorted.length / 2];
    }

    private OffsetRange plausibleRange() {
        long[] known = new long[state.members.idLimit()];
        int count = 0;
        for (int replica = 0; replica < known.length; replica++) {
            if (hasReading(replica)) {
                known[count++] = medianOffsetMillis(replica);
            }
        }
        if (count < state.quorum.quorum()) {
            return LOCAL_CLOCK_ONLY;
        }
        Arrays.sort(known, 0, count);
        int faulty = state.quorum.faulty();
        return new OffsetRange(true, known[faulty], known[count - 1 - faulty]);
    }

    /** Returns the timestamp to propose, which is the local time clamped to the plausible range. */
    public long batchTimeMillis() {
        return Math.max(1, state.wallMillis() + plausibleRange().clamp(0));
    }

    /**
     * Returns whether a proposed timestamp is acceptable. It may be ahead of the plausible clocks by at most the
     * configured skew, unless it does not advance the agreed time. It must also not leave the agreed time behind them
     * by more than the skew.
     */
    public boolean isAcceptableTime(long timeMillis) {
        if (state.wallMillis() == 0) {
            return false;
        }
        OffsetRange range = plausibleRange();
        long skewMillis = state.parameters.clockSkewMillis();
        long lowest = state.wallMillis() + Math.min(0, range.lowMillis()) - skewMillis - excusedLagMillis;
        long highest = state.wallMillis() + Math.max(0, range.highMillis()) + skewMillis;
        boolean isNotAdvancing = timeMillis <= state.agreedTimeMillis();
        return (timeMillis <= highest || isNotAdvancing) && Math.max(timeMillis, state.agreedTimeMillis()) >= lowest;
    }

    /**
     * Makes {@link #isAcceptableTime} accept timestamps that are older by up to {@code millis}. A PRE-PREPARE can wait
     * in a queue while a long batch executes. Its timestamp is then old although the primary is correct, and the backup
     * would otherwise refuse to vote for it (rule: execution grace).
     */
    public void setExcusedLagMillis(long millis) {
        excusedLagMillis = Math.min(millis, EXCUSED_SKEWS_MAX * state.parameters.clockSkewMillis());
    }

    /** Returns the incorrect clocks with their offsets, or an empty list until a quorum of clocks is known. */
    public List<Concern> clockSkewConcerns() {
        List<Concern> concerns = new ArrayList<>();
        OffsetRange range = plausibleRange();
        if (!range.known()) {
            return concerns;
        }
        long right = range.clamp(0);
        for (int replica = 0; replica < state.members.idLimit(); replica++) {
            long offMillis = hasReading(replica) ? medianOffsetMillis(replica) - right : 0;
            if (Math.abs(offMillis) > state.parameters.clockSkewMillis()) {
                concerns.add(new Concern(Concern.Kind.CLOCK, replica, offMillis));
            }
        }
        return concerns;
    }

    private void reportSkewedClocks(Effects out) {
        TreeSet<Integer> now = new TreeSet<>();
        for (Concern concern : clockSkewConcerns()) {
            now.add(concern.replica());
            if (!skewedReplicas.contains(concern.replica())) {
                state.reportEvent(out, CoreEvent.CLOCK_WRONG, state.lastExecuted(), concern.text());
            }
        }
        skewedReplicas.clear();
        skewedReplicas.addAll(now);
    }
}
