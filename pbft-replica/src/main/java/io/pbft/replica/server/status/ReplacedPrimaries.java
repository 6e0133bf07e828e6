package io.pbft.replica.server.status;

import io.pbft.protocol.membership.Members;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** Tracks the primaries that this replica saw replaced in the last ten minutes. Thread-safe. */
public final class ReplacedPrimaries {
    private static final long KEPT_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final int KEPT_MAX = 100;

    private record Replaced(int replica, long nanos) {}

    private final Members members;
    private final Deque<Replaced> kept = new ArrayDeque<>();
    private long view = Long.MAX_VALUE;

    public ReplacedPrimaries(Members members) {
        this.members = members;
    }

    /** Records the current view. All views from the previous one up to it count as ended. */
    public synchronized void isIn(long now, long nanos) {
        for (long ended = Math.max(view, now - KEPT_MAX); ended < now; ended++) {
            kept.add(new Replaced(members.primary(ended), nanos));
        }
        view = now;
        forget(nanos);
    }

    private void forget(long nanos) {
        while (kept.size() > KEPT_MAX
                || (!kept.isEmpty() && nanos - kept.element().nanos() > KEPT_NANOS)) {
            kept.remove();
        }
    }

    /** Returns the replaced primaries in chronological order, possibly with repetitions. */
    public synchronized List<Integer> lately(long nanos) {
        forget(nanos);
        return kept.stream().map(Replaced::replica).toList();
    }
}
