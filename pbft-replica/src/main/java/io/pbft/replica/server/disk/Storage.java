package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.io.CopyOnWrite;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Opens a replica's journal and state store. */
public interface Storage {
    /** A segmented journal and an LMDB state store in the replica's data directory. */
    Storage ON_DISK = new OnDisk(SegmentJournal::open);

    /**
     * Returns the on-disk storage.
     *
     * @param ownThread whether the journal has its own thread instead of writing on the core's thread
     */
    static Storage onDisk(boolean ownThread) {
        return ownThread ? ON_DISK : new OnDisk(SegmentJournal::openWithoutThread);
    }

    /** Opens the journal. */
    interface JournalOpener {
        SegmentJournal open(Path replica, Executor callbacks, Consumer<StorageFailure> onFailure);
    }

    /** Stores files in the replica's data directory. */
    record OnDisk(JournalOpener opener) implements Storage {
        private static final Logger LOG = LoggerFactory.getLogger(Storage.class);

        @Override
        public boolean hasJournal(ReplicaFolder folder) {
            return SegmentJournal.exists(folder.path());
        }

        @Override
        public OpenStores open(ReplicaFolder folder, Executor core, Consumer<Throwable> failed) {
            Directories.closeToOthers(folder.path());
            Journal journal = opener.open(folder.path(), core, failed::accept);
            try {
                LmdbStateStore store = LmdbStateStore.open(folder.path(), core, failed::accept);
                LmdbStateStore.copyOnWriteFileSystem(folder.path())
                        .ifPresent(type -> LOG.warn(
                                "{} is stored with copy-on-write ({}), so deleting data cannot free a full disk. {}",
                                folder.state(),
                                type,
                                CopyOnWrite.remedy(type)));
                return new OpenStores(journal, store);
            } catch (RuntimeException e) {
                journal.close();
                throw e;
            }
        }

        @Override
        public DiskScrubber startScrubber(OpenStores disk, Duration pass, Consumer<Throwable> failed) {
            if (disk.journal() instanceof SegmentJournal journal && disk.store() instanceof LmdbStateStore store) {
                return DiskScrubber.start(journal, store, pass, failed);
            }
            throw new IllegalArgumentException("the storage was not opened by this instance");
        }

        @Override
        public void quarantine(ReplicaFolder folder, StorageFailure.Part part) {
            switch (part) {
                case JOURNAL -> SegmentJournal.quarantine(folder.path());
                case STATE -> LmdbStateStore.quarantine(folder.path());
            }
        }
    }

    /** An open journal and state store, which the caller must close. */
    record OpenStores(Journal journal, StateStore store) {
        public void close() {
            store.close();
            journal.close();
        }
    }

    /** Returns whether a journal was ever started in the data directory, as far as the disk shows. */
    boolean hasJournal(ReplicaFolder folder);

    /**
     * Opens the journal and the state store, and creates them if necessary.
     *
     * @param core runs their callbacks
     * @param failed called once, on any thread, if a write fails
     * @throws StorageFailure if they cannot be opened or are corrupt
     */
    OpenStores open(ReplicaFolder folder, Executor core, Consumer<Throwable> failed);

    /**
     * Starts scrubbing the storage that {@link #open} returned.
     *
     * @param pass the duration of one complete scan
     * @param failed called once, on any thread, for corruption that cannot be refetched online
     */
    DiskScrubber startScrubber(OpenStores disk, Duration pass, Consumer<Throwable> failed);

    /**
     * Quarantines a corrupt part, so that the next {@link #open} creates it from scratch.
     *
     * @throws StorageFailure if it cannot be moved
     */
    void quarantine(ReplicaFolder folder, StorageFailure.Part part);
}
