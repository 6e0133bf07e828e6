package io.pbft.client.runtime;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Limits the number and total size of outstanding operations. Waiters are admitted in FIFO order. Thread-safe. */
public final class OutstandingLimit {
    /** The result of {@link #enter}. */
    public enum Entry {
        ADMITTED,
        FULL,
        CLOSED,
        INTERRUPTED
    }

    private final Semaphore operations;
    private final Semaphore bytes;
    private volatile boolean closed;

    /** @param bytesMax must be at least the size of the largest operation, which could otherwise never be admitted */
    public OutstandingLimit(int operationsMax, int bytesMax) {
        this.operations = new Semaphore(operationsMax, true);
        this.bytes = new Semaphore(bytesMax, true);
    }

    /**
     * Acquires capacity for one operation. Release it with {@link #leave}.
     *
     * @param waitNanos the maximum time to wait, or 0 to return immediately
     */
    public Entry enter(int size, long waitNanos) {
        long start = System.nanoTime();
        try {
            if (!operations.tryAcquire(1, waitNanos, TimeUnit.NANOSECONDS)) {
                return closed ? Entry.CLOSED : Entry.FULL;
            }
            long left = Math.max(0, waitNanos - (System.nanoTime() - start));
            if (!acquireBytes(size, left)) {
                return closed ? Entry.CLOSED : Entry.FULL;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return Entry.INTERRUPTED;
        }
        if (closed) {
            leave(size);
            return Entry.CLOSED;
        }
        return Entry.ADMITTED;
    }

    /** Releases the caller's operation permit unless the bytes are acquired. */
    private boolean acquireBytes(int size, long waitNanos) throws InterruptedException {
        boolean acquired = false;
        try {
            acquired = bytes.tryAcquire(size, waitNanos, TimeUnit.NANOSECONDS);
            return acquired;
        } finally {
            if (!acquired) {
                operations.release();
            }
        }
    }

    public void leave(int size) {
        operations.release();
        bytes.release(size);
    }

    /** Rejects all further operations and wakes the waiting threads. */
    public void close() {
        if (!closed) {
            closed = true;
            operations.release(1 << 29);
            bytes.release(1 << 29);
        }
    }
}
