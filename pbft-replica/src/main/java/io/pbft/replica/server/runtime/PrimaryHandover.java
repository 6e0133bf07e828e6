package io.pbft.replica.server.runtime;

import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.driver.ReplicaDriver;
import io.pbft.replica.server.net.Inbox;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Transfers leadership during a graceful shutdown. The primary gives up its view and keeps running until the next view
 * starts, so that clients need not wait for a timeout. Thread-safe.
 */
final class PrimaryHandover {
    /** Longer than a view change on a busy machine, and shorter than a service manager's kill timeout. */
    private static final long TIMEOUT_MILLIS = 1_000;

    private static final long POLL_MILLIS = 10;

    private final Inbox inbox;
    private final CountDownLatch done = new CountDownLatch(1);
    private volatile boolean started;

    /** Creates a handover that reaches the core's thread through {@code inbox}. */
    PrimaryHandover(Inbox inbox) {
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
                started = true;
                driver.handle(new Input.ShutdownRequested());
            } else {
                done.countDown();
            }
        });
        long deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(TIMEOUT_MILLIS);
        try {
            while (othersSuffice.getAsBoolean()
                    && !driver.isHalted()
                    && System.nanoTime() - deadline < 0
                    && !done.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                // Check again, because the peers may be shutting down at the same time.
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Receives a core event, on the core's thread. */
    void onCoreEvent(CoreEvent event) {
        if (started && event == CoreEvent.VIEW_ENTERED) {
            // Queue this behind the requests that the replica forwards to the new primary.
            inbox.execute(done::countDown);
        }
    }
}
