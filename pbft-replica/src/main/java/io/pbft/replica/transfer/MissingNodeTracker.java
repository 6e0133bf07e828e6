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
final class MissingNodeTracker {
    /** The maximum number of times that the backoff doubles. */
    private static final int BACKOFF_DOUBLINGS_MAX = 5;

    private static final class MissingNode {
        /** The sources that are not retried before {@link #backoffUntilTick}. */
        final BitSet sourcesInBackoff = new BitSet();

        final BitSet sourcesThatLacked = new BitSet();
        int backoffRounds;
        long backoffUntilTick;
    }

    private final int sourceCount;
    private final long backoffTicks;
    private final TreeMap<Bytes, MissingNode> byPath = new TreeMap<>();

    /** The paths for which every source is in backoff. */
    private final Set<Bytes> pathsInBackoff = new HashSet<>();

    /** The paths that every source has lacked at some point and that have not arrived since. */
    private final Set<Bytes> pathsAllSourcesLacked = new TreeSet<>();

    /** Creates a tracker for {@code sourceCount} sources with an initial backoff of {@code backoffTicks}. */
    MissingNodeTracker(int sourceCount, long backoffTicks) {
        this.sourceCount = sourceCount;
        this.backoffTicks = backoffTicks;
    }

    void clear() {
        byPath.clear();
        pathsInBackoff.clear();
        pathsAllSourcesLacked.clear();
    }

    Set<Bytes> pathsAllSourcesLacked() {
        return Collections.unmodifiableSet(pathsAllSourcesLacked);
    }

    /**
     * Records that a source lacks some nodes.
     *
     * @param hasOthers whether the source has supplied other nodes of this state. If so, it will not have these soon
     *     and enters backoff. If not, it has not reached the checkpoint yet and may obtain all of it at any time
     */
    void recordMissing(int replica, Collection<Bytes> paths, long tick, boolean hasOthers) {
        for (Bytes path : paths) {
            MissingNode missed = byPath.computeIfAbsent(path, first -> new MissingNode());
            missed.sourcesThatLacked.set(replica);
            if (missed.sourcesThatLacked.cardinality() == sourceCount) {
                pathsAllSourcesLacked.add(path);
            }
            if (hasOthers) {
                missed.sourcesInBackoff.set(replica);
                missed.backoffUntilTick =
                        tick + (backoffTicks << Math.min(missed.backoffRounds, BACKOFF_DOUBLINGS_MAX));
                if (missed.sourcesInBackoff.cardinality() == sourceCount) {
                    pathsInBackoff.add(path);
                }
            }
        }
    }

    void onArrived(Bytes path) {
        byPath.remove(path);
        pathsInBackoff.remove(path);
        pathsAllSourcesLacked.remove(path);
    }

    /** Ends the backoffs that have expired. */
    void tick(long tick) {
        byPath.forEach((path, missed) -> {
            if (!missed.sourcesInBackoff.isEmpty() && tick >= missed.backoffUntilTick) {
                missed.sourcesInBackoff.clear();
                missed.backoffRounds++;
                pathsInBackoff.remove(path);
            }
        });
    }

    /** Returns the paths that must not be requested: {@code inFlight} and those that no source has. */
    Set<Bytes> excludedPaths(Set<Bytes> inFlight) {
        if (pathsInBackoff.isEmpty()) {
            return inFlight;
        }
        Set<Bytes> both = new HashSet<>(inFlight);
        both.addAll(pathsInBackoff);
        return both;
    }

    /** Removes from {@code wanted} and returns up to {@code max} paths that the given source may have. */
    List<Bytes> takePathsFor(int replica, List<Bytes> wanted, int max) {
        List<Bytes> taken = new ArrayList<>();
        List<Bytes> left = new ArrayList<>();
        for (Iterator<Bytes> each = wanted.iterator(); each.hasNext(); ) {
            Bytes path = each.next();
            MissingNode missed = byPath.get(path);
            boolean mayRequest = missed == null || !missed.sourcesInBackoff.get(replica);
            (mayRequest && taken.size() < max ? taken : left).add(path);
        }
        wanted.clear();
        wanted.addAll(left);
        return taken;
    }
}
