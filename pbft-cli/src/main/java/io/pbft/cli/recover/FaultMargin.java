package io.pbft.cli.recover;

import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.core.Concern;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.Readiness;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Decides from one probe whether the cluster can spare a replica. The replica's own report is ignored, so it cannot
 * excuse itself. Silence proves nothing either, because the replica shares its address with the agent and can block the
 * agent's connections, for example by occupying that address's handshake slots.
 *
 * @param peers the results for all members except the agent's replica
 */
record FaultMargin(ClusterConfig cluster, List<ProbeResult> peers) {
    /** A replica in a view change counts, because a faulty primary can push a correct backup into one. */
    private static final Set<String> VOTING_STATES = Set.of("NORMAL", "VIEW_CHANGE");

    /** The failures that the peer's machine reports, and that the local replica therefore cannot cause. */
    private static final Set<String> REJECTION_PROBLEMS =
            Set.of(ProbeResult.CONNECTION_REFUSED, ProbeResult.CLIENT_KEY_REJECTED);

    static FaultMargin excludingReplica(int replica, ClusterConfig cluster, List<ProbeResult> members) {
        return new FaultMargin(
                cluster, members.stream().filter(probe -> probe.id() != replica).toList());
    }

    /**
     * Returns the IDs of the peers that report that they are voting. A peer does not count if it reports that no quorum has
     * the same state. The era cannot end then, and a restart would discard results that a repair may have to keep.
     */
    List<Integer> votingPeers() {
        return peers.stream()
                .filter(peer -> !peer.reportsStalledDisk())
                .filter(peer -> usableStatus(peer)
                        .filter(status ->
                                status.era() == cluster.era().number() && VOTING_STATES.contains(status.state()))
                        .filter(status -> status.concerns().stream()
                                .noneMatch(concern -> concern.kind() == Concern.Kind.STATE_DIFFERS))
                        .isPresent())
                .map(ProbeResult::id)
                .toList();
    }

    /** Requires only a quorum, because a stricter check would let faulty replicas postpone each other's recovery. */
    boolean canSpareReplica() {
        return votingPeers().size() >= cluster.quorum().quorum();
    }

    /** Returns whether the margin is missing even if the replica is hiding peers from the agent. */
    boolean cannotSpareReplica() {
        long hidden = peers.stream().filter(this::mayBeBlockedByReplica).count();
        // A hidden peer may have the proof that the other ones were moved or removed.
        return votingPeers().size() + hidden < cluster.quorum().quorum() && (hidden == 0 || isConfigCurrent());
    }

    /** Returns whether a correct peer reports no later era than the known one. */
    private boolean isConfigCurrent() {
        return peers.stream().filter(peer -> usableStatus(peer).isPresent()).count() >= requiredWitnessCount();
    }

    /** Returns whether the agent may have reached no correct peer. */
    boolean mayBeIsolated() {
        return peers.stream().filter(FaultMargin::hasResponded).count() < requiredWitnessCount();
    }

    /** Returns whether a connection failed because all local ports were in use. */
    boolean lacksLocalPorts() {
        return peers.stream().anyMatch(peer -> peer.problem().equals(ProbeResult.NO_LOCAL_PORT));
    }

    private static boolean hasResponded(ProbeResult peer) {
        return peer.report() != null
                || REJECTION_PROBLEMS.contains(peer.problem())
                || peer.problem().equals(ProbeResult.KEY_MISMATCH);
    }

    private boolean mayBeBlockedByReplica(ProbeResult peer) {
        long disconnected = peers.stream()
                .flatMap(witness -> usableStatus(witness).stream())
                .filter(status -> !status.connectedReplicas().contains(peer.id()))
                .count();
        return usableStatus(peer).isEmpty()
                && !REJECTION_PROBLEMS.contains(peer.problem())
                && disconnected < requiredWitnessCount();
    }

    /** If the replica is faulty, at most f - 1 of its peers are, so any f peers include a correct one. */
    private int requiredWitnessCount() {
        return Math.max(1, cluster.quorum().faulty());
    }

    /**
     * Ignores a report from a later era, because the replica may have hidden the transition proofs from the agent. A removed
     * peer also implies a later era, although it stays in its last one.
     */
    private Optional<ReplicaStatus> usableStatus(ProbeResult peer) {
        return Optional.ofNullable(peer.report())
                .map(HealthReport::status)
                .filter(status -> status.era() <= cluster.era().number()
                        && !status.state().equals(Readiness.REMOVED));
    }
}
