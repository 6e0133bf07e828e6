package io.pbft.checkpoint.io;

/** Waits for threads that use files. */
public final class Threads {
    private Threads() {}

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
