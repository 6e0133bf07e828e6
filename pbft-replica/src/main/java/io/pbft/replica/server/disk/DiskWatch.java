package io.pbft.replica.server.disk;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.durable.Scrub;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.replica.server.DiskStatus;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Scrubs the disk for corruption while the replica runs. Thread-safe. */
public final class DiskWatch implements AutoCloseable {
    /** Does nothing. Used if storage is in memory or scrubbing is disabled. */
    public static final DiskWatch NONE = new DiskWatch(() -> new DiskStatus(0, 0, 0, List.of()), () -> {});

    private final Supplier<DiskStatus> status;
    private final Runnable end;

    private DiskWatch(Supplier<DiskStatus> status, Runnable end) {
        this.status = status;
        this.end = end;
    }

    static DiskWatch start(SegmentJournal journal, LmdbStateStore store, Duration pass, Consumer<Throwable> failed) {
        Scrub scrub = Scrub.start(journal, store, pass, failed::accept);
        return new DiskWatch(
                () -> new DiskStatus(
                        scrub.report().passes(),
                        store.repairs().found(),
                        store.repairs().repaired(),
                        scrub.report().journalDamages()),
                scrub::close);
    }

    public DiskStatus status() {
        return status.get();
    }

    @Override
    public void close() {
        end.run();
    }
}
