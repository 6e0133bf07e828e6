package io.pbft.client.admin.internal.review;

import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ReplicaSummary;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The unverified status of each replica that has responded.
 *
 * @param ledgerPosition the number of entries that a complete ledger has. It is a length that f + 1 replicas have reported, so
 *     no faulty replica can inflate it. While it is unknown, too few replicas report a ledger for a removal to be safe
 */
public record ReplicaReports(Map<Integer, ReplicaSummary> byId, Optional<Long> ledgerPosition) {
    public static final ReplicaReports NONE = new ReplicaReports(Map.of(), Optional.empty());

    /** Replaces the reports. The position stays, so that the replicas of a busy cluster can catch up with it. */
    public ReplicaReports updated(Map<Integer, ReplicaSummary> latest, ClusterConfig cluster) {
        return new ReplicaReports(
                latest,
                ledgerPosition.or(() -> latest.values().stream()
                        .flatMap(report -> report.ledger().stream())
                        .map(ReplicaSummary.Ledger::entries)
                        .sorted(Comparator.reverseOrder())
                        .skip(cluster.quorum().weak() - 1)
                        .findFirst()));
    }

    /** Returns whether f + 1 remaining replicas report a complete ledger, so that a correct replica has all entries. */
    public boolean preserveLedger(ClusterConfig cluster, List<Integer> leaving) {
        int remaining = cluster.replicas().size() - leaving.size();
        return remaining - ledgerDeficits(cluster, leaving).size()
                >= cluster.quorum().weak();
    }

    /** Describes each remaining replica whose ledger is incomplete. */
    List<String> ledgerDeficits(ClusterConfig cluster, List<Integer> leaving) {
        return cluster.era().members().ids().stream()
                .filter(id -> !leaving.contains(id))
                .flatMap(id -> ledgerDeficit(id).map(text -> "replica " + id + " " + text).stream())
                .toList();
    }

    private Optional<String> ledgerDeficit(int id) {
        ReplicaSummary report = byId.get(id);
        if (report == null || report.ledger().isEmpty()) {
            return Optional.of("does not report its ledger");
        }
        ReplicaSummary.Ledger ledger = report.ledger().get();
        if (ledger.missingEntries() > 0 || ledger.missingProofs() > 0) {
            return Optional.of("lacks " + ledger.missingEntries() + " of " + ledger.entries() + " ledger entries and "
                    + ledger.missingProofs() + " transition proofs");
        }
        if (ledger.prunedEntries() > 0) {
            return Optional.of("has pruned its ledger up to entry " + ledger.prunedEntries());
        }
        return ledgerPosition
                .filter(position -> ledger.entries() < position)
                .map(position -> "is behind, with " + ledger.entries() + " of " + position + " ledger entries");
    }
}
