package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.service.WorkLimitOptions;
import io.pbft.cli.support.RiskOptions;
import io.pbft.client.admin.internal.DataRisks;
import io.pbft.client.admin.internal.ServiceActivation;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.CliException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Activates a newer version of the application's state machine if every replica has it installed. */
final class ServiceUpgrade {
    private final String service;
    private final int version;

    /** @throws CliException if {@code wanted} does not have the form NAME=VERSION */
    ServiceUpgrade(String wanted) {
        int end = wanted.indexOf('=');
        try {
            this.service = wanted.substring(0, Math.max(end, 0));
            this.version = Integer.parseInt(wanted.substring(end + 1));
        } catch (NumberFormatException e) {
            throw usageError(wanted);
        }
        if (service.isEmpty() || version < 1) {
            throw usageError(wanted);
        }
    }

    private static CliException usageError(String wanted) {
        return CliException.usage("--service: expected NAME=VERSION, such as bank=2, found " + wanted);
    }

    /**
     * Activates the version, or only checks the preconditions if {@code dryRun} is set.
     *
     * @return the previously active version
     */
    int run(ClusterDirectory directory, List<Path> admins, boolean dryRun, RiskOptions risks) {
        ClusterConfig cluster = StatusCollector.currentConfig(directory);
        Map<Integer, ReplicaSummary> summaries = new TreeMap<>();
        Map<Integer, String> problems = new TreeMap<>();
        for (ProbeResult probe : StatusCollector.collect(directory, cluster).replicas()) {
            HealthReport health = probe.report();
            if (health == null) {
                problems.put(probe.id(), probe.problem());
            } else {
                summaries.put(
                        probe.id(),
                        new ReplicaSummary(
                                health.ready(),
                                health.versions().services(),
                                health.status().services()));
            }
        }
        try (AdminSession session = AdminOptions.connect(directory, admins)) {
            risks.confirm(new DataRisks(session).ofActivation(service, version));
            return new ServiceActivation(session, service, cluster, summaries, problems).activate(version, dryRun);
        }
    }

    String successMessage(int before, boolean dryRun) {
        return dryRun
                ? "Version " + version + " of " + service + " can replace version " + before + ". Nothing was changed."
                : "Version " + version + " of " + service + " is active on all replicas and replaces version " + before
                        + "."
                        + WorkLimitOptions.noteOnActivation(service, before, version)
                                .map(note -> " " + note)
                                .orElse("");
    }

    String service() {
        return service;
    }

    int version() {
        return version;
    }
}
