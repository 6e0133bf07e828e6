package io.pbft.replica.server.runtime;

import io.pbft.replica.server.net.Inbox;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * The thread that the core runs on. Where there are processors to spare it has one to itself. On a small machine it shares the
 * network's: each hand-over from thread to thread costs there what a signature costs, and a batch takes some twenty of them.
 * Thread-safe.
 */
interface CoreThread {
    /** What is done on it; both methods are called there alone. */
    interface Work {
        /** @return whether there is to be another turn */
        boolean turn(boolean mayWait);

        /** How long nothing need be done unless something comes. */
        long untilNextNanos();
    }

    /** Begins to take turns. */
    void start();

    /** No turn begins after this. @return whether none is under way any more, within {@code millisMax} */
    boolean stop(long millisMax);

    /** A thread that waits for work. */
    static CoreThread own(String name, Work work) {
        AtomicBoolean stopped = new AtomicBoolean();
        Thread thread = new Thread(
                () -> {
                    while (!stopped.get() && work.turn(true)) {
                        // Until told otherwise.
                    }
                },
                name);
        thread.setDaemon(true);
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

    /** Turns on {@code eventLoop}, one thread, whenever something has come into {@code inbox}. */
    static CoreThread shared(ScheduledExecutorService eventLoop, Inbox inbox, Work work) {
        return new Shared(eventLoop, inbox, work);
    }

    /** See {@link #shared}. */
    final class Shared implements CoreThread {
        private final ScheduledExecutorService eventLoop;
        private final Inbox inbox;
        private final Work work;
        private final AtomicBoolean turnAsked = new AtomicBoolean();
        private volatile boolean stopped;

        private Shared(ScheduledExecutorService eventLoop, Inbox inbox, Work work) {
            this.eventLoop = eventLoop;
            this.inbox = inbox;
            this.work = work;
        }

        @Override
        public void start() {
            inbox.whenFilled(this::ask);
            eventLoop.execute(this::tick);
        }

        private void ask() {
            if (!stopped && turnAsked.compareAndSet(false, true)) {
                try {
                    eventLoop.execute(this::turn);
                } catch (RejectedExecutionException e) {
                    // The network has ended before what reports to this thread.
                    stopped = true;
                }
            }
        }

        private void turn() {
            // What this turn brings about itself waits until what it sends has left: the next turn may begin with the
            // disk.
            turnAsked.set(true);
            if (!stopped && !work.turn(false)) {
                stopped = true;
            }
            turnAsked.set(false);
            if (!inbox.isEmpty()) {
                ask();
            }
        }

        /** A turn at every tick, whatever comes between. */
        private void tick() {
            turn();
            if (!stopped) {
                var unused = eventLoop.schedule(this::tick, work.untilNextNanos(), TimeUnit.NANOSECONDS);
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
                // It has ended already.
                return true;
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return false;
            }
        }
    }
}
