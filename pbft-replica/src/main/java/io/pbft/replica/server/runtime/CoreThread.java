package io.pbft.replica.server.runtime;

import io.pbft.replica.server.net.Inbox;
import io.pbft.transport.DaemonThreads;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The thread that runs the core. With enough CPUs it is a dedicated thread. On a small machine the core shares the
 * network thread, because a batch needs about twenty handoffs between threads and each costs as much as a signature.
 * Thread-safe.
 */
interface CoreThread {
    /** The work to run. Its methods are called only on the core's thread. */
    interface Work {
        /** Runs one pass and returns whether to continue. */
        boolean runPass(boolean mayWait);

        /** Returns the time until the next pass is due if no work arrives. */
        long nanosUntilNextPass();

        /** Halts the replica, because no further pass can be scheduled. */
        void halt(Throwable cause);
    }

    /** Starts running passes. */
    void start();

    /**
     * Prevents further passes.
     *
     * @return whether the current pass ended within {@code millisMax}
     */
    boolean stop(long millisMax);

    /** Returns a dedicated thread that blocks while there is no work. */
    static CoreThread dedicated(String name, Work work) {
        AtomicBoolean stopped = new AtomicBoolean();
        Thread thread = DaemonThreads.create(name, () -> {
            while (!stopped.get() && work.runPass(true)) {
                // The loop condition does the work.
            }
        });
        return new CoreThread() {
            @Override
            public void start() {
                thread.start();
            }

            @Override
            public boolean stop(long millisMax) {
                stopped.set(true);
                try {
                    thread.join(millisMax);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
                return !thread.isAlive();
            }
        };
    }

    /** Runs a pass on the single-threaded {@code eventLoop} whenever work arrives in {@code inbox}. */
    static CoreThread onEventLoop(ScheduledExecutorService eventLoop, Inbox inbox, Work work) {
        return new OnEventLoop(eventLoop, inbox, work);
    }

    /** See {@link #onEventLoop}. */
    final class OnEventLoop implements CoreThread {
        private final ScheduledExecutorService eventLoop;
        private final Inbox inbox;
        private final Work work;
        private final AtomicBoolean passScheduled = new AtomicBoolean();
        private volatile boolean stopped;

        private OnEventLoop(ScheduledExecutorService eventLoop, Inbox inbox, Work work) {
            this.eventLoop = eventLoop;
            this.inbox = inbox;
            this.work = work;
        }

        @Override
        public void start() {
            inbox.setInsertListener(this::schedulePass);
            eventLoop.execute(this::tick);
        }

        private void schedulePass() {
            if (!stopped && passScheduled.compareAndSet(false, true)) {
                try {
                    eventLoop.execute(this::runPass);
                } catch (RejectedExecutionException e) {
                    // The network was closed before the component that is reporting to this thread.
                    stopped = true;
                }
            }
        }

        private void runPass() {
            // Defer follow-up work until this pass's messages are flushed, because the next pass may block on the disk.
            passScheduled.set(true);
            if (!stopped && !work.runPass(false)) {
                stopped = true;
            }
            passScheduled.set(false);
            if (!inbox.isEmpty()) {
                schedulePass();
            }
        }

        /** Runs a pass on every tick, even if no work has arrived. */
        private void tick() {
            try {
                runPass();
                if (!stopped) {
                    var unused = eventLoop.schedule(this::tick, work.nanosUntilNextPass(), TimeUnit.NANOSECONDS);
                }
            } catch (RejectedExecutionException e) {
                stopped = true;
            } catch (RuntimeException | Error cause) {
                // The event loop would discard the failure, and the replica would continue without timeouts.
                stopped = true;
                work.halt(cause);
            }
        }

        @Override
        public boolean stop(long millisMax) {
            stopped = true;
            CountDownLatch through = new CountDownLatch(1);
            try {
                eventLoop.execute(through::countDown);
                return through.await(millisMax, TimeUnit.MILLISECONDS);
            } catch (RejectedExecutionException e) {
                // The event loop has already terminated.
                return true;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
        }
    }
}
