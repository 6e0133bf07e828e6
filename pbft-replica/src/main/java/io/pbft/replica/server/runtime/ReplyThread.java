package io.pbft.replica.server.runtime;

import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Signs replies beside the core. When it cannot keep up, the core's thread signs replies itself, and so executes no faster than
 * they leave. Thread-safe.
 */
final class ReplyThread implements AutoCloseable {
    /** Batches whose replies wait for their signature. */
    private static final int WAITING_MAX = 128;

    private final ExecutorService thread;
    private final Consumer<Throwable> failed;

    /** @param failed told what a signing threw */
    ReplyThread(String name, Consumer<Throwable> failed) {
        this.failed = failed;
        this.thread = new ThreadPoolExecutor(
                1,
                1,
                0,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(WAITING_MAX),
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
                failed.accept(cause);
            }
        });
    }

    /** Waits for nothing. */
    @Override
    public void close() {
        thread.shutdownNow();
    }
}
