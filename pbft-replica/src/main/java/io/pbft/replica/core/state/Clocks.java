package io.pbft.replica.core.state;

import io.pbft.replica.core.Concern;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;

/**
 * What time it is, where clocks may be wrong. Replicas tell each other in STATUS what their clocks say. Of a quorum of
 * clocks the f lowest and the f highest are left out. The rest is {@link #range}: it lies between clocks of correct
 * replicas, whatever f others claim. NOT thread-safe.
 *
 * <p>The agreed time never goes back. Where it is ahead of all clocks, since those were ahead and have been set right, it stands
 * still until they have caught up, and operations go on at that time.
 */
public final class Clocks {
    /**
     * Marks a clock in the field {@code awaited} of a STATUS, of a replica that awaits nothing. Version 1 takes it for a
     * checkpoint out of reach, and orders nothing for it.
     */
    private static final long CLOCK_MARK = 1L << 62;

    /** Readings of each clock that are kept: the middle one counts, since a message may be late. */
    private static final int READINGS_MAX = 5;

    private final ReplicaState state;

    /** How far each replica's clock was ahead of this one's, in milliseconds, when it told of it: the last readings. */
    private final List<List<Long>> aheadMillis = new ArrayList<>();

    /** Intervals of STATUS for which it counts what a replica said to await, where it says what its clock says meanwhile. */
    private static final int AWAITED_INTERVALS = 3;

    private final int intervalTicks;

    /** What each replica said last to await, and when. */
    private final long[] awaited;

    private final long[] awaitedTick;

    /** Whose clocks are known to be wrong. */
    private final TreeSet<Integer> wrong = new TreeSet<>();

    /** From where to where right clocks may be, relative to this replica's. */
    private record Range(boolean known, long lowMillis, long highMillis) {
        /** The nearest to {@code millis} in it. */
        long nearest(long millis) {
            return Math.max(lowMillis, Math.min(highMillis, millis));
        }
    }

    /** While fewer than a quorum are known, one's own clock is all there is. */
    private static final Range OWN_ALONE = new Range(false, 0, 0);

    public Clocks(ReplicaState state) {
        this.state = state;
        this.intervalTicks = state.ticks(state.parameters.statusIntervalMillis());
        this.awaited = new long[state.members.end()];
        this.awaitedTick = new long[state.members.end()];
        for (int replica = 0; replica < state.members.end(); replica++) {
            aheadMillis.add(new ArrayList<>());
        }
    }

    /**
     * What a STATUS of this replica says in its last field, where {@code number} is what it awaits. The two take turns: without a
     * quorum of clocks a replica whose own is wrong refuses all proposals, and what is awaited may need its vote.
     */
    public long toSay(long number) {
        boolean clocksTurn = (state.tick + state.self) / intervalTicks % 2 == 0;
        return state.wallMillis > 0 && (number == 0 || clocksTurn) ? CLOCK_MARK | state.wallMillis : number;
    }

    /** The checkpoint that a replica awaits, by the last field of its STATUS; takes note of its clock. */
    public long awaited(int replica, long said, Effects out) {
        if ((said & CLOCK_MARK) == 0) {
            awaited[replica] = said;
            awaitedTick[replica] = state.tick;
            return said;
        }
        if (state.wallMillis > 0) {
            List<Long> readings = aheadMillis.get(replica);
            readings.add((said ^ CLOCK_MARK) - state.wallMillis);
            if (readings.size() > READINGS_MAX) {
                readings.remove(0);
            }
            noteWrong(out);
        }
        return state.tick - awaitedTick[replica] < (long) AWAITED_INTERVALS * intervalTicks ? awaited[replica] : 0;
    }

    private boolean isKnown(int replica) {
        return replica == state.self || !aheadMillis.get(replica).isEmpty();
    }

    private long aheadMillis(int replica) {
        if (replica == state.self) {
            return 0;
        }
        long[] sorted = aheadMillis.get(replica).stream()
                .mapToLong(Long::longValue)
                .sorted()
                .toArray();
        return sorted[sorted.length / 2];
    }

    private Range range() {
        long[] known = new long[state.members.end()];
        int count = 0;
        for (int replica = 0; replica < known.length; replica++) {
            if (isKnown(replica)) {
                known[count++] = aheadMillis(replica);
            }
        }
        if (count < state.quorum.quorum()) {
            return OWN_ALONE;
        }
        Arrays.sort(known, 0, count);
        int faulty = state.quorum.faulty();
        return new Range(true, known[faulty], known[count - 1 - faulty]);
    }

    /** The time to propose: one's own, or the nearest to it in the range of the others' clocks. */
    public long proposalMillis() {
        return Math.max(1, state.wallMillis + range().nearest(0));
    }

    /**
     * Whether this replica vouches for a time that the primary proposes: it may be ahead of right clocks by the skew that the
     * operator allows, unless the agreed time stands still all the same; nor may it hold the agreed time back by more.
     */
    public boolean vouchFor(long timeMillis) {
        if (state.wallMillis == 0) {
            return false;
        }
        Range range = range();
        long skewMillis = state.parameters.clockSkewMillis();
        long lowest = state.wallMillis + Math.min(0, range.lowMillis()) - skewMillis;
        long highest = state.wallMillis + Math.max(0, range.highMillis()) + skewMillis;
        boolean standsStill = timeMillis <= state.agreedTimeMillis;
        return (timeMillis <= highest || standsStill) && Math.max(timeMillis, state.agreedTimeMillis) >= lowest;
    }

    /** Whose clocks are wrong, and by how much; nobody's while too few are known to tell. */
    public List<Concern> concerns() {
        List<Concern> concerns = new ArrayList<>();
        Range range = range();
        if (!range.known()) {
            return concerns;
        }
        long right = range.nearest(0);
        for (int replica = 0; replica < state.members.end(); replica++) {
            long offMillis = isKnown(replica) ? aheadMillis(replica) - right : 0;
            if (Math.abs(offMillis) > state.parameters.clockSkewMillis()) {
                concerns.add(new Concern(Concern.Kind.CLOCK, replica, offMillis));
            }
        }
        return concerns;
    }

    private void noteWrong(Effects out) {
        TreeSet<Integer> now = new TreeSet<>();
        for (Concern concern : concerns()) {
            now.add(concern.replica());
            if (!wrong.contains(concern.replica())) {
                state.note(out, CoreEvent.CLOCK_WRONG, state.lastExecuted, concern.text());
            }
        }
        wrong.clear();
        wrong.addAll(now);
    }
}
