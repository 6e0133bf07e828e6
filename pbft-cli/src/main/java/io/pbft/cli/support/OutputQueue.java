package io.pbft.cli.support;

import io.pbft.transport.DaemonThreads;
import java.io.ByteArrayOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Passes lines to a stream on a separate thread, so that a write never waits for the stream's reader. A full queue drops
 * its oldest lines, because the last ones explain why a server halted. Thread-safe.
 */
final class OutputQueue extends OutputStream {
    static final int BYTES_MAX = 1 << 20;

    /** Approximates the memory that an entry needs in addition to its text. */
    private static final int ENTRY_OVERHEAD_BYTES = 32;

    private final PrintStream target;
    private final LongConsumer onDrop;
    private final LongConsumer onResume;
    private final ByteArrayOutputStream unfinishedLine = new ByteArrayOutputStream();
    private final Deque<byte[]> entries = new ArrayDeque<>();
    private long queuedBytes;
    private long unreportedLines;
    private long writtenEntries;
    private boolean writing;

    /**
     * @param onDrop receives the number of lines whenever some are dropped, and must not block
     * @param onResume receives the number of lines in a gap, on the writing thread, before the output continues
     */
    OutputQueue(PrintStream target, LongConsumer onDrop, LongConsumer onResume) {
        this.target = target;
        this.onDrop = onDrop;
        this.onResume = onResume;
        DaemonThreads.create("pbft-output", this::run).start();
    }

    @Override
    public void write(int value) {
        write(new byte[] {(byte) value}, 0, 1);
    }

    @Override
    public synchronized void write(byte[] bytes, int offset, int length) {
        unfinishedLine.write(bytes, offset, length);
        if ((length > 0 && bytes[offset + length - 1] == '\n') || unfinishedLine.size() > BYTES_MAX / 16) {
            enqueue();
        }
    }

    private void enqueue() {
        entries.add(unfinishedLine.toByteArray());
        queuedBytes += unfinishedLine.size() + ENTRY_OVERHEAD_BYTES;
        unfinishedLine.reset();
        while (queuedBytes > BYTES_MAX && entries.size() > 1) {
            byte[] oldest = removeOldest();
            long lines = 1;
            for (int i = 0; i < oldest.length - 1; i++) {
                lines += oldest[i] == '\n' ? 1 : 0;
            }
            unreportedLines += lines;
            onDrop.accept(lines);
        }
        notifyAll();
    }

    private byte[] removeOldest() {
        byte[] oldest = entries.remove();
        queuedBytes -= oldest.length + ENTRY_OVERHEAD_BYTES;
        return oldest;
    }

    private void run() {
        while (true) {
            try {
                writeNext();
            } catch (InterruptedException | OutOfMemoryError e) {
                // This thread must survive, because it has yet to write the reason for the halt that may follow.
            }
        }
    }

    private void writeNext() throws InterruptedException {
        byte[] entry;
        long gap;
        synchronized (this) {
            writtenEntries += writing ? 1 : 0;
            writing = false;
            notifyAll();
            while (entries.isEmpty()) {
                wait();
            }
            writing = true;
            entry = removeOldest();
            gap = unreportedLines;
            unreportedLines = 0;
        }
        if (gap > 0) {
            onResume.accept(gap);
        }
        target.write(entry, 0, entry.length);
        target.flush();
    }

    /** Waits until the output so far is written, or until the stream has accepted no line for {@code stallMax}. */
    synchronized void drain(Duration stallMax) throws InterruptedException {
        if (unfinishedLine.size() > 0) {
            enqueue();
        }
        long goal = writtenEntries + entries.size() + (writing ? 1 : 0);
        long seen = -1;
        long deadline = 0;
        while (writtenEntries < goal && (writing || !entries.isEmpty())) {
            if (seen != writtenEntries) {
                seen = writtenEntries;
                deadline = System.nanoTime() + stallMax.toNanos();
            } else if (deadline - System.nanoTime() <= 0) {
                return;
            }
            TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
        }
    }
}
