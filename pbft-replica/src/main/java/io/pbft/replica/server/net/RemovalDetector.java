package io.pbft.replica.server.net;

import io.pbft.transport.PeriodicTask;
import io.pbft.transport.Transport;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Lets a replica discover that it was removed while it was offline.
 *
 * <p>Members send the era transition proof to a removed replica when it dials them, but a replica only dials peers with
 * lower IDs, and the members no longer dial it. Replica 0, for example, would wait for connections indefinitely. A
 * replica that lacks a quorum therefore occasionally dials the other peers too. A peer that still regards it as a
 * member rejects that connection.
 */
public final class RemovalDetector implements AutoCloseable {
    private static final int CHECK_INTERVAL_SECONDS = 3;
    private static final int CHECKS_BETWEEN_PROBES = 20;

    private final Transport transport;
    private final BooleanSupplier lacksQuorum;
    private final Future<?> scheduledCheck;

    /** Confined to the transport's executor. */
    private long checksWithoutQuorum;

    /** Starts to check {@code lacksQuorum} on the executor of the transport. */
    public RemovalDetector(Transport transport, BooleanSupplier lacksQuorum) {
        this.transport = transport;
        this.lacksQuorum = lacksQuorum;
        Runnable check = new PeriodicTask("the check for a missed removal", this::probeIfNoQuorum);
        this.scheduledCheck = transport
                .executor()
                .scheduleWithFixedDelay(check, CHECK_INTERVAL_SECONDS, CHECK_INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    private void probeIfNoQuorum() {
        if (!lacksQuorum.getAsBoolean()) {
            checksWithoutQuorum = 0;
        } else if (checksWithoutQuorum++ % CHECKS_BETWEEN_PROBES == 0) {
            transport.probeUndialledReplicas();
        }
    }

    @Override
    public void close() {
        scheduledCheck.cancel(false);
    }
}
