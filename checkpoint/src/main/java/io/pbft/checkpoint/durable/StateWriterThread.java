package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Threads;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the write jobs of a {@link LmdbStateStore} in order on one thread. The first failure ends the thread and is
 * reported to the store's owner. Thread-safe.
 *
 * <p>The queue has no capacity, because the core must not wait for the disk. Each kind of job has its own bound:
 *
 * <ul>
 *   <li>Execution stops at the end of the window, which limits checkpoints and ledger entries. The window advances
 *       only to a checkpoint that is durable here, starts a new view or is being fetched.
 *   <li>A state transfer pauses at {@link StagingArea#QUEUED_BYTES_MAX}.
 *   <li>{@link CorruptRecordRefetcher} limits the corrupt records, and each is refetched once.
 *   <li>Reports of corruption use {@link #submitUnlessBusy}.
 * </ul>
 */
final class StateWriterThread {
    static final int BUSY_JOB_COUNT = 1_024;

    private static final Logger LOG = LoggerFactory.getLogger(LmdbStateStore.class);

    private final Executor callbackExecutor;
    private final Consumer<StorageFailure> onFailure;
    private final Consumer<Throwable> failureReporter = this::fail;
    private final LinkedBlockingQueue<Runnable> jobs = new LinkedBlockingQueue<>();
    private final Thread thread;
    private volatile @Nullable StorageFailure failure;
    private volatile boolean stopping;

    StateWriterThread(Executor callbackExecutor, Consumer<StorageFailure> onFailure) {
        this.callbackExecutor = callbackExecutor;
        this.onFailure = onFailure;
        this.thread = new Thread(this::run, "pbft-state");
        thread.setDaemon(true);
    }

    void start() {
        thread.start();
    }

    void submit(Runnable job) {
        jobs.add(job);
    }

    /** Drops the job if many jobs are waiting. Use it for a job whose cause recurs until the job has run. */
    void submitUnlessBusy(Runnable job) {
        if (queuedJobCount() < BUSY_JOB_COUNT) {
            submit(job);
        }
    }

    int queuedJobCount() {
        return jobs.size();
    }

    /** Throws the failure that ended the thread, if there was one. */
    void requireHealthy() {
        StorageFailure known = failure;
        if (known != null) {
            throw known;
        }
    }

    /** Runs the jobs submitted so far and waits for the thread to end. */
    void stop() {
        jobs.add(() -> stopping = true);
        Threads.joinUninterruptibly(thread);
    }

    /** Returns whether the thread has finished all jobs that were submitted before {@link #stop}. */
    boolean isStopped() {
        return stopping;
    }

    private void run() {
        try {
            while (!stopping) {
                jobs.take().run();
            }
        } catch (InterruptedException | RuntimeException | Error cause) {
            Threads.reportFailure(cause, failureReporter);
        }
    }

    private void fail(Throwable error) {
        StorageFailure cause = error instanceof StorageFailure known
                ? known
                : StorageFailure.internal("the state writer thread failed: " + error, error);
        failure = cause;
        try {
            callbackExecutor.execute(() -> onFailure.accept(cause));
        } catch (RejectedExecutionException e) {
            LOG.warn("Cannot report a state failure because its executor rejected the task", cause);
        }
    }
}
