package io.pbft.client;

import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A single-threaded executor that replaces a Netty event loop in tests. */
final class SingleThreadExecutor extends ScheduledThreadPoolExecutor {
    private volatile @Nullable Thread thread;
    private volatile boolean held;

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

    @Override
    public ScheduledFuture<?> schedule(Runnable task, long delay, TimeUnit unit) {
        return held && delay > 0 ? super.schedule(task, 1, TimeUnit.DAYS) : super.schedule(task, delay, unit);
    }

    boolean isCurrent() {
        return Thread.currentThread() == thread;
    }
}
