package io.pbft.cli.admin;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.cli.support.Json;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.Versions;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * The protocol versions that a running cluster's replicas support, and the obstacles to an upgrade.
 *
 * @param activeVersion the active protocol version
 * @param obstacles the reason why a replica blocks version {@link Versions#PROTOCOL}, by replica ID
 */
record UpgradeReadiness(int activeVersion, List<ProbeResult> replicas, Map<Integer, String> obstacles) {
    private static final String ROW = "%-8s %-15s %-8s %-9s %-9s %-20s %s";

    /** @throws io.pbft.cli.support.CliException if this machine has no way to query the replicas */
    static UpgradeReadiness of(ClusterDirectory folder, ClusterConfig cluster) {
        List<ProbeResult> all = StatusCollector.collect(folder, cluster).replicas();
        Map<Integer, String> obstacles = new TreeMap<>();
        int inForce = 1;
        for (ProbeResult seen : all) {
            HealthReport news = seen.news();
            if (news != null) {
                inForce = Math.max(inForce, news.versions().inForce());
            }
            String obstacle = obstacle(seen);
            if (!obstacle.isEmpty()) {
                obstacles.put(seen.id(), obstacle);
            }
        }
        return new UpgradeReadiness(inForce, all, obstacles);
    }

    private static String obstacle(ProbeResult seen) {
        HealthReport news = seen.news();
        if (news == null) {
            return seen.silent() ? "it is busy, or runs release 0.1.0, which sends no status" : seen.problem();
        }
        if (news.versions().protocol() < Versions.PROTOCOL) {
            return "its build speaks version " + news.versions().protocol() + " alone";
        }
        if (news.status().halted() != null) {
            return "it has halted: " + news.status().halted();
        }
        if (!news.ready()) {
            return "it is not ready: " + news.notReady();
        }
        List<String> differences = new ArrayList<>();
        news.status()
                .otherConfigurations()
                .forEach((other, what) ->
                        differences.add("replica " + other + " has another cluster.json: " + String.join("; ", what)));
        return String.join("; ", differences);
    }

    boolean isActive() {
        return activeVersion == Versions.PROTOCOL;
    }

    boolean mayActivate() {
        return !isActive() && obstacles.isEmpty();
    }

    /** Returns whether any replica is running. */
    boolean anyRuns() {
        return replicas.stream().anyMatch(seen -> seen.silent() || seen.news() != null);
    }

    /** Returns the replicas that are not known to be prepared for the next version. */
    List<Integer> unprepared() {
        return replicas.stream()
                .filter(seen -> seen.news() == null || seen.news().versions().prepared() < Versions.PROTOCOL)
                .map(ProbeResult::id)
                .toList();
    }

    String describeObstacles() {
        List<String> all = new ArrayList<>();
        obstacles.forEach((replica, what) -> all.add("replica " + replica + ": " + what));
        return String.join("; ", all);
    }

    ObjectNode document() {
        ObjectNode document = Json.object();
        document.put("inForce", activeVersion);
        document.put("newest", Versions.PROTOCOL);
        document.put("mayActivate", mayActivate());
        ArrayNode list = document.putArray("replicas");
        for (ProbeResult seen : replicas) {
            ObjectNode node = list.addObject().put("id", seen.id());
            HealthReport news = seen.news();
            if (news == null) {
                node.putNull("build").putNull("protocol").putNull("prepared").putNull("inForce");
            } else {
                node.put("build", news.version());
                node.put("protocol", news.versions().protocol());
                node.put("prepared", news.versions().prepared());
                node.put("inForce", news.versions().inForce());
                node.put("service", news.versions().service());
                news.versions().releases().forEach(node.putArray("releases")::add);
            }
            node.put("obstacle", obstacles.get(seen.id()));
        }
        return document;
    }

    private static String service(Versions versions) {
        return versions.service().isEmpty() ? "-" : versions.service() + " " + versions.releases();
    }

    void print(PrintWriter out) {
        out.println(String.format(Locale.ROOT, ROW, "replica", "build", "supports", "prepared", "active", "service", "")
                .strip());
        for (ProbeResult seen : replicas) {
            HealthReport news = seen.news();
            String obstacle = obstacles.getOrDefault(seen.id(), "");
            out.println((news == null
                            ? String.format(Locale.ROOT, ROW, seen.id(), "-", "-", "-", "-", "-", obstacle)
                            : String.format(
                                    Locale.ROOT,
                                    ROW,
                                    seen.id(),
                                    news.version(),
                                    "1 to " + news.versions().protocol(),
                                    news.versions().prepared(),
                                    news.versions().inForce(),
                                    service(news.versions()),
                                    obstacle))
                    .stripTrailing());
        }
        if (isActive()) {
            out.println("Version " + activeVersion + " of the protocol is active. It is the latest version.");
        } else if (mayActivate()) {
            out.println("Version 1 of the protocol is active. Activate version 2 with: pbft upgrade activate");
        } else {
            out.println(
                    "Version 1 of the protocol is active. Version 2 cannot be activated yet: " + describeObstacles());
        }
    }
}
