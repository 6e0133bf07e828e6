package io.pbft.replica.server.disk;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.replica.server.ReplicaFolder;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** In-memory storage with a journal thread and injectable failures. Its content survives server restarts. */
public final class MemoryStorage implements Storage {
    private static final Comparator<JournalEntry> PLACE = Comparator.comparing(JournalEntry::kind)
            .thenComparingLong(JournalEntry::seq)
            .thenComparingLong(JournalEntry::view);

    private final TreeMap<JournalEntry, JournalEntry> durable = new TreeMap<>(PLACE);
    private final MemoryStateStore.Disk states = new MemoryStateStore.Disk();
    public volatile boolean broken;

    @Override
    public boolean hasJournal(ReplicaFolder folder) {
        return true;
    }

    @Override
    public DiskScrubber startScrubber(OpenStores disk, Duration pass, Consumer<Throwable> failed) {
        return DiskScrubber.NONE;
    }

    @Override
    public void quarantine(ReplicaFolder folder, StorageFailure.Part part) {
        throw new IllegalStateException("nothing is ever damaged here");
    }

    @Override
    public OpenStores open(ReplicaFolder folder, Executor core, Consumer<Throwable> failed) {
        return new OpenStores(new ThreadedJournal(core, failed), new MemoryStateStore(states));
    }

    private final class ThreadedJournal implements Journal {
        private final Executor core;
        private final Consumer<Throwable> failed;
        private final ExecutorService thread = Executors.newSingleThreadExecutor();

        ThreadedJournal(Executor core, Consumer<Throwable> failed) {
            this.core = core;
            this.failed = failed;
        }

        @Override
        public List<JournalEntry> load() {
            synchronized (durable) {
                return List.copyOf(durable.values());
            }
        }

        @Override
        public void append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {
            thread.execute(() -> {
                if (broken) {
                    failed.accept(new StorageFailure("the disk of this test is broken"));
                    return;
                }
                List<JournalEntry> made = entries.get();
                synchronized (durable) {
                    made.forEach(entry -> {
                        durable.remove(entry);
                        durable.put(entry, entry);
                    });
                }
                core.execute(onDurable);
            });
        }

        @Override
        public void appendWithoutSync(List<JournalEntry> entries) {
            append(() -> entries, () -> {});
        }

        @Override
        public void truncate(long seq) {
            thread.execute(() -> {
                synchronized (durable) {
                    durable.keySet().removeIf(entry -> switch (entry.kind()) {
                        case PROPOSAL, PREPARED, PREPARE, COMMIT, OUTCOME, CONFIRMED -> entry.seq() <= seq;
                        case CHECKPOINT -> entry.seq() < seq;
                        case STABLE, VIEW_CHANGE, NEW_VIEW, RESERVED -> false;
                    });
                }
            });
        }

        @Override
        public void close() {
            thread.shutdown();
        }
    }
}
