package io.pbft.cli.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LoadGeneratorTest {
    @Test
    void closedLoopKeepsOneOperationInFlightPerWorker() {
        Deque<CompletableFuture<Void>> inFlight = new ArrayDeque<>();
        List<Integer> begun = new ArrayList<>();
        LoadGenerator load = new LoadGenerator(1, worker -> {
            begun.add(worker);
            CompletableFuture<Void> answer = new CompletableFuture<>();
            inFlight.add(answer);
            return new LoadGenerator.PendingOperation(0, answer);
        });
        load.startClosedLoop(2);
        assertThat(begun).containsExactly(0, 1);
        load.beginMeasuring();
        inFlight.remove().complete(null);
        assertThat(begun).containsExactly(0, 1, 0);
        assertThat(load.completedCount()).isEqualTo(1);
        LoadGenerator.IntervalResult measured = load.endMeasuring();
        assertThat(measured.operations()).isEqualTo(1);
        inFlight.remove().complete(null);
        assertThat(begun).containsExactly(0, 1, 0, 1);
        assertThat(measured.operations())
                .as("later completions are not measured")
                .isEqualTo(1);

        CompletableFuture<Void> closed = CompletableFuture.runAsync(load::close);
        while (!closed.isDone()) {
            CompletableFuture<Void> next = inFlight.poll();
            if (next != null) {
                next.complete(null);
            }
        }
        closed.join();
    }

    @Test
    void boundedLoopEndsWhenItsLastOperationCompletes() {
        Deque<CompletableFuture<Void>> inFlight = new ArrayDeque<>();
        LoadGenerator load = new LoadGenerator(1, worker -> {
            inFlight.add(new CompletableFuture<>());
            return new LoadGenerator.PendingOperation(0, inFlight.getLast());
        });
        load.startClosedLoop(2, 5);
        for (int i = 0; i < 5; i++) {
            assertThat(load.completion()).isNotDone();
            inFlight.remove().complete(null);
        }
        assertThat(load.completion()).isCompleted();
        assertThat(inFlight).isEmpty();
    }

    @Test
    void failuresAreCountedByKindAndNotMeasured() {
        List<CompletableFuture<Void>> answers = new ArrayList<>();
        try (LoadGenerator load = new LoadGenerator(1, worker -> {
            CompletableFuture<Void> answer = answers.isEmpty()
                    ? new CompletableFuture<>()
                    : CompletableFuture.failedFuture(new IllegalStateException("refused"));
            answers.add(answer);
            return new LoadGenerator.PendingOperation(0, answer);
        })) {
            load.startClosedLoop(1);
            load.beginMeasuring();
            answers.get(0).complete(null);
            LoadGenerator.IntervalResult measured = load.endMeasuring();
            assertThat(measured.operations()).isEqualTo(1);
            assertThat(measured.errorCounts()).containsOnlyKeys("IllegalStateException");
            assertThat(measured.errorCounts().get("IllegalStateException")).isGreaterThan(1);
        }
    }

    /** Operations scheduled during a stall start late, and the delay must count as latency. */
    @Test
    void openLoopMeasuresFromTheScheduledStart() throws InterruptedException {
        long stallNanos = TimeUnit.MILLISECONDS.toNanos(30);
        CompletableFuture<Void> stall = new CompletableFuture<>();
        CountDownLatch full = new CountDownLatch(LoadGenerator.OPEN_LOOP_IN_FLIGHT_MAX);
        try (LoadGenerator load = new LoadGenerator(2, worker -> {
            full.countDown();
            return new LoadGenerator.PendingOperation(stall.isDone() ? 1 : 0, stall);
        })) {
            load.beginMeasuring();
            load.startOpenLoop(1e6, 1);
            full.await();
            long end = System.nanoTime() + stallNanos;
            while (System.nanoTime() < end) {
                Thread.onSpinWait();
            }
            stall.complete(null);
            while (load.completedCount() <= LoadGenerator.OPEN_LOOP_IN_FLIGHT_MAX) {
                Thread.onSpinWait();
            }
            // These operations started after the stall and completed immediately, so their latency is only the delay.
            long latest = load.endMeasuring().latencyMicros().get(1).getMaxValue();
            assertThat(latest).isGreaterThan(TimeUnit.NANOSECONDS.toMicros(stallNanos) / 2);
        }
    }
}
