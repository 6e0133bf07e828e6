package io.pbft.replica.server.status;

import io.pbft.protocol.Quorum;
import io.pbft.replica.server.ReplicaStatus;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a replica that has caught up {@link Readiness ready} while it briefly trails its peers. Replicas execute a batch
 * and publish their status at different moments, so under load a healthy replica often trails the latest statuses of
 * its peers. Thread-safe.
 */
final class ReadinessTracker {
    /** Must exceed the age of a published status plus the interval between two calls of {@link #update}. */
    private static final long LAG_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);

    private final Quorum quorum;

    /** When the replica last matched its peers' progress, or null if it must do so before it is ready. */
    private @Nullable Long caughtUpNanos;

    ReadinessTracker(Quorum quorum) {
        this.quorum = quorum;
    }

    /** Records an observation, and returns why the replica is not ready, or an empty string if it is. */
    synchronized String update(ReplicaStatus local, List<ReplicaStatus> others, boolean waitForPeers, long nowNanos) {
        String reason = Readiness.notReadyReason(quorum, local, others, waitForPeers);
        if (!Readiness.localReason(quorum, local).isEmpty()) {
            caughtUpNanos = null;
        } else if (reason.isEmpty() && others.size() >= quorum.weak()) {
            caughtUpNanos = nowNanos;
        }
        return caughtUpNanos != null && nowNanos - caughtUpNanos < LAG_NANOS_MAX ? "" : reason;
    }
}
