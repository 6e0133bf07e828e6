package io.pbft.replica.server.runtime;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Signs replies off the core's thread. If the queue is full, the core's thread signs them itself, which applies
 * backpressure to execution. Thread-safe.
 */
final class ReplyThread implements AutoCloseable {
    /** The maximum number of batches waiting to be signed. */
    private static final int QUEUED_BATCHES_MAX = 128;

    private final ExecutorService thread;
    private final Consumer<Throwable> onFailure;

    /** Creates the thread, which reports exceptions to {@code onFailure}. */
    ReplyThread(String name, Consumer<Throwable> onFailure) {
        this.onFailure = onFailure;
        this.thread = new ThreadPoolExecutor(
                1,
                1,
                0,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(QUEUED_BATCHES_MAX),
                task -> {
                    Thread thread = new Thread(task, name);
                    thread.setDaemon(true);
                    return thread;
                },
                new ThreadPoolExecutor.CallerRunsPolicy());
    }

    void execute(Runnable signing) {
        thread.execute(() -> {
            try {
                signing.run();
            } catch (Throwable cause) {
                onFailure.accept(cause);
            }
        });
    }

    /** Stops the thread without waiting for queued replies. */
    @Override
    public void close() {
        thread.shutdownNow();
    }
}
