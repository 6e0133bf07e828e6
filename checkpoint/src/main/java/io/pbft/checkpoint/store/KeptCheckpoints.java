package io.pbft.checkpoint.store;

import java.util.Collection;
import java.util.Iterator;
import java.util.Set;
import java.util.TreeSet;

/**
 * Which checkpoints a store serves to others, and may go back to: the one rule for all stores. The last stable one and
 * all after it stay, since nobody may need anything else to go on; before it the last two, and for a while those that
 * somebody is fetching. NOT thread-safe.
 *
 * <pre>
 *   64   128   192   256   320     128 is stable, 64 is being fetched from here
 *   ^ {@link #first}: what comes before it leaves the disk with the next checkpoint
 * </pre>
 */
public final class KeptCheckpoints {
    /** Where more are held, the oldest go first, down to the last stable one. */
    static final int KEPT_MAX = 8;

    /** So many stay, whatever is stable. */
    static final int KEPT_MIN = 2;

    private final TreeSet<Long> held;
    private long stable;

    /** @param onDisk what a start finds: never nothing */
    public KeptCheckpoints(Collection<Long> onDisk) {
        this.held = new TreeSet<>(onDisk);
        this.stable = held.first();
    }

    /** A checkpoint became durable. */
    public void add(long seq) {
        held.add(seq);
        while (held.size() > KEPT_MAX && held.first() < stable) {
            held.pollFirst();
        }
    }

    public boolean holds(long seq) {
        return held.contains(seq);
    }

    /** The checkpoint at {@code seq} is stable: see {@link StateStore#release}. */
    public void release(long seq, Set<Long> served) {
        stable = Math.max(stable, seq);
        Iterator<Long> oldest = held.iterator();
        for (int i = held.size(); i > KEPT_MIN; i--) {
            long next = oldest.next();
            if (next < stable && !served.contains(next)) {
                oldest.remove();
            }
        }
    }

    /** From which one on the disk keeps them. */
    public long first() {
        return held.first();
    }

    /** The store stands at a state that was fetched: what it held before is gone. */
    public void replaced(long seq) {
        held.clear();
        held.add(seq);
        stable = seq;
    }
}
