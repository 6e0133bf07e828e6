package io.pbft.cli.probe;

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

    /** Queries the replicas only if the cluster has a ledger and a member leaves. */
    public static void print(
            ClusterConfig cluster,
            List<Integer> leaving,
            Function<ClusterConfig, List<ProbeResult>> probe,
            PrintWriter err) {
        String members = leaving.stream()
                .filter(id -> cluster.replica(id).isPresent())
                .map(id -> "replica " + id)
                .collect(Collectors.joining(" and "));
        if (!cluster.parameters().hasLedger() || members.isEmpty()) {
            return;
        }
        for (ProbeResult seen : probe.apply(cluster)) {
            LedgerStatus ledger =
                    seen.news() == null ? null : seen.news().status().ledger();
            if (!leaving.contains(seen.id()) && (ledger == null || ledger.hasGaps())) {
                err.println("Warning: replica " + seen.id()
                        + (ledger == null ? " does not report its ledger" : " lacks " + ledger.describeGaps())
                        + ". Keep the data directory of " + members + " until 'pbft doctor' reports no gaps.");
            }
        }
    }
}
