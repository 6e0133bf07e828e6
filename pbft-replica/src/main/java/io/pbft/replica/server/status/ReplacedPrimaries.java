package io.pbft.replica.server.status;

import io.pbft.protocol.membership.Members;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Tracks the primaries that this replica saw replaced in the last ten minutes. Thread-safe. */
public final class ReplacedPrimaries {
    private static final long RETENTION_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final int ENTRIES_MAX = 100;

    private record Replacement(int replica, long nanos) {}

    private final Members members;
    private final Deque<Replacement> replacements = new ArrayDeque<>();
    private long view = Long.MAX_VALUE;

    public ReplacedPrimaries(Members members) {
        this.members = members;
    }

    /** Records the current view. All views from the previous one up to it count as ended. */
    public synchronized void recordView(long now, long nanos) {
        for (long ended = Math.max(view, now - ENTRIES_MAX); ended < now; ended++) {
            replacements.add(new Replacement(members.primary(ended), nanos));
        }
        view = now;
        evictExpired(nanos);
    }

    private void evictExpired(long nanos) {
        while (replacements.size() > ENTRIES_MAX
                || (!replacements.isEmpty() && nanos - replacements.element().nanos() > RETENTION_NANOS)) {
            replacements.remove();
        }
    }

    /** Returns the replaced primaries in chronological order, possibly with repetitions. */
    public synchronized List<Integer> recent(long nanos) {
        evictExpired(nanos);
        return replacements.stream().map(Replacement::replica).toList();
    }
}
