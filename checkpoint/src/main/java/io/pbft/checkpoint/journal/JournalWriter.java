package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Threads;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The group commits of a {@link SegmentJournal}: what waits to be written, who writes it, and who is told.
 *
 * <p>One thread of its own writes. It takes everything that waits, calls the suppliers (which sign), puts all records into
 * one buffer, and makes them durable by one write and one sync; then it hands the completions to the owner's executor, in
 * order. While a write is under way the next group gathers: the slower the disk, the larger the groups. Entries that may be
 * lost wait in the buffer for a group that must not, and cost no write of their own.
 *
 * <p>Without that thread the groups are written where completions run.
 *
 * <p>One thread at a time adds; {@link #rollIfRoom} and {@link #counters} are for any.
 */
final class JournalWriter {
    private static final Logger LOG = LoggerFactory.getLogger(JournalWriter.class);

    /** Appends and truncations that may wait: the next one waits for room. */
    static final int WAITING_MAX = 8_192;

    private sealed interface Item permits Append, Reserved, Truncate, Roll, Close {}

    private record Append(Supplier<List<JournalEntry>> entries, Runnable onDurable) implements Item {}

    /** Its entries wait for the next {@link Append}. */
    private record Reserved(List<JournalEntry> entries) implements Item {}

    private record Truncate(long seq) implements Item {}

    /** The next group begins a new segment. */
    private record Roll() implements Item {}

    private record Close() implements Item {}

    private final Path folder;
    private final SegmentWriter segments;
    private final Executor callbacks;
    private final Consumer<StorageFailure> onFailure;
    private final BlockingQueue<Item> waiting = new ArrayBlockingQueue<>(WAITING_MAX);

    /** None: groups are written where completions run. */
    private final @Nullable Thread thread;

    /** Without a thread: whether a group is to be written already. */
    private boolean writeAsked;

    /** Without a thread: held by whoever writes, so that nobody closes the file meanwhile. */
    private final Object writing = new Object();

    private volatile boolean failed;
    private volatile SegmentJournal.Counters counters = new SegmentJournal.Counters(0, 0, 0);

    JournalWriter(
            Path folder,
            SegmentWriter segments,
            Executor callbacks,
            Consumer<StorageFailure> onFailure,
            boolean ownThread) {
        this.folder = folder;
        this.segments = segments;
        this.callbacks = callbacks;
        this.onFailure = onFailure;
        this.thread = ownThread ? new Thread(this::run, "pbft-journal") : null;
    }

    void start() {
        if (thread != null) {
            thread.setDaemon(true);
            thread.start();
        }
    }

    void append(Supplier<List<JournalEntry>> entries, Runnable onDurable) {
        add(new Append(entries, onDurable));
        askForWrite();
    }

    void appendReserved(List<JournalEntry> entries) {
        add(new Reserved(entries));
    }

    void truncate(long seq) {
        add(new Truncate(seq));
        askForWrite();
    }

    /** The next group begins a new segment, unless so much waits that this has no room. */
    void rollIfRoom() {
        if (!waiting.offer(new Roll())) {
            LOG.debug("so much waits to be written that no new segment was asked for");
        }
    }

    SegmentJournal.Counters counters() {
        return counters;
    }

    boolean hasFailed() {
        return failed;
    }

    /** Writes what waits and ends; {@code closeFiles} runs once nobody writes any more. */
    void close(Runnable closeFiles) {
        add(new Close());
        if (thread == null) {
            writeWaiting();
        } else {
            Threads.awaitEnd(thread);
        }
        synchronized (writing) {
            closeFiles.run();
        }
    }

    private void add(Item item) {
        if (thread == null) {
            // Nobody else makes room.
            while (!failed && !waiting.offer(item)) {
                writeWaiting();
            }
            return;
        }
        Threads.uninterrupted(() -> {
            if (!failed) {
                waiting.put(item);
            }
            return item;
        });
    }

    /** Without a thread, once for all that is appended before it comes to that. */
    private void askForWrite() {
        if (thread == null && !writeAsked && !failed) {
            writeAsked = true;
            callbacks.execute(() -> {
                writeAsked = false;
                writeWaiting();
            });
        }
    }

    private void run() {
        guarded(() -> {
            boolean open = true;
            while (open) {
                open = writeGroup();
            }
        });
    }

    /** What an append would otherwise hand to the journal's thread. */
    private void writeWaiting() {
        synchronized (writing) {
            guarded(() -> {
                while (!failed && !waiting.isEmpty()) {
                    writeGroup();
                }
            });
        }
    }

    private interface Writing {
        void run() throws IOException;
    }

    private void guarded(Writing writing) {
        try {
            writing.run();
        } catch (StorageFailure failure) {
            fail(failure);
        } catch (IOException e) {
            fail(SegmentJournal.failure(folder, "cannot be written", e));
        } catch (RuntimeException | Error cause) {
            fail(new StorageFailure("the journal's thread ended: " + cause, cause));
        }
    }

    private void fail(StorageFailure failure) {
        failed = true;
        // Whoever waits for room need not wait any longer.
        waiting.clear();
        try {
            callbacks.execute(() -> onFailure.accept(failure));
        } catch (RejectedExecutionException e) {
            LOG.warn("nobody is there any more to be told", failure);
        }
    }

    /** Takes what waits, and writes it where something must be durable. Whether there is to be another. */
    private boolean writeGroup() throws IOException {
        List<Runnable> completions = new ArrayList<>();
        boolean open = true;
        @Nullable Item item = thread == null ? waiting.poll() : Threads.uninterrupted(waiting::take);
        while (item != null) {
            if (item instanceof Append append) {
                segments.put(append.entries().get());
                completions.add(append.onDurable());
            } else if (item instanceof Reserved reserved) {
                segments.put(reserved.entries());
            } else if (item instanceof Truncate truncate) {
                segments.truncate(truncate.seq());
            } else if (item instanceof Roll) {
                segments.roll();
            } else {
                open = false;
            }
            item = open && !segments.isFull() ? waiting.poll() : null;
        }
        if (!completions.isEmpty() || (segments.hasRecords() && (segments.isFull() || !open))) {
            SegmentJournal.Counters before = counters;
            SegmentJournal.Counters after = new SegmentJournal.Counters(
                    before.writes() + 1,
                    before.entries() + segments.groupEntries(),
                    before.bytes() + segments.groupBytes());
            segments.write();
            counters = after;
            callbacks.execute(() -> completions.forEach(Runnable::run));
        }
        return open;
    }
}
