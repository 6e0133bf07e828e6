package io.pbft.client;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A single-threaded executor that replaces a Netty event loop in tests. */
final class SingleThreadExecutor extends ScheduledThreadPoolExecutor {
    private volatile @Nullable Thread thread;
    private volatile boolean held;
    private volatile Runnable heldTick = () -> {};
    private final Semaphore scheduledTicks = new Semaphore(0);

    SingleThreadExecutor() {
        super(1);
        setExecuteExistingDelayedTasksAfterShutdownPolicy(false);
        setThreadFactory(task -> {
            Thread made = new Thread(task, "network");
            made.setDaemon(true);
            thread = made;
            return made;
        });
    }

    /** Prevents delayed tasks that are scheduled from now on, such as ticks, from running. */
    void holdTicks() {
        held = true;
    }

    /** Runs the tick that was held last, after the tasks that are already queued. */
    void runHeldTick() {
        CompletableFuture.runAsync(() -> heldTick.run(), this).join();
    }

    /** Waits until {@code count} more delayed tasks have been scheduled. */
    void awaitTicks(int count) throws InterruptedException {
        scheduledTicks.drainPermits();
        scheduledTicks.acquire(count);
    }

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        scheduledTicks.release(delay > 0 ? 1 : 0);
        if (held && delay > 0) {
            heldTick = task;
            return super.schedule(task, 1, TimeUnit.DAYS);
        }
        return super.schedule(task, delay, unit);
    }

    boolean isCurrent() {
        return Thread.currentThread() == thread;
    }
}
