package io.pbft.replica.server.admin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.transport.DaemonThreads;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs each HTTP request on its own thread, so that a stalled client cannot block health checks.
 *
 * <p>The JDK's HTTP server reads the request and writes the response with blocking I/O on the executor's thread, and
 * its timeouts can only be set for the whole JVM. This executor aborts a request by interrupting its thread, which
 * closes the connection. It aborts a request that exceeds the timeout, and the oldest request if a new one arrives
 * while the concurrency limit is reached. Thread-safe.
 */
public final class RequestThreads implements Executor, AutoCloseable {
    /** Aborted threads normally end immediately. This bounds those that cannot, for example on a hung disk. */
    private static final int ABORTED_THREADS_MAX = 128;

    private final int concurrencyMax;
    private final Duration timeout;
    private final ScheduledThreadPoolExecutor timer =
            new ScheduledThreadPoolExecutor(1, DaemonThreads.factory("admin-timeout"));
    private final ExecutorService threads = Executors.newCachedThreadPool(DaemonThreads.factory("admin"));

    /** Requests that have not been aborted, oldest first. */
    @GuardedBy("this")
    private final Set<Request> activeRequests = new LinkedHashSet<>();

    @GuardedBy("this")
    private int threadCount;

    /** The fields are guarded by the executor, so that a thread is never interrupted on behalf of an earlier request. */
    private static final class Request {
        private @Nullable Thread thread;
        private @Nullable Future<?> deadline;
    }

    /** Creates an executor for {@code concurrencyMax} concurrent requests that may each take {@code timeout}. */
    public RequestThreads(int concurrencyMax, Duration timeout) {
        this.concurrencyMax = concurrencyMax;
        this.timeout = timeout;
        timer.setRemoveOnCancelPolicy(true);
    }

    @Override
    public synchronized void execute(Runnable work) {
        if (timer.isShutdown() || threadCount - activeRequests.size() >= ABORTED_THREADS_MAX) {
            throw new RejectedExecutionException("the admin endpoint is closed or its threads are blocked");
        }
        if (activeRequests.size() >= concurrencyMax) {
            abort(activeRequests.iterator().next());
        }
        Request request = new Request();
        threads.execute(() -> run(request, work));
        activeRequests.add(request);
        threadCount++;
    }

    private void run(Request request, Runnable work) {
        try {
            startTimeout(request);
            work.run();
        } finally {
            onFinished(request);
        }
    }

    private synchronized void startTimeout(Request request) {
        request.thread = Thread.currentThread();
        if (activeRequests.contains(request)) {
            request.deadline = timer.schedule(() -> abort(request), timeout.toNanos(), TimeUnit.NANOSECONDS);
        } else {
            abort(request);
        }
    }

    private synchronized void abort(Request request) {
        activeRequests.remove(request);
        if (request.thread != null) {
            request.thread.interrupt();
        }
    }

    private synchronized void onFinished(Request request) {
        if (request.deadline != null) {
            request.deadline.cancel(false);
        }
        request.thread = null;
        activeRequests.remove(request);
        threadCount--;
    }

    @Override
    public synchronized void close() {
        timer.shutdownNow();
        threads.shutdown();
        List.copyOf(activeRequests).forEach(this::abort);
    }
}
