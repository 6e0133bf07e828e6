package io.pbft.checkpoint.io;

/** Waits for threads that use files. */
public final class Threads {
    private Threads() {}

    /**
     * Returns when {@code thread} has ended, whoever interrupts meanwhile: no file may be closed under a thread that uses it. The
     * caller is interrupted afterwards instead.
     */
    public static void awaitEnd(Thread thread) {
        uninterrupted(() -> {
            thread.join();
            return thread;
        });
    }

    /** What may wait. */
    public interface Waiting<T> {
        T await() throws InterruptedException;
    }

    /** Waits to the end, whoever interrupts meanwhile. The caller is interrupted afterwards instead. */
    public static <T> T uninterrupted(Waiting<T> waiting) {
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
