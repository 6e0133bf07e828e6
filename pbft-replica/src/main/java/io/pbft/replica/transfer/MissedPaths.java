package io.pbft.replica.transfer;

import io.pbft.crypto.Bytes;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Which nodes a source of a state transfer does not have. It may get them, since it may be fetching the same state, so
 * it is asked for them again, later each time. Until then others are asked for them, and nodes that nobody has block
 * nothing else.
 *
 * <p>NOT thread-safe.
 */
final class MissedPaths {
    /** The longest wait is this power of two times the first. */
    private static final int WAIT_DOUBLINGS_MAX = 5;

    private static final class Missed {
        /** Not to be asked for it before {@link #untilTick}. */
        final BitSet replicas = new BitSet();

        final BitSet everSaid = new BitSet();
        int rounds;
        long untilTick;
    }

    private final int sources;
    private final long waitTicks;
    private final TreeMap<Bytes, Missed> byPath = new TreeMap<>();

    /** Those that no source has. */
    private final Set<Bytes> nowhere = new HashSet<>();

    /** Those that no source had when all were asked, and that have not come since. */
    private final Set<Bytes> lost = new TreeSet<>();

    /**
     * @param sources how many there are
     * @param waitTicks until a source is asked again for the first time
     */
    MissedPaths(int sources, long waitTicks) {
        this.sources = sources;
        this.waitTicks = waitTicks;
    }

    void clear() {
        byPath.clear();
        nowhere.clear();
        lost.clear();
    }

    Set<Bytes> lost() {
        return Collections.unmodifiableSet(lost);
    }

    /**
     * @param hasOthers whether it gave other nodes of this state: then it has looked for these, and will not have them soon.
     *     Otherwise it does not hold the checkpoint yet, and may come to all of it at once
     */
    void add(int replica, Collection<Bytes> paths, long tick, boolean hasOthers) {
        for (Bytes path : paths) {
            Missed missed = byPath.computeIfAbsent(path, first -> new Missed());
            missed.everSaid.set(replica);
            if (missed.everSaid.cardinality() == sources) {
                lost.add(path);
            }
            if (hasOthers) {
                missed.replicas.set(replica);
                missed.untilTick = tick + (waitTicks << Math.min(missed.rounds, WAIT_DOUBLINGS_MAX));
                if (missed.replicas.cardinality() == sources) {
                    nowhere.add(path);
                }
            }
        }
    }

    void arrived(Bytes path) {
        byPath.remove(path);
        nowhere.remove(path);
        lost.remove(path);
    }

    /** Those whose time has come may be asked for again. */
    void tick(long tick) {
        byPath.forEach((path, missed) -> {
            if (!missed.replicas.isEmpty() && tick >= missed.untilTick) {
                missed.replicas.clear();
                missed.rounds++;
                nowhere.remove(path);
            }
        });
    }

    /** Not to be asked for at all: {@code underWay}, and what no source has. */
    Set<Bytes> except(Set<Bytes> underWay) {
        if (nowhere.isEmpty()) {
            return underWay;
        }
        Set<Bytes> both = new HashSet<>(underWay);
        both.addAll(nowhere);
        return both;
    }

    /** Takes up to {@code max} paths out of {@code wanted} that a source may have. */
    List<Bytes> take(int replica, List<Bytes> wanted, int max) {
        List<Bytes> taken = new ArrayList<>();
        List<Bytes> left = new ArrayList<>();
        for (Iterator<Bytes> each = wanted.iterator(); each.hasNext(); ) {
            Bytes path = each.next();
            Missed missed = byPath.get(path);
            boolean may = missed == null || !missed.replicas.get(replica);
            (may && taken.size() < max ? taken : left).add(path);
        }
        wanted.clear();
        wanted.addAll(left);
        return taken;
    }
}
