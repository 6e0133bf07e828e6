package io.pbft.replica.server.status;

import io.pbft.replica.core.Concern;
import io.pbft.replica.server.ReplicaStatus;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Detects a journal write that does not complete. It counts samples, so the pause of a whole process does not count against
 * the disk. One thread calls {@link #sample}, and any thread may read the result.
 */
public final class DiskWatchdog {
    /** A write has stalled once this many further samples, one per second, have found it pending. */
    static final int STALLED_SAMPLES = 20;

    private static final Logger LOG = LoggerFactory.getLogger(DiskWatchdog.class);

    private final int id;
    private final Path journal;
    private final LongSupplier pendingWrite;
    private long sampledWrite;
    private volatile long samples;

    /** @param pendingWrite supplies the number of the write in progress, or 0 */
    public DiskWatchdog(int id, Path journal, LongSupplier pendingWrite) {
        this.id = id;
        this.journal = journal;
        this.pendingWrite = pendingWrite;
    }

    /** Returns the stall that a replica reports about its own disk. */
    public static Optional<Concern> reportedStall(ReplicaStatus status) {
        return status.concerns().stream()
                .filter(concern -> concern.kind() == Concern.Kind.DISK_STALLED && concern.replica() == status.id())
                .findFirst();
    }

    public void sample() {
        long write = pendingWrite.getAsLong();
        long before = samples;
        // The result is published first, because the log may be on the same disk and block.
        samples = write != 0 && write == sampledWrite ? before + 1 : 0;
        sampledWrite = write;
        if (samples == STALLED_SAMPLES) {
            LOG.error(
                    "replica {} cannot vote, because its disk has not completed a write to {} for {} s. Check the disk"
                            + " and the kernel log",
                    id,
                    journal,
                    samples);
        } else if (samples == 0 && before >= STALLED_SAMPLES) {
            LOG.info("the disk of replica {} has ended the journal write after about {} s", id, before);
        }
    }

    public Optional<Concern> concern() {
        return Optional.of(new Concern(Concern.Kind.DISK_STALLED, id, samples))
                .filter(stall -> stall.amount() >= STALLED_SAMPLES);
    }
}
