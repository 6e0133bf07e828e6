package io.pbft.replica.server.disk;

import io.pbft.checkpoint.durable.BackgroundScrubber;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.replica.server.DiskStatus;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Scrubs the disk for corruption while the replica runs. Thread-safe. */
public final class DiskScrubber implements AutoCloseable {
    /** Does nothing. Used if storage is in memory or scrubbing is disabled. */
    public static final DiskScrubber NONE = new DiskScrubber(() -> new DiskStatus(0, 0, 0, List.of()), () -> {});

    private final Supplier<DiskStatus> status;
    private final Runnable stopAction;

    private DiskScrubber(Supplier<DiskStatus> status, Runnable stopAction) {
        this.status = status;
        this.stopAction = stopAction;
    }

    static DiskScrubber start(SegmentJournal journal, LmdbStateStore store, Duration pass, Consumer<Throwable> failed) {
        BackgroundScrubber scrub = BackgroundScrubber.start(journal, store, pass, failed);
        return new DiskScrubber(
                () -> new DiskStatus(
                        scrub.report().passes(),
                        store.refetchCounts().found(),
                        store.refetchCounts().refetched(),
                        scrub.report().journalProblems()),
                scrub::close);
    }

    public DiskStatus status() {
        return status.get();
    }

    @Override
    public void close() {
        stopAction.run();
    }
}
