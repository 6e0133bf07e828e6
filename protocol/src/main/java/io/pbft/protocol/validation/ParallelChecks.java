package io.pbft.protocol.validation;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Runs the independent checks of one message, such as the client signatures of a batch, on the calling thread and on
 * helper threads. The outcome equals that of a sequential run, so the failure with the lowest index is thrown.
 *
 * <p>A helper runs one chunk and then returns to the end of the executor's queue, so a large message delays other work
 * by only one chunk per thread. The caller takes every chunk that no helper has started. It therefore never waits for a
 * queued task, and may itself be a thread of the executor. Thread-safe.
 *
 * @param helpers the number of threads of {@code executor} that may assist one caller
 */
public record ParallelChecks(Executor executor, int helpers) {
    /** Runs all checks on the calling thread. */
    public static final ParallelChecks SEQUENTIAL = new ParallelChecks(Runnable::run, 0);

    /** The number of checks per chunk. Four signatures take many times longer than waking a thread. */
    static final int CHUNK_SIZE = 4;

    /** Runs {@code check} for the indexes below {@code count}. After a failure, it starts no further chunk. */
    public void run(int count, IntConsumer check) {
        int wanted = Math.min(helpers, (count - 1) / CHUNK_SIZE);
        if (wanted <= 0) {
            for (int i = 0; i < count; i++) {
                check.accept(i);
            }
            return;
        }
        Job job = new Job(executor, count, check);
        for (int i = 0; i < wanted; i++) {
            executor.execute(job::help);
        }
        while (job.runChunk()) {
            // The loop condition does the work.
        }
        Throwable failure = job.outcome.join();
        if (failure instanceof Error error) {
            throw error;
        }
        if (failure != null) {
            throw (RuntimeException) failure;
        }
    }

    private static final class Job {
        private final Executor executor;
        private final int count;
        private final IntConsumer check;

        /** Yields the first failure or null, once no chunk is left or running. */
        final CompletableFuture<@Nullable Throwable> outcome = new CompletableFuture<>();

        @GuardedBy("this")
        private int nextIndex;

        @GuardedBy("this")
        private int runningChunks;

        @GuardedBy("this")
        private int failedChunk = Integer.MAX_VALUE;

        @GuardedBy("this")
        private @Nullable Throwable failure;

        Job(Executor executor, int count, IntConsumer check) {
            this.executor = executor;
            this.count = count;
            this.check = check;
        }

        void help() {
            if (runChunk()) {
                executor.execute(this::help);
            }
        }

        /** Runs the next chunk, if any, and returns whether further chunks remain. */
        boolean runChunk() {
            int from;
            synchronized (this) {
                if (nextIndex >= count) {
                    return false;
                }
                from = nextIndex;
                nextIndex += CHUNK_SIZE;
                runningChunks++;
            }
            Throwable thrown = null;
            try {
                for (int i = from; i < Math.min(count, from + CHUNK_SIZE); i++) {
                    check.accept(i);
                }
            } catch (RuntimeException | Error e) {
                thrown = e;
            }
            return finishChunk(from, thrown);
        }

        /** Chunks start in order, so all chunks before a failed chunk still run and can replace its failure. */
        private synchronized boolean finishChunk(int from, @Nullable Throwable thrown) {
            if (thrown != null && from < failedChunk) {
                failedChunk = from;
                failure = thrown;
                nextIndex = count;
            }
            if (--runningChunks == 0 && nextIndex >= count) {
                outcome.complete(failure);
            }
            return nextIndex < count;
        }
    }
}
