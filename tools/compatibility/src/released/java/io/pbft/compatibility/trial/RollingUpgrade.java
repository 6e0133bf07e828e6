package io.pbft.compatibility.trial;

import static io.pbft.compatibility.trial.UpgradeProcesses.BASE_PORT;
import static io.pbft.compatibility.trial.UpgradeProcesses.REPLICAS;
import static io.pbft.compatibility.trial.UpgradeProcesses.require;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Upgrades a cluster of real processes from the previous release to the current build, one replica at a time, and then activates
 * the newest feature level if the release lacks it, while a replica crashes. A client of each build keeps working throughout.
 * The trial fails if an operation is rejected, lost or executed twice.
 * {@link ConsortiumUpgrade} follows, which {@code --consortium} runs alone.
 *
 * <p>Run it from the root of a clone that has the released commit in its history:
 *
 * <pre>
 *   tools/compatibility/rolling-upgrade [--consortium] [RELEASE [OLD_JAR NEW_JAR]]
 * </pre>
 *
 * <p>It builds the jars with git and Maven unless they are given. A class path may replace either jar.
 */
final class RollingUpgrade {
    private static final String RELEASE = "0.10.0";
    private static final String COMMIT = "6c43ab3b4";

    /** The feature level of the clusters that the release creates. */
    private static final int RELEASED_LEVEL = 7;

    private static final boolean HAS_NEW_LEVEL = ConsortiumUpgrade.FEATURE_LEVEL > RELEASED_LEVEL;

    private static final Pattern BUILD = Pattern.compile("\"build\":\"?([^\",]+)");

    private final String released;
    private final String today;
    private final UpgradeProcesses processes;
    private final Path cluster;

    private RollingUpgrade(UpgradeProcesses processes) {
        this.released = processes.released;
        this.today = processes.today;
        this.processes = processes;
        this.cluster = processes.work.resolve("cluster");
    }

    public static void main(String[] words) throws Exception {
        boolean onlyConsortium = words.length > 0 && words[0].equals("--consortium");
        String[] args = Arrays.copyOfRange(words, onlyConsortium ? 1 : 0, words.length);
        if (args.length == 2 || args.length > 3 || (args.length > 0 && !args[0].equals(RELEASE))) {
            System.err.println("Usage: rolling-upgrade [--consortium] [" + RELEASE + " [OLD_JAR NEW_JAR]]");
            System.exit(2);
        }
        boolean prebuilt = args.length == 3;
        String today = prebuilt ? args[2] : build(Path.of("").toAbsolutePath());
        String released = prebuilt ? args[1] : buildReleased();
        if (!onlyConsortium) {
            System.out.println("Upgrading from " + RELEASE);
            try (UpgradeProcesses processes = new UpgradeProcesses(released, today)) {
                new RollingUpgrade(processes).run();
            }
        }
        System.out.println("Upgrading a consortium from " + RELEASE);
        try (UpgradeProcesses processes = new UpgradeProcesses(released, today)) {
            new ConsortiumUpgrade(processes).run(HAS_NEW_LEVEL);
        }
        System.out.println("No operation was refused, lost or done twice.");
    }

    /** Builds the release from this clone's history. */
    private static String buildReleased() throws Exception {
        Path tree = Path.of("tools/compatibility/target/released-" + RELEASE).toAbsolutePath();
        if (!Files.exists(tree)) {
            run(Path.of("").toAbsolutePath(), "git", "clone", "--quiet", "--no-checkout", ".", tree.toString());
            run(tree, "git", "checkout", "--quiet", COMMIT);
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
        String dir = cluster.toString();
        if (HAS_NEW_LEVEL) {
            activateAndCrash();
        }
        System.out.println(processes.command(today, "limit", "--dir", dir, "1GiB"));
        processes.step("size limit set at the newest feature level");
        System.out.println("new client: " + processes.command(today, "client", "add", "--dir", dir));
        processes.endLoad(cluster, 2);
        checkReleasedCommand();
        System.out.println("released command: " + processes.command(released, "client", "add", "--dir", dir));
    }

    /** Without a charter, an activation needs every replica. The crash follows it, so the replica must recover across it. */
    private void activateAndCrash() throws Exception {
        System.out.println(processes.command(today, "upgrade", "activate", "--dir", cluster.toString(), "--latest"));
        processes.kill(0);
        processes.step("replica 0 killed after the activation");
        processes.restart(0);
    }

    /** Checks that the current command distinguishes the builds. */
    private void checkMixedCluster() throws Exception {
        System.out.println(processes.command(today, "upgrade", "status", "--dir", cluster.toString()));
        List<String> builds = builds(today);
        require(
                builds.size() == REPLICAS
                        && builds.lastIndexOf(RELEASE) == REPLICAS - 2
                        && builds.stream().distinct().count() == 2,
                "upgrade status does not distinguish the builds: " + builds);
    }

    /**
     * Checks that the released command reads current replicas. The load must not be running, because a released command
     * counts its own startup against its status timeout. On busy CPUs, it misses even replicas of its own release.
     */
    private void checkReleasedCommand() throws Exception {
        processes.command(released, "status", "--dir", cluster.toString());
        List<String> builds = builds(released);
        require(
                builds.size() == REPLICAS && !builds.contains("null"),
                "the released command cannot read every replica's status: " + builds);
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
}
