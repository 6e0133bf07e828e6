package io.pbft.cli.probe;

import io.pbft.cli.support.RiskOptions;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.LedgerStatus;
import io.pbft.replica.server.status.ProbeResult;
import java.io.PrintWriter;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/** Warns that departing replicas may have the only copy of entries that the remaining ones lack. */
public final class LedgerGapWarning {
    private LedgerGapWarning() {}

    /**
     * Queries the replicas only if the cluster has a ledger and a member leaves. Gaps are a risk unless f + 1 remaining
     * replicas report none, because only then does a correct replica have the entries.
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
            LedgerStatus ledger =
                    result.report() == null ? null : result.report().status().ledger();
            if (!leaving.contains(result.id()) && (ledger == null || ledger.hasGaps())) {
                err.println("Note: replica " + result.id()
                        + (ledger == null ? " does not report its ledger" : " lacks " + ledger.describeGaps())
                        + ". Keep the data directory of " + members + " until 'pbft doctor' reports no gaps.");
            } else if (!leaving.contains(result.id())) {
                complete++;
            }
        }
        if (complete < cluster.quorum().weak()) {
            risks.confirm(List.of("Removing " + members + " could lose ledger entries, because fewer than "
                    + cluster.quorum().weak() + " remaining replicas report a ledger without gaps. Wait until they"
                    + " have copied the entries."));
        }
    }
}
