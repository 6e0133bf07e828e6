package io.pbft.replica.server.status;

import io.pbft.protocol.Quorum;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.ReplicaStatus;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.ToLongFunction;

/** Decides whether a replica is ready: connected to a quorum, caught up and voting. Stateless and thread-safe. */
public final class Readiness {
    /** The state of a replica that is in a view but is connected to too few peers. */
    public static final String NO_QUORUM = "NO_QUORUM";

    /** The state of a replica that a reconfiguration removed from the cluster. */
    public static final String REMOVED = "REMOVED";

    /** The state of a replica whose service has not returned from a call for several seconds. */
    public static final String STUCK = "STUCK";

    private Readiness() {}

    /** Returns whether this replica and {@code connected} peers form a quorum. */
    public static boolean hasQuorum(Quorum quorum, int connected) {
        return connected + 1 >= quorum.quorum();
    }

    /**
     * Returns why the replica is not ready, or an empty string if it is.
     *
     * @param others the recent statuses of peers
     * @param waitForPeers whether to keep waiting for peers that have sent no status
     */
    static String notReadyReason(Quorum quorum, ReplicaStatus local, List<ReplicaStatus> others, boolean waitForPeers) {
        String localReason = localReason(quorum, local);
        if (!localReason.isEmpty()) {
            return localReason;
        }
        if (others.size() < quorum.weak()) {
            return waitForPeers ? "it has not yet received the status of its peers" : "";
        }
        long view = weakQuorumValue(quorum, others, ReplicaStatus::view);
        if (local.view() < view) {
            return "it is in view " + local.view() + ", and its peers are in view " + view;
        }
        long executed = weakQuorumValue(quorum, others, ReplicaStatus::lastExecuted);
        return local.lastExecuted() >= executed
                ? ""
                : "it has executed up to " + local.lastExecuted() + ", and its peers up to " + executed;
    }

    /** Returns why the replica is not ready regardless of its peers' progress, or an empty string. */
    static String localReason(Quorum quorum, ReplicaStatus local) {
        int connected = local.connectedReplicas().size();
        if (local.halted() != null) {
            return "it halted: " + local.halted();
        }
        Optional<Concern> stall = DiskWatchdog.reportedStall(local);
        if (stall.isPresent()) {
            return stall.get().text();
        }
        if (local.stuck() != null) {
            return "it is stuck: " + local.stuck().describe();
        }
        if (local.state().equals(REMOVED)) {
            return "it was removed from the cluster";
        }
        if (!hasQuorum(quorum, connected)) {
            return "it is connected to " + connected + " of the " + (quorum.quorum() - 1)
                    + " other replicas that it needs";
        }
        if (local.transfer() != null) {
            return "it is fetching the state of checkpoint " + local.transfer().seq();
        }
        if (!local.services().missingJars().isEmpty()) {
            return "it lacks or cannot start the jar with "
                    + local.services().missingJars().get(0).describe();
        }
        if (local.state().equals("JOINING")) {
            return "it is joining and cannot vote until it has fetched the state";
        }
        if (local.state().equals("REJOINING")) {
            return "it is rejoining and does not vote yet";
        }
        if (local.concerns().stream().anyMatch(concern -> concern.kind() == Concern.Kind.REPLIES_HELD)) {
            return "it holds its replies because the replicas have diverged; run pbft doctor before any restart";
        }
        if (local.state().equals("VIEW_CHANGE")) {
            return "it is waiting for view " + local.view() + " to start";
        }
        return "";
    }

    /** Returns the highest value that f + 1 peers have reached, because one of them is correct. */
    private static long weakQuorumValue(
            Quorum quorum, List<ReplicaStatus> others, ToLongFunction<ReplicaStatus> number) {
        return others.stream()
                .map(number::applyAsLong)
                .sorted(Comparator.reverseOrder())
                .toList()
                .get(quorum.weak() - 1);
    }
}
