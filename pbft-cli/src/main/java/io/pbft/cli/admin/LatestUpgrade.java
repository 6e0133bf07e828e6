package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.governance.Authority;
import io.pbft.cli.support.CommandResult;
import io.pbft.client.admin.internal.ServiceActivation;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.legacy.LayerChecks;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.protocol.membership.Feature;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.membership.OutcomeConfirmation;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * Gives a running cluster the feature level, built-in service versions and settings with which a new cluster starts. It
 * leaves the user's own services alone, and adds no service. Running it again resumes an interrupted upgrade.
 */
final class LatestUpgrade {
    /** Before this version, the etcd and guest services reject every request, as if they did not exist. */
    private static final int ADDED_VERSION = 2;

    private record Change(String name, int from, int to, String effect, Action action) {
        String describe() {
            return name + " from " + from + " to " + to;
        }
    }

    private final AdminSession session;
    private final ClusterConfig cluster;
    private final List<ProbeResult> replicas;
    private final List<Change> changes = new ArrayList<>();

    /** Finds the changes, and checks that the replicas support each of them. Only this constructor uses the session. */
    LatestUpgrade(AdminSession session, PrintWriter err) {
        this.session = session;
        this.cluster = session.activeConfig(session.eraStatus());
        this.replicas = session.probe(cluster);
        addVersion(
                FeatureLevel.SERVICE,
                FeatureLevel.BASE,
                FeatureLevel.NEWEST,
                "Activates the features that docs/reference/older-releases.md lists for each level. A pinned jar keeps"
                        + " its level until you activate its next version.");
        if (countReports(report -> report.status().services().hasEmbedded())
                >= cluster.quorum().weak()) {
            addVersion(
                    OutcomeConfirmation.SERVICE,
                    OutcomeConfirmation.JARS_ONLY,
                    OutcomeConfirmation.ALL_BATCHES,
                    "Confirms the outcomes of embedded services and unpinned jars. This adds one message delay to all"
                            + " operations.");
        }
        if (!Feature.LAYER_CHECKS.isInitialIn(cluster.clusterId())) {
            addVersion(
                    LayerChecks.SERVICE,
                    LayerChecks.UNCHECKED_VERSION,
                    LayerChecks.CHECKED_VERSION,
                    "Keeps bundles and timers from reaching a disabled service.");
        }
        if (!Feature.REVISED_BUILT_IN_SERVICES.isInitialIn(cluster.clusterId())) {
            addBuiltIn("etcd", ADDED_VERSION, 3, "Counts keys with an index, and deletes ranges of any size.");
            addBuiltIn("guest", ADDED_VERSION, 3, "Starts new programs on the newer kernel.");
            addBuiltIn("zookeeper", 1, 2, "Checks empty containers and TTL nodes once a minute, as ZooKeeper does.");
        }
        // In a cluster of a later generation, an operator has chosen this value.
        if (ClusterIds.generation(cluster.clusterId()) == 0
                && cluster.parameters().eventBytesMax() == 0) {
            addEventRetention(err);
        }
    }

    /** An embedded replica chooses its services, and may use a built-in name for its own. Only all three names count. */
    private void addBuiltIn(String service, int lowest, int latest, String effect) {
        long hosts = countReports(report -> {
            Map<String, List<Integer>> services = report.versions().services();
            return services.keySet().containsAll(List.of("etcd", "guest", "zookeeper"))
                    && services.getOrDefault(service, List.of()).contains(latest);
        });
        if (hosts >= cluster.quorum().weak()) {
            addVersion(service, lowest, latest, effect);
        }
    }

    private long countReports(Predicate<HealthReport> condition) {
        return replicas.stream()
                .map(ProbeResult::report)
                .filter(Objects::nonNull)
                .filter(condition)
                .count();
    }

    private void addVersion(String service, int lowest, int latest, String effect) {
        ServiceActivation activation = new ServiceActivation(session, service);
        int stored = activation.activeVersion();
        // A service that was never used reads as version 1, even if the cluster started with a later version.
        int active = Feature.ETCD_AND_GUESTS.isInitialIn(cluster.clusterId()) ? Math.max(stored, lowest) : stored;
        if (lowest <= active && active < latest) {
            // A dry run of the confirmation would require the feature level, which an earlier change raises.
            if (!service.equals(OutcomeConfirmation.SERVICE)) {
                activation.activate(latest, true);
            }
            Action action = new Action.ActivateService(service, stored, latest);
            changes.add(new Change(service, active, latest, effect, action));
        }
    }

    private void addEventRetention(PrintWriter err) {
        int bytes = ProtocolParameters.NEW_CLUSTER.eventBytesMax();
        // Under a charter, each change is a separate proposal with its own checks.
        if (!cluster.charter().exists()) {
            session.reconfiguration(err)
                    .dryRun(cluster.replicas(), cluster.parameters().withEventBytesMax(bytes));
        }
        Action action = new Action.SetParameter("eventBytesMax", bytes);
        changes.add(new Change("eventBytesMax", 0, bytes, "Retains events, which watches need.", action));
    }

    /** @param authority is needed only if there is a change, so an up-to-date cluster with a charter needs no proposal */
    CommandResult run(Supplier<Authority> authority, boolean dryRun, PrintWriter progress) {
        if (changes.isEmpty()) {
            return result(dryRun);
        }
        progress.println("These changes bring the cluster up to date. An activation cannot be undone.");
        changes.forEach(change -> progress.println("  " + change.describe() + ": " + change.effect()));
        progress.flush();
        List<Action> steps = changes.stream().map(Change::action).toList();
        Consumer<Action> onApplied = step -> {
            progress.println("Changed " + changes.get(steps.indexOf(step)).describe() + ".");
            progress.flush();
        };
        return authority.get().submitInSteps(steps, onApplied, result(dryRun));
    }

    private CommandResult result(boolean dryRun) {
        boolean upToDate = !dryRun || changes.isEmpty();
        ObjectNode document = Json.object().put("changed", !dryRun && !changes.isEmpty());
        ArrayNode list = document.put("upToDate", upToDate).putArray("changes");
        changes.forEach(change -> list.addObject()
                .put("name", change.name())
                .put("from", change.from())
                .put("to", change.to()));
        return new CommandResult(upToDate ? "The cluster is up to date." : "Nothing was changed.", document);
    }
}
