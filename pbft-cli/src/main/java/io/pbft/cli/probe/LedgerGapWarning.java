package io.pbft.cli.probe;

import io.pbft.cli.support.RiskOptions;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.server.status.ProbeResult;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Warns that departing replicas may have the only copy of entries that the remaining ones lack. */
public final class LedgerGapWarning {
    private LedgerGapWarning() {}

    /**
     * Queries the replicas only if the cluster has a ledger and a member leaves. The removal is a risk unless f + 1
     * remaining replicas report a complete ledger, because only then does a correct replica have the entries. A departing
     * replica's own report is ignored, so that it cannot suppress the warning.
     */
    public static void confirm(
            ClusterConfig cluster,
            List<Integer> leaving,
            Function<ClusterConfig, List<ProbeResult>> probe,
            RiskOptions risks,
            PrintWriter err) {
        String members = leaving.stream()
                .filter(id -> cluster.replica(id).isPresent())
                .map(id -> "replica " + id)
                .collect(Collectors.joining(" and "));
        if (!cluster.parameters().hasLedger() || members.isEmpty()) {
            return;
        }
        int complete = 0;
        for (ProbeResult result : probe.apply(cluster)) {
            if (leaving.contains(result.id())) {
                continue;
            }
            Optional<String> deficit = describeDeficit(
                    result.report() == null ? null : result.report().status().ledger());
            if (deficit.isPresent()) {
                err.println("Note: replica " + result.id() + " " + deficit.get() + ". Keep the data directory of "
                        + members + " until you have verified a complete copy of the ledger elsewhere.");
            } else {
                complete++;
            }
        }
        if (complete < cluster.quorum().weak()) {
            risks.confirm(List.of("Removing " + members + " could lose ledger entries, because fewer than "
                    + cluster.quorum().weak() + " remaining replicas report a complete ledger. Wait until they have"
                    + " copied the entries, or check a copy elsewhere with 'pbft ledger verify'."));
        }
    }

    /** Returns the reason why a ledger does not count as complete, if there is one. */
    static Optional<String> describeDeficit(@Nullable LedgerStatus ledger) {
        if (ledger == null) {
            return Optional.of("does not report its ledger");
        }
        if (ledger.hasGaps()) {
            return Optional.of("lacks " + ledger.describeGaps());
        }
        Long pruned = ledger.prunedEntries();
        if (pruned == null) {
            // Only whole segments can be pruned.
            return ledger.entries() < LedgerLayout.SEGMENT_ENTRIES
                    ? Optional.empty()
                    : Optional.of("runs a release before 0.9.0, which does not report whether its ledger is pruned");
        }
        return pruned == 0 ? Optional.empty() : Optional.of("has pruned its ledger up to entry " + pruned);
    }
}
