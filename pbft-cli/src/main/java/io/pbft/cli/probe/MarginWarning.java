package io.pbft.cli.probe;

import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.doctor.Margin;
import io.pbft.replica.server.status.ProbeResult;
import java.io.PrintWriter;
import java.util.List;

/**
 * Prints the verdicts and doubts before a reconfiguration. They never stop it, because a faulty replica
 * could otherwise prevent its own removal.
 */
public final class MarginWarning {
    private MarginWarning() {}

    public static void print(ClusterConfig cluster, List<ProbeResult> probes, PrintWriter err) {
        Margin margin = Margin.of(cluster, probes, new Ed25519());
        margin.verdicts().forEach(verdict -> err.println("Note: " + verdict.describe()));
        margin.doubts().forEach(doubt -> err.println("Note: " + doubt.describe()));
        if (!margin.verdicts().isEmpty() || !margin.doubts().isEmpty()) {
            err.println("Note: The cluster stops if this change leaves fewer than a quorum of working replicas.");
        }
        err.flush();
    }
}
