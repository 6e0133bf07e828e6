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

class LoadTest {
    @Test
    void closedLoopKeepsOneOperationInFlightPerWorker() {
        Deque<CompletableFuture<Void>> inFlight = new ArrayDeque<>();
        List<Integer> begun = new ArrayList<>();
        Load load = new Load(1, worker -> {
            begun.add(worker);
            CompletableFuture<Void> answer = new CompletableFuture<>();
            inFlight.add(answer);
            return new Load.PendingOperation(0, answer);
        });
        load.startClosed(2);
        assertThat(begun).containsExactly(0, 1);
        load.beginMeasuring();
        inFlight.remove().complete(null);
        assertThat(begun).containsExactly(0, 1, 0);
        assertThat(load.completedCount()).isEqualTo(1);
        Load.IntervalResult measured = load.endMeasuring();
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
        Load load = new Load(1, worker -> {
            inFlight.add(new CompletableFuture<>());
            return new Load.PendingOperation(0, inFlight.getLast());
        });
        load.startClosed(2, 5);
        for (int i = 0; i < 5; i++) {
            assertThat(load.ended()).isNotDone();
            inFlight.remove().complete(null);
        }
        assertThat(load.ended()).isCompleted();
        assertThat(inFlight).isEmpty();
    }

    @Test
    void failuresAreCountedByKindAndNotMeasured() {
        List<CompletableFuture<Void>> answers = new ArrayList<>();
        try (Load load = new Load(1, worker -> {
            CompletableFuture<Void> answer = answers.isEmpty()
                    ? new CompletableFuture<>()
                    : CompletableFuture.failedFuture(new IllegalStateException("refused"));
            answers.add(answer);
            return new Load.PendingOperation(0, answer);
        })) {
            load.startClosed(1);
            load.beginMeasuring();
            answers.get(0).complete(null);
            Load.IntervalResult measured = load.endMeasuring();
            assertThat(measured.operations()).isEqualTo(1);
            assertThat(measured.errors()).containsOnlyKeys("IllegalStateException");
            assertThat(measured.errors().get("IllegalStateException")).isGreaterThan(1);
        }
    }

    /** Operations scheduled during a stall start late, and the delay must count as latency. */
    @Test
    void openLoopMeasuresFromTheScheduledStart() throws InterruptedException {
        long stallNanos = TimeUnit.MILLISECONDS.toNanos(30);
        CompletableFuture<Void> stall = new CompletableFuture<>();
        CountDownLatch full = new CountDownLatch(Load.OPEN_OUTSTANDING_MAX);
        try (Load load = new Load(2, worker -> {
            full.countDown();
            return new Load.PendingOperation(stall.isDone() ? 1 : 0, stall);
        })) {
            load.beginMeasuring();
            load.startOpen(1e6, 1);
            full.await();
            long end = System.nanoTime() + stallNanos;
            while (System.nanoTime() < end) {
                Thread.onSpinWait();
            }
            stall.complete(null);
            while (load.completedCount() <= Load.OPEN_OUTSTANDING_MAX) {
                Thread.onSpinWait();
            }
            // These operations started after the stall and completed immediately, so their latency is only the delay.
            long latest = load.endMeasuring().latencyMicros().get(1).getMaxValue();
            assertThat(latest).isGreaterThan(TimeUnit.NANOSECONDS.toMicros(stallNanos) / 2);
        }
    }
}
