package io.pbft.trials.chaos;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The options of a run, and the limits that follow from them.
 *
 * @param out the directory for the logs
 * @param launcher the {@code pbft} script that starts the servers
 * @param bug the planted bug, whose detection ends the run
 * @param jarUpgrade whether the cluster also runs the registry example, and upgrades its jar
 * @param repairs the bugs of {@link BuggyService} that stop the cluster, in order. Without any, the cluster lacks that service,
 *     unless the run has power cuts
 * @param powerCuts the cuts that precede the episodes, in order. With any, the run also has a gateway and an observer
 * @param raiseLevel whether the cluster starts at the previous feature level, and activates the newest one
 */
record Settings(
        long seed,
        Schedule schedule,
        Duration duration,
        int keys,
        Path out,
        Path launcher,
        Optional<PlantedBug> bug,
        boolean jarUpgrade,
        List<BuggyService.Bug> repairs,
        List<PowerCuts.Cut> powerCuts,
        boolean raiseLevel) {
    /** From this size on, the servers need the optimizing compiler and a larger heap. */
    static final int MANY_KEYS = 500_000;

    Path work() {
        return out.resolve("work");
    }

    /** Returns the directory with all versions of all services. */
    Path jars() {
        return work().resolve("jars");
    }

    Path jar(int version) {
        return jars().resolve("registry-" + version + ".jar");
    }

    Path buggyJar(int version) {
        return jars().resolve(BuggyService.NAME + "-" + version + ".jar");
    }

    /** A run of nothing but power cuts has no process that lives long enough to grow. */
    boolean hasOnlyPowerCuts() {
        return duration.isZero() && !powerCuts.isEmpty() && !jarUpgrade;
    }

    boolean hasBuggyService() {
        return !repairs.isEmpty() || !powerCuts.isEmpty();
    }

    List<Path> genesisJars() {
        return Stream.of(jar(1), buggyJar(1))
                .filter(jar -> jar.equals(jar(1)) ? jarUpgrade : hasBuggyService())
                .toList();
    }

    /** Returns the option that names a jar or a directory of jars, or nothing in a run without jars. */
    List<String> serviceOption(Path path) {
        return genesisJars().isEmpty() ? List.of() : List.of("--service=" + path);
    }

    /** Leaves room for the ledger, a quarantined state and a state transfer. Unused space costs nothing. */
    long diskBytes() {
        return (2L << 30) + 1_500L * keys + (30L << 20) * duration.toMinutes();
    }

    /** Returns how long a replica may take to start, or to fetch the state and the ledger. */
    Duration catchUpLimit() {
        return Duration.ofSeconds(90 + keys / 5_000 + 2 * duration.toMinutes());
    }

    /** Returns the arguments of {@code env} that start a server. */
    List<String> launcherCommand() {
        String options = "-XX:+UseSerialGC -XX:-UsePerfData -Djava.io.tmpdir=" + work()
                // The optimizing compiler would use most of a small machine after every restart.
                + (keys < MANY_KEYS ? " -Xmx384m -XX:TieredStopAtLevel=1" : " -Xmx1g")
                + (schedule.largeMachine ? " -XX:ActiveProcessorCount=16 -XX:CICompilerCount=2" : "");
        return List.of("PBFT_NO_BUILD=1", "PBFT_CACHE=" + work(), "PBFT_JAVA_OPTS=" + options, launcher.toString());
    }
}
