package io.pbft.etcd.core;

import io.pbft.etcd.codec.Call;
import java.util.ArrayDeque;

/** Compacts the history periodically, so that it retains a number of revisions or a span of time. Not thread-safe. */
final class AutoCompaction {
    private static final long INTERVAL_MILLIS_MAX = 60_000;

    private record RevisionSample(long millis, long revision) {}

    private final CallDispatcher dispatcher;
    private final long retainedRevisions;
    private final long retainedMillis;
    private final ArrayDeque<RevisionSample> samples = new ArrayDeque<>();
    private long dueMillis = Long.MIN_VALUE;

    /** The newest revision that has been current for the whole retention time. */
    private long retentionRevision;

    /** A limit of 0 is ignored. With both limits, history is retained as long as either one requires it. */
    AutoCompaction(CallDispatcher dispatcher, long retainedRevisions, long retainedMillis) {
        this.dispatcher = dispatcher;
        this.retainedRevisions = retainedRevisions;
        this.retainedMillis = retainedMillis;
    }

    void tick(long latest, long compacted) {
        long now = dispatcher.nowMillis();
        if ((retainedRevisions == 0 && retainedMillis == 0) || now < dueMillis) {
            return;
        }
        dueMillis =
                now + (retainedMillis == 0 ? INTERVAL_MILLIS_MAX : Math.min(INTERVAL_MILLIS_MAX, retainedMillis / 10));
        samples.add(new RevisionSample(now, latest));
        while (!samples.isEmpty() && now - samples.element().millis() >= retainedMillis) {
            retentionRevision = samples.remove().revision();
        }
        long target = Math.min(retentionRevision, latest - retainedRevisions);
        if (target > Math.max(1, compacted)) {
            // A failure needs no handling: either a different front end was faster, or the next round tries again.
            dispatcher.call(new Call.Compact(target), Callback.of(done -> {}, error -> {}));
        }
    }
}
