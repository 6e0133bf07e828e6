package io.pbft.cli.load;

import io.pbft.transport.DaemonThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Generates load on a service and measures a chosen interval of it.
 *
 * <p><b>Closed loop</b>: each worker sends its next operation when the previous one completes. A stalled service
 * receives fewer requests, so a stall reduces throughput but hardly affects the latency percentiles.
 *
 * <p><b>Open loop</b>: operations start at a fixed rate, and latency is measured from the scheduled start. A stall
 * delays every operation scheduled during it, so the percentiles reflect it. At most {@value #OPEN_LOOP_IN_FLIGHT_MAX}
 * operations are in flight. Further operations wait, and the wait counts as latency.
 *
 * <p>Only operations that succeed within the interval are measured. Failures are counted by exception class. A
 * closed-loop worker continues after a failure unless the load is stopping or too many operations have failed.
 *
 * <p>One thread must start, measure and stop the load. Any thread may call {@link #completedCount}.
 */
public final class LoadGenerator implements AutoCloseable {
    public static final int OPEN_LOOP_IN_FLIGHT_MAX = 16_384;

    private static final long LATENCY_MICROS_MAX = 120_000_000;
    private static final int ERRORS_MAX = 100;

    /** Starts operations. It is called from many threads, but never concurrently for the same worker. */
    @FunctionalInterface
    public interface OperationSource {
        PendingOperation startOperation(int worker);
    }

    /**
     * An operation in flight.
     *
     * @param kind a zero-based category; each category is measured separately
     */
    public record PendingOperation(int kind, CompletableFuture<?> response) {}

    /**
     * The results of a measured interval.
     *
     * @param latencyMicros one histogram per kind of operation
     * @param errorCounts the number of failed operations by exception class
     */
    public record IntervalResult(double seconds, List<Histogram> latencyMicros, Map<String, Long> errorCounts) {
        public IntervalResult {
            latencyMicros = List.copyOf(latencyMicros);
        }

        public long operations() {
            return latencyMicros.stream().mapToLong(Histogram::getTotalCount).sum();
        }

        public double operationsPerSecond() {
            return operations() / seconds;
        }

        /** Returns the latencies of all kinds combined. */
        public Histogram combinedLatencyMicros() {
            Histogram all = new Histogram(LATENCY_MICROS_MAX, 3);
            latencyMicros.forEach(all::add);
            return all;
        }
    }

    private final OperationSource source;
    private final List<Histogram> latencyMicros = new ArrayList<>();
    private final Map<String, LongAdder> errorCounts = new ConcurrentSkipListMap<>();
    private final LongAdder completedCount = new LongAdder();
    private final LongAdder failedCount = new LongAdder();
    private final List<CompletableFuture<Void>> loopCompletions = new ArrayList<>();
    private final AtomicLong remainingOperations = new AtomicLong(Long.MAX_VALUE);
    private volatile boolean measuring;
    private volatile boolean stopping;
    private long measuredFromNanos;

    /** @param kinds the number of operation kinds that {@code source} produces */
    public LoadGenerator(int kinds, OperationSource source) {
        this.source = source;
        for (int i = 0; i < kinds; i++) {
            latencyMicros.add(new ConcurrentHistogram(LATENCY_MICROS_MAX, 3));
        }
    }

    /** Starts a closed loop with the given number of workers. */
    public void startClosedLoop(int workers) {
        for (int i = 0; i < workers; i++) {
            ClosedLoop loop = new ClosedLoop(i);
            loopCompletions.add(loop.completion);
            loop.startNext();
        }
    }

    /** Starts a closed loop that ends after the given total number of operations. */
    public void startClosedLoop(int workers, long operations) {
        remainingOperations.set(operations);
        startClosedLoop(workers);
    }

    /** Returns a future that completes when the started loops have ended and no operation is in flight. */
    public CompletableFuture<Void> completion() {
        return CompletableFuture.allOf(loopCompletions.toArray(CompletableFuture<?>[]::new));
    }

    /**
     * Starts an open loop.
     *
     * @param perSecond operations to start per second
     * @param workers the number of workers, which are used round-robin
     */
    public void startOpenLoop(double perSecond, int workers) {
        CompletableFuture<Void> ended = new CompletableFuture<>();
        loopCompletions.add(ended);
        DaemonThreads.create("load", () -> runOpenLoop(perSecond, workers, ended))
                .start();
    }

    /** Returns the number of successful operations so far, including those outside the measured interval. */
    public long completedCount() {
        return completedCount.sum();
    }

    /** Starts the measured interval. */
    public void beginMeasuring() {
        latencyMicros.forEach(Histogram::reset);
        measuredFromNanos = System.nanoTime();
        measuring = true;
    }

    public IntervalResult endMeasuring() {
        measuring = false;
        double seconds = (System.nanoTime() - measuredFromNanos) / 1e9;
        Map<String, Long> counts = new TreeMap<>();
        errorCounts.forEach((error, count) -> counts.put(error, count.sum()));
        return new IntervalResult(
                seconds, latencyMicros.stream().map(Histogram::copy).toList(), counts);
    }

    /** Stops starting operations and waits for those in flight. Idempotent. */
    public void stop() {
        stopping = true;
        completion().join();
    }

    @Override
    public void close() {
        stop();
    }

    private void runOpenLoop(double perSecond, int workers, CompletableFuture<Void> ended) {
        Semaphore permits = new Semaphore(OPEN_LOOP_IN_FLIGHT_MAX);
        double everyNanos = TimeUnit.SECONDS.toNanos(1) / perSecond;
        long startNanos = System.nanoTime();
        try {
            for (long i = 0; !stopping; i++) {
                long intended = startNanos + (long) (i * everyNanos);
                for (long left = intended - System.nanoTime(); left > 0; left = intended - System.nanoTime()) {
                    LockSupport.parkNanos(left);
                }
                permits.acquireUninterruptibly();
                startOperation((int) (i % workers), intended, failure -> permits.release());
            }
            permits.acquireUninterruptibly(OPEN_LOOP_IN_FLIGHT_MAX);
            ended.complete(null);
        } catch (Throwable failure) {
            ended.completeExceptionally(failure);
        }
    }

    /** Receives an operation's failure, or null on success. */
    private interface CompletionCallback {
        void accept(@Nullable Throwable failure);
    }

    private void startOperation(int worker, long intendedNanos, CompletionCallback then) {
        PendingOperation started = source.startOperation(worker);
        var unused = started.response().whenComplete((reply, failure) -> {
            if (failure == null) {
                completedCount.increment();
                if (measuring) {
                    long micros = TimeUnit.NANOSECONDS.toMicros(System.nanoTime() - intendedNanos);
                    latencyMicros.get(started.kind()).recordValue(Math.min(LATENCY_MICROS_MAX, Math.max(0, micros)));
                }
            } else {
                failedCount.increment();
                Throwable cause = failure instanceof CompletionException wrapped && wrapped.getCause() != null
                        ? wrapped.getCause()
                        : failure;
                errorCounts
                        .computeIfAbsent(cause.getClass().getSimpleName(), any -> new LongAdder())
                        .increment();
            }
            then.accept(failure);
        });
    }

    private final class ClosedLoop {
        private final int worker;
        private final CompletableFuture<Void> completion = new CompletableFuture<>();

        ClosedLoop(int worker) {
            this.worker = worker;
        }

        void startNext() {
            // The error limit prevents unbounded recursion if every operation fails immediately.
            if (stopping || failedCount.sum() > ERRORS_MAX || remainingOperations.getAndDecrement() <= 0) {
                completion.complete(null);
                return;
            }
            try {
                startOperation(worker, System.nanoTime(), failure -> startNext());
            } catch (RuntimeException | Error failure) {
                completion.completeExceptionally(failure);
            }
        }
    }
}
