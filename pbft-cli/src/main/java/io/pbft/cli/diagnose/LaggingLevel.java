package io.pbft.cli.diagnose;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.io.PrintWriter;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The doctor's note on a feature level below that of this release. It is not a finding, because a cluster keeps its level
 * during a rolling upgrade, which must not change the exit code.
 */
record LaggingLevel(int active) {
    /** Uses the highest level that f + 1 replicas have reached, so that no faulty replica can hide the note. */
    static Optional<LaggingLevel> of(ClusterConfig cluster, List<ProbeResult> replicas) {
        return replicas.stream()
                .map(ProbeResult::report)
                .filter(Objects::nonNull)
                .map(LaggingLevel::reportedLevel)
                .sorted(Comparator.reverseOrder())
                .skip(cluster.quorum().faulty())
                .findFirst()
                .filter(level -> level < FeatureLevel.NEWEST)
                .map(LaggingLevel::new);
    }

    private static int reportedLevel(HealthReport report) {
        return report.status().services().active().stream()
                .filter(entry -> entry.name().equals(FeatureLevel.SERVICE))
                .mapToInt(ServiceReport.Entry::version)
                .findFirst()
                .orElse(FeatureLevel.BASE);
    }

    void addTo(ObjectNode document) {
        document.putObject("laggingLevel").put("active", active).put("newest", FeatureLevel.NEWEST);
    }

    void print(PrintWriter out, ClusterDirectory directory) {
        out.println();
        out.println("NOTE  The cluster runs at feature level " + active + ", and this release supports level "
                + FeatureLevel.NEWEST + ".");
        out.println("  remedy     Once all programs are upgraded, list the changes with: pbft upgrade activate --dir "
                + directory.path() + " --latest --dry-run");
    }
}
