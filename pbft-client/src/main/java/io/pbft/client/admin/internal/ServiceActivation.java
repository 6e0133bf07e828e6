package io.pbft.client.admin.internal;

import io.pbft.client.admin.AdminException;
import io.pbft.client.admin.AdminException.Reason;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.protocol.membership.ServiceChange;
import io.pbft.protocol.membership.ServiceReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Activates a version of a service after checking that every replica has it. A replica without it would halt.
 * Under a charter, f replicas may fail the check, so that no organization gains a veto by staying silent.
 */
public final class ServiceActivation {
    private final AdminConnection connection;
    private final String service;
    private final ClusterConfig activeConfig;
    private final Map<Integer, ReplicaSummary> replicaSummaries;
    private final Map<Integer, String> probeProblems;

    public ServiceActivation(AdminConnection connection, String service) {
        this.connection = connection;
        this.service = service;
        this.activeConfig = connection.activeConfig(connection.eraStatus());
        this.replicaSummaries = connection.replicaSummaries(activeConfig);
        this.probeProblems = replicaSummaries.size() < activeConfig.replicas().size()
                ? connection.probeProblems(activeConfig)
                : Map.of();
    }

    /** Uses replica statuses that the caller has already collected. */
    ServiceActivation(
            AdminConnection connection, String service, ClusterConfig active, Map<Integer, ReplicaSummary> summaries) {
        this.connection = connection;
        this.service = service;
        this.activeConfig = active;
        this.replicaSummaries = summaries;
        this.probeProblems = Map.of();
    }

    public int activeVersion() {
        return activeVersion("the version of " + service + " cannot be read");
    }

    private int activeVersion(String failure) {
        // Replicas that do not know the service would answer differently, and the answer is replicated state.
        requireInstalled(0, 0, failure);
        return connection.readActiveVersion(service);
    }

    /** Activates the version, or only checks it in a dry run, and returns the version that was active before. */
    public int activate(int version, boolean dryRun) {
        String failure = "version " + version + " of " + service + " cannot be activated";
        int before = activeVersion(failure);
        if (version <= before) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    failure + ", because version " + before + " is already active and versions can only increase");
        }
        requireInstalled(before, version, failure);
        if (service.equals(OutcomeConfirmation.SERVICE)
                && !Feature.CONFIRMED_SERVICES.isActiveAt(connection.readActiveVersion(FeatureLevel.SERVICE))) {
            throw new AdminException(
                    Reason.INVALID_REQUEST,
                    failure + ", because the cluster lacks feature level 7. Run"
                            + " 'pbft upgrade activate --service pbft-features=7' first");
        }
        if (!dryRun) {
            connection.submitServiceChange(
                    new ServiceChange(service, before, version, AdminConnection.validUntilMillis()));
        }
        return before;
    }

    /** Fails unless enough replicas report the service with all versions above {@code after}, up to {@code last}. */
    void requireInstalled(int after, int last, String failure) {
        List<String> problems = new ArrayList<>();
        for (ReplicaInfo replica : activeConfig.replicas()) {
            ReplicaSummary summary = replicaSummaries.get(replica.id());
            String name = "replica " + replica.id();
            if (summary == null) {
                String problem = probeProblems.get(replica.id());
                problems.add(name + (problem == null ? " did not respond" : ": " + problem));
                continue;
            }
            List<Integer> installed = summary.services().get(service);
            if (last > 0 && activeConfig.charter().exists() && !summary.serving()) {
                // A replica that is already out of service leaves no margin for a replica without the version.
                problems.add(name + " is not serving requests");
            } else if (installed == null) {
                problems.add(name + " has " + describe(summary.services()));
            } else {
                IntStream.rangeClosed(after + 1, last)
                        .filter(version -> !installed.contains(version))
                        .findFirst()
                        .ifPresent(version -> problems.add(
                                name + " has " + service + " " + installed + " but needs version " + version));
            }
        }
        if (problems.size()
                > (activeConfig.charter().exists() ? activeConfig.quorum().faulty() : 0)) {
            String reason = isPinned()
                    ? "the service runs from a pinned jar, which 'pbft service activate' replaces"
                    : String.join("; ", problems);
            throw new AdminException(Reason.UNSAFE, failure + ": " + reason + ". Nothing was changed");
        }
    }

    private boolean isPinned() {
        return ServiceReport.confirmed(
                        replicaSummaries.values().stream()
                                .map(ReplicaSummary::serviceReport)
                                .toList(),
                        activeConfig.quorum().weak())
                .stream()
                .anyMatch(entry -> entry.name().equals(service) && entry.kind().equals(ServiceReport.PINNED));
    }

    private static String describe(Map<String, List<Integer>> services) {
        String text = services.entrySet().stream()
                .filter(entry -> !FeatureLevel.isActivationName(entry.getKey()))
                .map(entry -> entry.getKey() + " " + entry.getValue())
                .collect(Collectors.joining(", "));
        return text.isEmpty() ? "no versioned service" : text;
    }
}
