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
 * Tracks the nodes that each source of a state transfer lacks. A source may be fetching the same state and obtain them
 * later, so it is retried with exponential backoff. Meanwhile, other sources are tried, and nodes that no source has do
 * not block the rest of the transfer.
 *
 * <p>Not thread-safe.
 */
final class MissedPaths {
    /** The maximum number of times that the backoff doubles. */
    private static final int WAIT_DOUBLINGS_MAX = 5;

    private static final class Missed {
        /** The sources that are not retried before {@link #untilTick}. */
        final BitSet replicas = new BitSet();

        final BitSet everSaid = new BitSet();
        int rounds;
        long untilTick;
    }

    private final int sources;
    private final long waitTicks;
    private final TreeMap<Bytes, Missed> byPath = new TreeMap<>();

    /** The paths for which every source is in backoff. */
    private final Set<Bytes> nowhere = new HashSet<>();

    /** The paths that every source has lacked at some point and that have not arrived since. */
    private final Set<Bytes> lost = new TreeSet<>();

    /** Creates a tracker for {@code sources} sources with an initial backoff of {@code waitTicks}. */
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
     * Records that a source lacks some nodes.
     *
     * @param hasOthers whether the source has supplied other nodes of this state. If so, it will not have these soon
     *     and enters backoff. If not, it has not reached the checkpoint yet and may obtain all of it at any time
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

    /** Ends the backoffs that have expired. */
    void tick(long tick) {
        byPath.forEach((path, missed) -> {
            if (!missed.replicas.isEmpty() && tick >= missed.untilTick) {
                missed.replicas.clear();
                missed.rounds++;
                nowhere.remove(path);
            }
        });
    }

    /** Returns the paths that must not be requested: {@code underWay} and those that no source has. */
    Set<Bytes> except(Set<Bytes> underWay) {
        if (nowhere.isEmpty()) {
            return underWay;
        }
        Set<Bytes> both = new HashSet<>(underWay);
        both.addAll(nowhere);
        return both;
    }

    /** Removes from {@code wanted} and returns up to {@code max} paths that the given source may have. */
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
