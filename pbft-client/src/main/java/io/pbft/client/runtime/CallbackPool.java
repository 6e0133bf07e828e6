package io.pbft.client.runtime;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The default executor for the callbacks of all clients. Thread-safe.
 *
 * <p>Short callbacks are fastest on few threads, but a blocking callback must not delay the other ones. A monitor thread
 * therefore doubles the pool while tasks wait too long, unless enough workers are computing, and shrinks it afterwards. All
 * threads end when they are idle, so that they do not retain the class loader of an application that has closed its clients.
 *
 * <p>The queue has one task per completed call or active subscription, so only the application bounds it. Counting these
 * tasks against {@link OutstandingLimit} would deadlock a callback that submits the next call.
 */
public final class CallbackPool implements Executor {
    /** One CPU is left to the clients' own threads. */
    public static final CallbackPool SHARED =
            new CallbackPool(Math.max(1, Runtime.getRuntime().availableProcessors() - 1));

    private static final int EXTRA_THREADS_MAX = 1_024;
    private static final int EXTRA_COMPUTING_THREADS = 4;
    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final int CHECKS_PER_SHRINK = 20;
    private static final Logger LOG = LoggerFactory.getLogger(CallbackPool.class);

    private final int threadsMin;
    private final AtomicLong takeOverCount = new AtomicLong();
    private final ThreadPoolExecutor workers;
    private final Set<Thread> workerThreads =
            Collections.synchronizedSet(Collections.newSetFromMap(new WeakHashMap<>()));

    /** The callbacks that applications' executors have accepted, and may have discarded. */
    @GuardedBy("this")
    private final ArrayDeque<Callback> backedUp = new ArrayDeque<>();

    @GuardedBy("this")
    private boolean monitoring;

    CallbackPool(int threadsMin) {
        this.threadsMin = threadsMin;
        this.workers = new ThreadPoolExecutor(
                threadsMin, threadsMin, 1, TimeUnit.SECONDS, new LinkedBlockingQueue<>(), task -> {
                    Thread thread = newThread(task, "pbft-callbacks");
                    workerThreads.add(thread);
                    return thread;
                });
        workers.allowCoreThreadTimeOut(true);
    }

    /** The thread serves all clients, so it inherits neither the thread-locals nor the class loader of its creator. */
    private static Thread newThread(Runnable task, String name) {
        Thread thread = new Thread(null, task, name, 0, false);
        thread.setContextClassLoader(CallbackPool.class.getClassLoader());
        thread.setDaemon(true);
        return thread;
    }

    @Override
    public void execute(Runnable task) {
        try {
            workers.execute(task);
        } catch (OutOfMemoryError noThread) {
            // The monitor starts a worker later. If the task was already queued, its callbacks still run only once.
            workers.getQueue().add(task);
        }
        startMonitor();
    }

    /** Runs the callback unless a different executor starts it in time. */
    synchronized void backUp(Callback callback, long waitNanos) {
        callback.takeOverNanos = System.nanoTime() + waitNanos;
        backedUp.add(callback);
        startMonitor();
    }

    private synchronized void startMonitor() {
        try {
            if (!monitoring) {
                newThread(this::monitor, "pbft-callback-monitor").start();
                monitoring = true;
            }
        } catch (OutOfMemoryError noThread) {
            LOG.warn("Cannot start a thread, so callbacks may be delayed", noThread);
        }
    }

    private synchronized boolean continueMonitoring() {
        monitoring = workers.getPoolSize() > 0 || !workers.getQueue().isEmpty() || !backedUp.isEmpty();
        return monitoring;
    }

    private void monitor() {
        @Nullable FutureTask<Boolean> probe = null;
        int timelyChecks = 0;
        do {
            // An interrupt by the application would otherwise end every later pause.
            boolean unused = Thread.interrupted();
            LockSupport.parkNanos(CHECK_NANOS);
            takeOverdue().forEach(this::takeOver);
            int size = workers.getCorePoolSize();
            if (probe != null && !probe.isDone()) {
                timelyChecks = 0;
                int doubled = Math.min(2 * size, threadsMin + EXTRA_THREADS_MAX);
                resize(doubled > size && !areCpusBusy() ? doubled : size);
                continue;
            }
            if (++timelyChecks % CHECKS_PER_SHRINK == 0) {
                resize(Math.min(size, threadsMin + workers.getActiveCount()));
            }
            // A probe at the end of the queue reveals a long wait, so tasks need no timestamps.
            probe = workers.getQueue().isEmpty() ? null : new FutureTask<>(() -> true);
            if (probe != null) {
                execute(probe);
            }
        } while (continueMonitoring());
    }

    /** Returns whether so many workers are computing that further ones would only compete with them. */
    private boolean areCpusBusy() {
        int enough = threadsMin + EXTRA_COMPUTING_THREADS;
        return List.copyOf(workerThreads).stream()
                        .filter(CallbackPool::isComputing)
                        .limit(enough)
                        .count()
                == enough;
    }

    private static boolean isComputing(Thread thread) {
        if (thread.getState() != Thread.State.RUNNABLE) {
            return false;
        }
        // A thread that waits for I/O is also runnable, but in a native method.
        StackTraceElement[] stack = thread.getStackTrace();
        return stack.length == 0 || !stack[0].isNativeMethod();
    }

    /** Runs a callback in place of the application's executor. */
    void takeOver(Callback callback) {
        execute(callback);
        long count = takeOverCount.incrementAndGet();
        if (Long.bitCount(count) == 1) {
            LOG.warn("A callback executor rejected or delayed a task ({} so far), so the default pool runs it", count);
        }
    }

    private void resize(int threads) {
        try {
            // The core size must never exceed the maximum. Surplus workers end as soon as the maximum is lowered.
            workers.setMaximumPoolSize(Math.max(threads, workers.getCorePoolSize()));
            workers.setCorePoolSize(threads);
            workers.setMaximumPoolSize(threads);
            if (!workers.getQueue().isEmpty()) {
                workers.prestartCoreThread();
            }
        } catch (OutOfMemoryError noThread) {
            LOG.debug("Cannot start a thread for callbacks", noThread);
        }
    }

    private synchronized List<Callback> takeOverdue() {
        long nowNanos = System.nanoTime();
        List<Callback> overdue = new ArrayList<>();
        backedUp.removeIf(
                callback -> callback.hasStarted() || (nowNanos - callback.takeOverNanos >= 0 && overdue.add(callback)));
        return overdue;
    }
}
