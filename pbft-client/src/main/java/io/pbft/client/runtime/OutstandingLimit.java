package io.pbft.client.runtime;

import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/** Limits the number and total size of outstanding operations. Waiters are admitted in FIFO order. Thread-safe. */
public final class OutstandingLimit {
    /** The result of {@link #acquire}. */
    public enum AcquireResult {
        ADMITTED,
        FULL,
        CLOSED,
        INTERRUPTED
    }

    private final Semaphore operationPermits;
    private final Semaphore bytePermits;
    private volatile boolean closed;

    /** @param bytesMax must be at least the size of the largest operation, which could otherwise never be admitted */
    public OutstandingLimit(int operationsMax, int bytesMax) {
        this.operationPermits = new Semaphore(operationsMax, true);
        this.bytePermits = new Semaphore(bytesMax, true);
    }

    /**
     * Acquires capacity for one operation. Release it with {@link #release}.
     *
     * @param waitNanos the maximum time to wait, or 0 to return immediately
     */
    public AcquireResult acquire(int size, long waitNanos) {
        long start = System.nanoTime();
        try {
            if (!operationPermits.tryAcquire(1, waitNanos, TimeUnit.NANOSECONDS)) {
                return closed ? AcquireResult.CLOSED : AcquireResult.FULL;
            }
            long left = Math.max(0, waitNanos - (System.nanoTime() - start));
            if (!acquireBytes(size, left)) {
                return closed ? AcquireResult.CLOSED : AcquireResult.FULL;
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return AcquireResult.INTERRUPTED;
        }
        if (closed) {
            release(size);
            return AcquireResult.CLOSED;
        }
        return AcquireResult.ADMITTED;
    }

    /** Releases the caller's operation permit unless the bytes are acquired. */
    private boolean acquireBytes(int size, long waitNanos) throws InterruptedException {
        boolean acquired = false;
        try {
            acquired = bytePermits.tryAcquire(size, waitNanos, TimeUnit.NANOSECONDS);
            return acquired;
        } finally {
            if (!acquired) {
                operationPermits.release();
            }
        }
    }

    public void release(int size) {
        operationPermits.release();
        bytePermits.release(size);
    }

    /** Rejects all further operations and wakes the waiting threads. */
    public void close() {
        if (!closed) {
            closed = true;
            operationPermits.release(1 << 29);
            bytePermits.release(1 << 29);
        }
    }
}
