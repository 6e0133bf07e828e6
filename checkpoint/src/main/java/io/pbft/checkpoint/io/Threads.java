package io.pbft.checkpoint.io;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** Waits for threads that use files, and reports their failures. */
public final class Threads {
    private static final int REPORT_ATTEMPTS_MAX = 10;
    private static final long REPORT_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    static {
        // Link the call now, because the class loader needs memory to resolve it.
        LockSupport.parkNanos(0);
    }

    private Threads() {}

    /**
     * Passes a fatal error to {@code reporter}, and repeats that for about a second if the report itself runs out of
     * memory. Otherwise, a brief shortage would end a thread unnoticed. Create the reporter in advance, because a
     * lambda also needs memory.
     */
    public static void reportFailure(Throwable cause, Consumer<Throwable> reporter) {
        for (int attempt = 1; attempt < REPORT_ATTEMPTS_MAX; attempt++) {
            try {
                reporter.accept(cause);
                return;
            } catch (VirtualMachineError again) {
                LockSupport.parkNanos(REPORT_PAUSE_NANOS);
            }
        }
        reporter.accept(cause);
    }

    /**
     * Waits until {@code thread} has ended, so that its files can be closed safely. An interrupt does not end the wait,
     * but is restored afterwards.
     */
    public static void joinUninterruptibly(Thread thread) {
        callUninterruptibly(() -> {
            thread.join();
            return thread;
        });
    }

    /** A blocking call. */
    public interface BlockingCall<T> {
        T await() throws InterruptedException;
    }

    /** Repeats a blocking call until it completes without an interrupt, and then restores the interrupt status. */
    public static <T> T callUninterruptibly(BlockingCall<T> waiting) {
        boolean interrupted = false;
        try {
            while (true) {
                try {
                    return waiting.await();
                } catch (InterruptedException e) {
                    interrupted = true;
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
