package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.AdminOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.membership.TimerInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lists and cancels the timers that clients have set. */
public final class TimerChanges {
    private static final Logger LOG = LoggerFactory.getLogger(TimerChanges.class);

    private final AdminConnection connection;

    public TimerChanges(AdminConnection connection) {
        this.connection = connection;
    }

    public List<TimerInfo> list(Predicate<TimerInfo> wanted) {
        requireSupport();
        List<TimerInfo> timers = new ArrayList<>();
        Bytes from = Bytes.EMPTY;
        do {
            AdminResult.TimerPage page =
                    connection.call(new AdminOperation.ListTimers(from), AdminResult.TimerPage.class);
            page.timers().stream().filter(wanted).forEach(timers::add);
            from = page.nextKey();
        } while (!from.isEmpty());
        return timers;
    }

    /**
     * Cancels timers of a client and returns their number.
     *
     * @param name empty for all timers of the client
     */
    public long cancel(int client, String name) {
        requireSupport();
        return cancelInRounds(client, name);
    }

    /** Cancels all timers of a revoked client, or logs a warning if the replicas cannot do that yet. */
    void cancelAfterRevocation(int client) {
        Optional<String> obstacle = unsupportedReason();
        if (obstacle.isPresent()) {
            LOG.warn(
                    "Client {} is revoked, but any timers that it has set will still fire: {}, then revoke it again.",
                    client,
                    obstacle.get());
        } else {
            cancelInRounds(client, "");
        }
    }

    private long cancelInRounds(int client, String name) {
        long total = 0;
        long cancelled;
        do {
            cancelled =
                    connection.cancelTimers(new TimerCancellation(client, name, AdminConnection.validUntilMillis()));
            total += cancelled;
            // One round removes a name from all services. More rounds would race with a client that renews its lease.
        } while (cancelled > 0 && name.isEmpty());
        return total;
    }

    private void requireSupport() {
        unsupportedReason().ifPresent(obstacle -> {
            throw new AdminException(Reason.UNSAFE, "cannot manage timers: " + obstacle + ", then retry");
        });
    }

    private Optional<String> unsupportedReason() {
        ClusterConfig active = connection.activeConfig(connection.eraStatus());
        return unsupportedReason(
                connection.replicaSummaries(active), active.quorum().quorum());
    }

    /**
     * Replicas up to 0.2.0 reject every batch with a timer operation. They cannot diverge, but they would stall until the next
     * checkpoint, and too many of them would stall the cluster.
     */
    static Optional<String> unsupportedReason(Map<Integer, ReplicaSummary> replicas, int quorum) {
        List<Integer> old = replicas.entrySet().stream()
                .filter(replica -> !replica.getValue().managesTimers())
                .map(Map.Entry::getKey)
                .sorted()
                .toList();
        if (!old.isEmpty()) {
            return Optional.of("replicas " + old + " run a release before 0.3.0. Upgrade them");
        }
        return replicas.size() >= quorum
                ? Optional.empty()
                : Optional.of("only " + replicas.size() + " replicas report their version, and " + quorum
                        + " are needed. Bring the others back online");
    }
}
