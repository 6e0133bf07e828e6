package io.pbft.replica.server.runtime;

import io.pbft.replica.ReplicaDriver;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.server.net.Inbox;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Transfers leadership during a graceful shutdown. The primary gives up its view and keeps running until the next view
 * starts, so that clients need not wait for a timeout. Thread-safe.
 */
final class HandOver {
    /** Longer than a view change on a busy machine, and shorter than a service manager's kill timeout. */
    private static final long MILLIS_MAX = 1_000;

    private static final long LOOK_MILLIS = 10;

    private final Inbox inbox;
    private final CountDownLatch done = new CountDownLatch(1);
    private volatile boolean begun;

    /** Creates a handover that reaches the core's thread through {@code inbox}. */
    HandOver(Inbox inbox) {
        this.inbox = inbox;
    }

    /**
     * Blocks until this replica is no longer the primary, the timeout expires, or too few peers remain.
     *
     * @param othersSuffice whether the connected peers form a quorum without this replica
     */
    void run(ReplicaDriver driver, BooleanSupplier othersSuffice) {
        inbox.execute(() -> {
            if (driver.report().primary()) {
                begun = true;
                driver.handle(new Input.Stopping());
            } else {
                done.countDown();
            }
        });
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(MILLIS_MAX);
        try {
            while (othersSuffice.getAsBoolean()
                    && !driver.halted()
                    && System.nanoTime() - deadline < 0
                    && !done.await(LOOK_MILLIS, TimeUnit.MILLISECONDS)) {
                // Check again, because the peers may be shutting down at the same time.
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Receives a core event, on the core's thread. */
    void noted(CoreEvent event) {
        if (begun && event == CoreEvent.VIEW_ENTERED) {
            // Queue this behind the requests that the replica forwards to the new primary.
            inbox.execute(done::countDown);
        }
    }
}
