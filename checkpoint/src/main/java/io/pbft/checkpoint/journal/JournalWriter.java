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
 * Implements group commit for a {@link SegmentJournal}.
 *
 * <p>A dedicated thread drains the queue, calls the suppliers (which sign), collects all records in one buffer, and
 * persists them with one write and one fsync. It then passes the completions to the owner's executor in order. The next
 * group accumulates during a write, so a slower disk produces larger groups. Reserved entries wait in the buffer for
 * the next required write.
 *
 * <p>Without the dedicated thread, groups are written on the thread that runs the completions.
 *
 * <p>Only one thread at a time may add items. {@link #requestNewSegment}, {@link #counters} and {@link
 * #pendingWrite} are thread-safe.
 */
final class JournalWriter {
    private static final Logger LOG = LoggerFactory.getLogger(JournalWriter.class);

    /** The queue capacity. Further appends and truncations block. */
    static final int QUEUE_CAPACITY = 8_192;

    private sealed interface QueueItem permits Append, AppendWithoutSync, Truncate, RollSegment, Close {}

    private record Append(Supplier<List<JournalEntry>> entries, Runnable onDurable) implements QueueItem {}

    /** Entries that wait for the next {@link Append}. */
    private record AppendWithoutSync(List<JournalEntry> entries) implements QueueItem {}

    private record Truncate(long seq) implements QueueItem {}

    /** Makes the next group start a new segment. */
    private record RollSegment() implements QueueItem {}

    private record Close() implements QueueItem {}

    private final Path directory;
    private final SegmentWriter segmentWriter;
    private final Executor callbackExecutor;
    private final Consumer<StorageFailure> onFailure;
    private final Consumer<Throwable> failureReporter = this::fail;
    private final BlockingQueue<QueueItem> queue = new ArrayBlockingQueue<>(QUEUE_CAPACITY);

    /** Null if groups are written on the thread that runs the completions. */
    private final @Nullable Thread thread;

    /** Whether a write is already scheduled. Used only without a dedicated thread. */
    private boolean writeScheduled;

    /** Prevents the file from being closed during a write. Needed only without a dedicated thread. */
    private final Object writeLock = new Object();

    /** The number of the write in progress, or 0. */
    private volatile long pendingWrite;

    private volatile boolean failed;
    private volatile SegmentJournal.Counters counters = new SegmentJournal.Counters(0, 0, 0);

    JournalWriter(
            Path directory,
            SegmentWriter segmentWriter,
            Executor callbackExecutor,
            Consumer<StorageFailure> onFailure,
            boolean ownThread) {
        this.directory = directory;
        this.segmentWriter = segmentWriter;
        this.callbackExecutor = callbackExecutor;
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
        enqueue(new Append(entries, onDurable));
        scheduleWrite();
    }

    void appendWithoutSync(List<JournalEntry> entries) {
        enqueue(new AppendWithoutSync(entries));
    }

    void truncate(long seq) {
        enqueue(new Truncate(seq));
        scheduleWrite();
    }

    /** Makes the next group start a new segment, unless the queue is full. */
    void requestNewSegment() {
        if (!queue.offer(new RollSegment())) {
            LOG.debug("Did not request a new segment because the journal queue is full");
        }
    }

    SegmentJournal.Counters counters() {
        return counters;
    }

    long pendingWrite() {
        return pendingWrite;
    }

    boolean hasFailed() {
        return failed;
    }

    /** Writes the queued items and stops. Runs {@code closeFiles} after the last write. */
    void close(Runnable closeFiles) {
        enqueue(new Close());
        if (thread == null) {
            drainQueue();
        } else {
            Threads.joinUninterruptibly(thread);
        }
        synchronized (writeLock) {
            closeFiles.run();
        }
    }

    private void enqueue(QueueItem item) {
        if (thread == null) {
            // No other thread drains the queue.
            while (!failed && !queue.offer(item)) {
                drainQueue();
            }
            return;
        }
        Threads.callUninterruptibly(() -> {
            if (!failed) {
                queue.put(item);
            }
            return item;
        });
    }

    /** Schedules one write for all appends that arrive before it runs, if there is no dedicated thread. */
    private void scheduleWrite() {
        if (thread == null && !writeScheduled && !failed) {
            writeScheduled = true;
            callbackExecutor.execute(() -> {
                writeScheduled = false;
                drainQueue();
            });
        }
    }

    private void run() {
        runOrFail(() -> {
            boolean open = true;
            while (open) {
                open = writeGroup();
            }
        });
    }

    /** Drains the queue on the calling thread. */
    private void drainQueue() {
        synchronized (writeLock) {
            runOrFail(() -> {
                while (!failed && !queue.isEmpty()) {
                    writeGroup();
                }
            });
        }
    }

    private interface IoAction {
        void run() throws IOException;
    }

    private void runOrFail(IoAction writing) {
        try {
            writing.run();
        } catch (IOException | RuntimeException | Error cause) {
            Threads.reportFailure(cause, failureReporter);
        }
    }

    private StorageFailure toStorageFailure(Throwable cause) {
        if (cause instanceof IOException e) {
            return SegmentJournal.failure(directory, "cannot be written", e);
        }
        return cause instanceof StorageFailure failure
                ? failure
                : StorageFailure.internal("the journal writer thread failed: " + cause, cause);
    }

    private void fail(Throwable cause) {
        failed = true;
        // Unblock any thread that is waiting for queue capacity.
        queue.clear();
        StorageFailure failure = toStorageFailure(cause);
        try {
            callbackExecutor.execute(() -> onFailure.accept(failure));
        } catch (RejectedExecutionException e) {
            LOG.warn("Cannot report a journal failure because its executor rejected the task", failure);
        }
    }

    /** Collects queued items into a group and writes it if necessary. Returns false once the journal is closing. */
    private boolean writeGroup() throws IOException {
        List<Runnable> completions = new ArrayList<>();
        boolean open = true;
        @Nullable QueueItem item = thread == null ? queue.poll() : Threads.callUninterruptibly(queue::take);
        while (item != null) {
            switch (item) {
                case Append append -> {
                    segmentWriter.addToGroup(append.entries().get());
                    completions.add(append.onDurable());
                }
                case AppendWithoutSync(List<JournalEntry> entries) -> segmentWriter.addToGroup(entries);
                case Truncate(long seq) -> segmentWriter.truncate(seq);
                case RollSegment _ -> segmentWriter.requestNewSegment();
                case Close _ -> open = false;
            }
            item = open && !segmentWriter.isGroupFull() ? queue.poll() : null;
        }
        if (!completions.isEmpty() || (segmentWriter.hasRecords() && (segmentWriter.isGroupFull() || !open))) {
            SegmentJournal.Counters before = counters;
            SegmentJournal.Counters after = new SegmentJournal.Counters(
                    before.writes() + 1,
                    before.entries() + segmentWriter.groupEntries(),
                    before.bytes() + segmentWriter.groupBytes());
            pendingWrite = after.writes();
            try {
                segmentWriter.writeAndSyncGroup();
            } finally {
                pendingWrite = 0;
            }
            counters = after;
            callbackExecutor.execute(() -> completions.forEach(Runnable::run));
        }
        return open;
    }
}
