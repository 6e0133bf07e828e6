package io.pbft.cli.admin;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.support.CliException;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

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
     * @throws CliException if a replica lacks the version; the message names that replica
     */
    int run(ClusterDirectory directory, List<Path> admins, UpgradeReadiness readiness, boolean dryRun) {
        try (AdminSession session = AdminOptions.connect(directory, admins)) {
            // Replicas that do not know the service would answer differently, and the answer is replicated state.
            requireInstalledOnAll(readiness, List.of());
            int before = session.activeServiceVersion(service);
            if (version <= before) {
                throw CliException.usage("version " + before + " of " + service
                        + " is active. Only a newer version can be activated, because the state may depend on"
                        + " the active version");
            }
            requireInstalledOnAll(
                    readiness,
                    IntStream.rangeClosed(before + 1, version).boxed().toList());
            if (!dryRun) {
                session.upgradeService(service, before, version);
            }
            return before;
        }
    }

    /** Fails unless every replica reports the service with all of these versions. */
    private void requireInstalledOnAll(UpgradeReadiness readiness, List<Integer> versions) {
        List<String> missing = new ArrayList<>();
        for (ProbeResult seen : readiness.probeResults()) {
            HealthReport health = seen.news();
            if (health == null) {
                missing.add("replica " + seen.id() + ": " + seen.problem());
                continue;
            }
            List<Integer> installed = health.versions().services().get(service);
            if (installed == null) {
                String others = health.versions().describeServices();
                missing.add("replica " + seen.id() + " has " + (others.isEmpty() ? "no versioned service" : others));
            } else if (!installed.containsAll(versions)) {
                missing.add("replica " + seen.id() + " has " + service + " " + installed + " but needs " + versions);
            }
        }
        if (!missing.isEmpty()) {
            throw CliException.failed("version " + version + " of " + service + " cannot be activated: "
                    + String.join("; ", missing) + ". Nothing was changed");
        }
    }

    String successMessage(int before, boolean dryRun) {
        return dryRun
                ? "Version " + version + " of " + service + " can replace version " + before + ". Nothing was changed."
                : "Version " + version + " of " + service + " is active on all replicas and replaces version " + before
                        + ".";
    }

    String service() {
        return service;
    }

    int version() {
        return version;
    }
}
