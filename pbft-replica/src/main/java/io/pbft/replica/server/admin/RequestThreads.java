package io.pbft.replica.server.admin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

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
            new ScheduledThreadPoolExecutor(1, task -> newDaemonThread(task, "admin-timeout"));

    /** Requests that have not been aborted, oldest first. */
    @GuardedBy("this")
    private final Set<Thread> activeThreads = new LinkedHashSet<>();

    @GuardedBy("this")
    private int threadCount;

    /** Creates an executor for {@code concurrencyMax} concurrent requests that may each take {@code timeout}. */
    public RequestThreads(int concurrencyMax, Duration timeout) {
        this.concurrencyMax = concurrencyMax;
        this.timeout = timeout;
        timer.setRemoveOnCancelPolicy(true);
    }

    @Override
    public synchronized void execute(Runnable request) {
        if (timer.isShutdown() || threadCount - activeThreads.size() >= ABORTED_THREADS_MAX) {
            throw new RejectedExecutionException("the admin endpoint is closed or its threads are blocked");
        }
        if (activeThreads.size() >= concurrencyMax) {
            abort(activeThreads.iterator().next());
        }
        Thread thread = newDaemonThread(() -> run(request), "admin");
        thread.start();
        activeThreads.add(thread);
        threadCount++;
    }

    private void run(Runnable request) {
        Thread thread = Thread.currentThread();
        try {
            Future<?> deadline = timer.schedule(() -> abort(thread), timeout.toNanos(), TimeUnit.NANOSECONDS);
            try {
                request.run();
            } finally {
                deadline.cancel(false);
            }
        } catch (RejectedExecutionException e) {
            // The endpoint was closed before this request started, which also closed its connection.
        } finally {
            onThreadFinished(thread);
        }
    }

    private synchronized void abort(Thread thread) {
        activeThreads.remove(thread);
        thread.interrupt();
    }

    private synchronized void onThreadFinished(Thread thread) {
        activeThreads.remove(thread);
        threadCount--;
    }

    @Override
    public synchronized void close() {
        timer.shutdownNow();
        activeThreads.forEach(Thread::interrupt);
    }

    private static Thread newDaemonThread(Runnable task, String name) {
        Thread thread = new Thread(task, name);
        thread.setDaemon(true);
        return thread;
    }
}
