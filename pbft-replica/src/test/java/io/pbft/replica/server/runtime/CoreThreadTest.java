package io.pbft.replica.server.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.any;
import static org.mockito.ArgumentMatchers.anyLong;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.verify;

import io.pbft.replica.server.net.Inbox;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.mockito.ArgumentCaptor;

@Timeout(60)
class CoreThreadTest {
    private static final long MILLIS_MAX = 30_000;

    private final ScheduledExecutorService eventLoop = Executors.newSingleThreadScheduledExecutor();
    private final Inbox inbox = new Inbox();
    private final CompletionRunner turns = new CompletionRunner();

    /** Runs the queued completions. */
    private final class CompletionRunner implements CoreThread.Work {
        final Semaphore taken = new Semaphore(0);
        final AtomicInteger completions = new AtomicInteger();
        volatile long untilNextNanos = TimeUnit.HOURS.toNanos(1);
        final CompletableFuture<Throwable> haltCause = new CompletableFuture<>();
        volatile boolean goesOn = true;

        @Override
        public boolean runPass(boolean mayWait) {
            List<Runnable> own = new ArrayList<>();
            inbox.drainCompletions(own, mayWait ? TimeUnit.MILLISECONDS.toNanos(10) : 0);
            own.forEach(Runnable::run);
            taken.release();
            return goesOn;
        }

        @Override
        public long nanosUntilNextPass() {
            return untilNextNanos;
        }

        @Override
        public void halt(Throwable cause) {
            haltCause.complete(cause);
        }
    }

    @AfterEach
    void end() {
        eventLoop.shutdownNow();
    }

    @Test
    void sharedThreadRunsAPassWhenWorkArrives() throws InterruptedException {
        CoreThread thread = CoreThread.onEventLoop(eventLoop, inbox, turns);
        thread.start();
        turns.taken.acquire();
        for (int i = 1; i <= 100; i++) {
            Semaphore done = new Semaphore(0);
            inbox.execute(done::release);
            done.acquire();
        }
        thread.stop(MILLIS_MAX);
        turns.taken.drainPermits();
        inbox.execute(turns.completions::incrementAndGet);
        thread.stop(MILLIS_MAX);
        assertThat(turns.completions).hasValue(0);
    }

    @Test
    void sharedThreadRunsPeriodicPasses() throws InterruptedException {
        turns.untilNextNanos = 1_000;
        CoreThread thread = CoreThread.onEventLoop(eventLoop, inbox, turns);
        thread.start();
        turns.taken.acquire(50);
        turns.goesOn = false;
        thread.stop(MILLIS_MAX);
        turns.taken.drainPermits();
        eventLoop.shutdown();
        assertThat(eventLoop.awaitTermination(30, TimeUnit.SECONDS)).isTrue();
        assertThat(turns.taken.availablePermits()).isZero();
        // A completion that arrives after the network has shut down is harmless.
        inbox.execute(() -> {});
        thread.stop(MILLIS_MAX);
    }

    @Test
    void dedicatedThreadWaitsForWorkUntilStopped() throws InterruptedException {
        CoreThread thread = CoreThread.dedicated("core-of-a-test", turns);
        thread.start();
        Semaphore done = new Semaphore(0);
        inbox.execute(done::release);
        done.acquire();
        thread.stop(MILLIS_MAX);
        turns.taken.drainPermits();
        thread.stop(MILLIS_MAX);
        assertThat(turns.taken.availablePermits()).isZero();
    }

    @Test
    void sharedThreadHaltsIfItCannotScheduleTheNextTick() {
        OutOfMemoryError error = new OutOfMemoryError("injected");
        startWithFailingSchedule(error);
        assertThat(turns.haltCause).isCompletedWithValue(error);
    }

    @Test
    void closedEventLoopIsNoReasonToHalt() {
        startWithFailingSchedule(new RejectedExecutionException());
        assertThat(turns.haltCause).isNotDone();
    }

    /** Returns after the first tick. Like an executor, it discards a failure of that task. */
    private void startWithFailingSchedule(Throwable failure) {
        ScheduledExecutorService failing = mock(ScheduledExecutorService.class);
        doThrow(failure).when(failing).schedule(any(Runnable.class), anyLong(), any());
        CoreThread.onEventLoop(failing, inbox, turns).start();
        ArgumentCaptor<Runnable> tick = ArgumentCaptor.forClass(Runnable.class);
        verify(failing).execute(tick.capture());
        new FutureTask<>(tick.getValue(), true).run();
        assertThat(turns.taken.availablePermits()).isOne();
    }
}
