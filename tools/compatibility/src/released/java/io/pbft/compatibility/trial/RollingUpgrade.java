package io.pbft.compatibility.trial;

import static io.pbft.compatibility.trial.UpgradeProcesses.BASE_PORT;
import static io.pbft.compatibility.trial.UpgradeProcesses.REPLICAS;
import static io.pbft.compatibility.trial.UpgradeProcesses.require;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Upgrades a cluster of real processes from a release to the current build, one replica at a time, and then activates the newest
 * protocol version, service versions and feature level. A client of each build keeps working throughout. The trial fails if an
 * operation is rejected, lost or executed twice. From release 0.5.0 on, {@link ConsortiumUpgrade} follows, which
 * {@code --consortium} runs alone.
 *
 * <p>Run it from the root of a clone that has the released commits in its history:
 *
 * <pre>
 *   tools/compatibility/rolling-upgrade [--consortium] [RELEASE [OLD_JAR NEW_JAR]]
 * </pre>
 *
 * <p>Without arguments, it upgrades from every release in turn. It builds the jars with git and Maven unless they are given. A
 * class path may replace either jar.
 */
final class RollingUpgrade {
    private static final Map<String, String> COMMITS = new TreeMap<>(Map.of(
            "0.1.0", "6cda222",
            "0.2.0", "cf2f71c7",
            "0.3.0", "76724ddf",
            "0.4.0", "0b866269",
            "0.5.0", "9b069391",
            "0.6.0", "8b128f6e",
            "0.7.0", "42967d72",
            "0.8.0", "163dfc54"));

    /** This release has no status protocol and no administrators. */
    private static final String FIRST_RELEASE = "0.1.0";

    private static final List<String> BEFORE_PINNED_JARS = List.of("0.1.0", "0.2.0", "0.3.0", "0.4.0");

    private static final String FEATURES = "pbft-features=" + ConsortiumUpgrade.FEATURE_LEVEL;

    private static final Pattern BUILD = Pattern.compile("\"build\":\"?([^\",]+)");
    private static final Pattern IN_FORCE = Pattern.compile("\"inForce\":([0-9]+),\"newest\":([0-9]+)");

    private final String release;
    private final String released;
    private final String today;
    private final UpgradeProcesses processes;
    private final Path cluster;

    private RollingUpgrade(String release, UpgradeProcesses processes) {
        this.release = release;
        this.released = processes.released;
        this.today = processes.today;
        this.processes = processes;
        this.cluster = processes.work.resolve("cluster");
    }

    public static void main(String[] words) throws Exception {
        boolean onlyConsortium = words.length > 0 && words[0].equals("--consortium");
        String[] args = Arrays.copyOfRange(words, onlyConsortium ? 1 : 0, words.length);
        List<String> releases = COMMITS.keySet().stream()
                .filter(release -> !onlyConsortium || !BEFORE_PINNED_JARS.contains(release))
                .toList();
        if (args.length == 2 || args.length > 3 || (args.length > 0 && !releases.contains(args[0]))) {
            System.err.println("Usage: rolling-upgrade [--consortium] [RELEASE [OLD_JAR NEW_JAR]], with a RELEASE from "
                    + releases);
            System.exit(2);
        }
        boolean prebuilt = args.length == 3;
        String today = prebuilt ? args[2] : build(Path.of("").toAbsolutePath());
        for (String release : args.length == 0 ? releases : List.of(args[0])) {
            String released = prebuilt ? args[1] : buildReleased(release);
            if (!onlyConsortium) {
                System.out.println("Upgrading from " + release);
                try (UpgradeProcesses processes = new UpgradeProcesses(released, today)) {
                    new RollingUpgrade(release, processes).run();
                }
            }
            if (!BEFORE_PINNED_JARS.contains(release)) {
                System.out.println("Upgrading a consortium from " + release);
                try (UpgradeProcesses processes = new UpgradeProcesses(released, today)) {
                    new ConsortiumUpgrade(processes)
                            .run(servicesToActivate(release).contains(FEATURES));
                }
            }
            System.out.println("No operation was refused, lost or done twice.");
        }
    }

    /** Builds a release from this clone's history. */
    private static String buildReleased(String release) throws Exception {
        Path tree = Path.of("tools/compatibility/target/released-" + release).toAbsolutePath();
        if (!Files.exists(tree)) {
            run(Path.of("").toAbsolutePath(), "git", "clone", "--quiet", "--no-checkout", ".", tree.toString());
            run(tree, "git", "checkout", "--quiet", COMMITS.get(release));
        }
        return build(tree);
    }

    private static String build(Path tree) throws Exception {
        System.out.println("building " + tree);
        run(tree, "mvn", "-q", "package", "-DskipTests", "-Dspotless.check.skip", "-pl", "pbft-cli", "-am");
        return tree.resolve("pbft-cli/target/pbft.jar").toString();
    }

    private static void run(Path where, String... command) throws Exception {
        int code = new ProcessBuilder(command)
                .directory(where.toFile())
                .inheritIO()
                .start()
                .waitFor();
        require(code == 0, String.join(" ", command) + " ended with " + code);
    }

    private void run() throws Exception {
        System.out.println(processes.command(
                released, "init", "--dir", cluster.toString(), "--clients", "3", "--base-port", "" + BASE_PORT));
        for (int id = 0; id < REPLICAS; id++) {
            processes.startReplica(id, id == REPLICAS - 1 ? today : released, cluster);
        }
        processes.awaitReplicas();
        checkReleasedCommand();
        processes.startLoad(cluster);
        processes.step("three released replicas and one of today's");
        checkMixedCluster();
        for (int id = 0; id < REPLICAS - 1; id++) {
            processes.upgrade(id);
            processes.step("replica " + id + " replaced");
        }
        activate();
        for (String version : servicesToActivate(release)) {
            String dir = cluster.toString();
            System.out.println(processes.command(today, "upgrade", "activate", "--dir", dir, "--service", version));
        }
        System.out.println(processes.command(today, "limit", "--dir", cluster.toString(), "1GiB"));
        processes.step("newest services, feature level and a size limit activated");
        System.out.println("new client: " + processes.command(today, "client", "add", "--dir", cluster.toString()));
        processes.endLoad(cluster, 2);
        // The activation added administrators to cluster.json, which the first release cannot read.
        if (!release.equals(FIRST_RELEASE)) {
            checkReleasedCommand();
        }
    }

    /** A cluster starts with the newest versions that its release has. */
    private static List<String> servicesToActivate(String release) {
        return switch (release) {
            case "0.1.0", "0.2.0", "0.3.0" -> List.of("etcd=3", "guest=3", "zookeeper=2", "pbft-layers=2", FEATURES);
            case "0.4.0" -> List.of("pbft-layers=2", FEATURES);
            case "0.5.0", "0.6.0", "0.7.0" -> List.of(FEATURES);
            default -> List.of();
        };
    }

    /** Checks that the current command distinguishes the builds. */
    private void checkMixedCluster() throws Exception {
        System.out.println(processes.command(today, "upgrade", "status", "--dir", cluster.toString()));
        List<String> builds = builds(today);
        String expected = release.equals(FIRST_RELEASE) ? "null" : release;
        require(
                builds.size() == REPLICAS
                        && builds.lastIndexOf(expected) == REPLICAS - 2
                        && builds.stream().distinct().count() == 2,
                "upgrade status does not distinguish the builds: " + builds);
    }

    /**
     * Checks that the released command reads current replicas. The load must not be running, because a released command
     * counts its own startup against its status timeout. On busy CPUs, it misses even replicas of its own release.
     */
    private void checkReleasedCommand() throws Exception {
        processes.command(released, "status", "--dir", cluster.toString());
        if (!release.equals(FIRST_RELEASE)) {
            List<String> builds = builds(released);
            require(
                    builds.size() == REPLICAS && !builds.contains("null"),
                    "the released command cannot read every replica's status: " + builds);
        }
    }

    private List<String> builds(String version) throws Exception {
        return BUILD.matcher(upgradeStatus(version))
                .results()
                .map(found -> found.group(1).replace("-SNAPSHOT", ""))
                .toList();
    }

    private String upgradeStatus(String version) throws Exception {
        return processes.command(version, "upgrade", "status", "--dir", cluster.toString(), "--json");
    }

    /** Activates the newest protocol version, unless the release already runs it. */
    private void activate() throws Exception {
        if (!runsNewestProtocol()) {
            System.out.println(processes.command(today, "upgrade", "activate", "--dir", cluster.toString()));
            processes.step("newest protocol version activated");
            require(runsNewestProtocol(), "the newest protocol version is not active");
        }
        System.out.println(processes.command(today, "upgrade", "status", "--dir", cluster.toString()));
    }

    private boolean runsNewestProtocol() throws Exception {
        String status = upgradeStatus(today);
        Matcher versions = IN_FORCE.matcher(status);
        require(versions.find(), "upgrade status lacks the protocol versions: " + status);
        return versions.group(1).equals(versions.group(2));
    }
}
