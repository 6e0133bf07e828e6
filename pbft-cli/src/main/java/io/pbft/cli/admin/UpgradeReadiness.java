package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.service.ServiceListing;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.membership.ServiceReport;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.Versions;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * The builds and service versions of a running cluster's replicas, and the obstacles to an activation.
 *
 * @param activeVersion the active protocol version
 * @param obstacles the reason why a replica is not ready for an activation, by replica ID
 */
record UpgradeReadiness(int activeVersion, List<ProbeResult> probeResults, Map<Integer, String> obstacles) {
    /** @throws io.pbft.support.CliException if this machine has no way to query the replicas */
    static UpgradeReadiness of(ClusterDirectory directory, ClusterConfig cluster) {
        List<ProbeResult> all = StatusCollector.collect(directory, cluster).replicas();
        Map<Integer, String> obstacles = new TreeMap<>();
        int maxActiveVersion = 1;
        for (ProbeResult probe : all) {
            HealthReport health = probe.report();
            if (health != null) {
                maxActiveVersion = Math.max(maxActiveVersion, health.versions().inForce());
            }
            String obstacle = obstacle(probe);
            if (!obstacle.isEmpty()) {
                obstacles.put(probe.id(), obstacle);
            }
        }
        return new UpgradeReadiness(maxActiveVersion, all, obstacles);
    }

    private static String obstacle(ProbeResult probe) {
        HealthReport health = probe.report();
        if (health == null) {
            return probe.silent() ? "it sent no status in time" : probe.problem();
        }
        if (health.status().halted() != null) {
            return "it has halted: " + health.status().halted();
        }
        if (!health.ready()) {
            return "it is not ready: " + health.notReady();
        }
        List<String> differences = new ArrayList<>();
        health.status()
                .otherConfigurations()
                .forEach((other, detail) -> differences.add(
                        "replica " + other + " has another cluster.json: " + String.join("; ", detail)));
        return String.join("; ", differences);
    }

    /** Returns whether any replica is running. */
    boolean isAnyReplicaRunning() {
        return probeResults.stream().anyMatch(probe -> probe.silent() || probe.report() != null);
    }

    ObjectNode toJson() {
        ObjectNode document = Json.object();
        document.put("inForce", activeVersion);
        document.put("newest", Versions.NEWEST_PROTOCOL);
        // No protocol version can be activated while the replicas run.
        document.put("mayActivate", false);
        ServiceListing.addTo(document.putArray("services"), services());
        ArrayNode list = document.putArray("replicas");
        for (ProbeResult probe : probeResults) {
            ObjectNode node = list.addObject().put("id", probe.id());
            HealthReport health = probe.report();
            if (health == null) {
                node.putNull("build").putNull("protocol").putNull("prepared").putNull("inForce");
            } else {
                node.put("build", health.version());
                node.put("protocol", health.versions().protocol());
                node.put("prepared", health.versions().prepared());
                node.put("inForce", health.versions().inForce());
                node.put("service", health.versions().service());
                health.versions().releases().forEach(node.putArray("releases")::add);
                ServiceListing.addTo(node.putArray("jars"), serviceReport(probe).jars());
            }
            node.put("obstacle", obstacles.get(probe.id()));
        }
        return document;
    }

    private static ServiceReport serviceReport(ProbeResult probe) {
        return probe.report() == null
                ? ServiceReport.NONE
                : probe.report().status().services();
    }

    private List<ServiceReport.Entry> services() {
        return ServiceListing.of(
                probeResults.stream().map(UpgradeReadiness::serviceReport).toList(), new Quorum(probeResults.size()));
    }

    /** Prints the active services, and the replicas that hold each pinned jar. */
    private void printServices(PrintWriter out) {
        services().forEach(service -> out.println(ServiceListing.describe(service)));
        Map<String, List<Integer>> holders = new TreeMap<>();
        for (ProbeResult probe : probeResults) {
            serviceReport(probe)
                    .jars()
                    .forEach(jar -> holders.computeIfAbsent(jar.describe(), key -> new ArrayList<>())
                            .add(probe.id()));
        }
        holders.forEach((jar, replicas) -> out.println("replicas " + replicas + " hold " + jar));
    }

    private static String describeService(Versions versions) {
        return versions.service().isEmpty() ? "-" : versions.service() + " " + versions.releases();
    }

    void print(PrintWriter out) {
        printRow(out, "replica", "build", "service", "");
        for (ProbeResult probe : probeResults) {
            HealthReport health = probe.report();
            String obstacle = obstacles.getOrDefault(probe.id(), "");
            if (health == null) {
                printRow(out, probe.id(), "-", "-", obstacle);
            } else {
                printRow(out, probe.id(), health.version(), describeService(health.versions()), obstacle);
            }
        }
        printServices(out);
        if (probeResults.stream().anyMatch(probe -> probe.report() != null)) {
            out.println("Version " + activeVersion + " of the protocol is active. "
                    + (activeVersion == Versions.NEWEST_PROTOCOL
                            ? "It is the latest version."
                            : "For the migration, see 'pbft upgrade activate --help'."));
        }
    }

    private static void printRow(PrintWriter out, Object... cells) {
        out.println(String.format(Locale.ROOT, "%-8s %-15s %-20s %s", cells).stripTrailing());
    }
}
