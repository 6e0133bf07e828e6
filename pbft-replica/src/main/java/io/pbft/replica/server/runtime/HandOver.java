package io.pbft.replica.server.runtime;

import io.pbft.replica.ReplicaDriver;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Input;
import io.pbft.replica.server.net.Inbox;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * What a primary does before its process ends in order: it gives up its view, and stays until the next primary leads. So clients
 * do not wait for the others to find out that it is gone. Thread-safe.
 */
final class HandOver {
    /** Longer than a change of view takes on a busy machine, and shorter than a service manager waits before it kills. */
    private static final long MILLIS_MAX = 1_000;

    private static final long LOOK_MILLIS = 10;

    private final Inbox inbox;
    private final CountDownLatch done = new CountDownLatch(1);
    private volatile boolean begun;

    /** @param inbox of the core's thread */
    HandOver(Inbox inbox) {
        this.inbox = inbox;
    }

    /**
     * Returns when this replica is not primary, when it has waited long enough, or when there is nobody to hand over to.
     *
     * @param othersSuffice whether those that it is connected to are a quorum without it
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
                // Where all replicas are stopped together, the others go meanwhile.
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** On the core's thread: something happened there. */
    void noted(CoreEvent event) {
        if (begun && event == CoreEvent.VIEW_ENTERED) {
            // Behind what this replica passes on to the new primary.
            inbox.execute(done::countDown);
        }
    }
}
