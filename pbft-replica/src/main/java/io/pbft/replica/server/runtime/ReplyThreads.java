package io.pbft.replica.server.runtime;

import io.pbft.transport.DaemonThreads;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Signs replies off the core's thread. If the queue is full, the core's thread signs them itself, which applies
 * backpressure to execution. Thread-safe.
 */
final class ReplyThreads implements AutoCloseable {
    /** The maximum number of batches waiting to be signed. */
    private static final int QUEUED_BATCHES_MAX = 128;

    private final ExecutorService threads;
    private final Consumer<Throwable> onFailure;

    /** Creates the threads, which report exceptions to {@code onFailure}. */
    ReplyThreads(int count, String name, Consumer<Throwable> onFailure) {
        this.onFailure = onFailure;
        AtomicInteger created = new AtomicInteger();
        this.threads = new ThreadPoolExecutor(
                count,
                count,
                0,
                TimeUnit.SECONDS,
                new ArrayBlockingQueue<>(QUEUED_BATCHES_MAX),
                task -> DaemonThreads.create(name + "-reply-" + created.getAndIncrement(), task),
                new ThreadPoolExecutor.CallerRunsPolicy());
    }

    void execute(Runnable signing) {
        threads.execute(() -> {
            try {
                signing.run();
            } catch (Throwable cause) {
                onFailure.accept(cause);
            }
        });
    }

    /** Stops the threads without waiting for queued replies. */
    @Override
    public void close() {
        threads.shutdownNow();
    }
}
