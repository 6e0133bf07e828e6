package io.pbft.cli.service;

import io.pbft.audit.determinism.JarScan;
import io.pbft.crypto.Digest;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.protocol.service.JarVersion;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.config.JarServices;
import io.pbft.replica.server.config.ServiceBuild;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import io.pbft.support.CliException;
import io.pbft.support.jar.ServiceFiles;
import io.pbft.support.jar.ServiceJar;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** The options that add the user's services to a replica. */
public final class ServiceOptions {
    @Option(
            names = "--service",
            paramLabel = "JAR|DIR",
            description = "Hold this service jar, or the pinned jars in this directory, including those added later."
                    + " A pinned jar runs only once the cluster has activated it. Repeatable.")
    private List<Path> jarFiles = List.of();

    @Option(
            names = "--allow-service-change",
            description =
                    "Start although the unpinned jars differ from those of the last start. They must still match the"
                            + " jars of the peers. Recent operations are executed again with the new code.")
    private boolean jarChangeAllowed;

    /**
     * Returns the built-in services together with those in the jars.
     *
     * @throws CliException if a jar cannot be loaded
     */
    public StateMachine load(Services builtIn) {
        ServiceFiles files = ServiceFiles.of(jarFiles);
        Services all = builtIn.withJars(files.store());
        List<ServiceBuild> builds = new ArrayList<>();
        for (Path file : files.releasesJars()) {
            ServiceJar jar = ServiceJar.load(file);
            all = jar.addTo(all);
            builds.addAll(jar.builds());
        }
        return new JarServices(all, builds, jarChangeAllowed);
    }

    public boolean hasUnpinnedJar() {
        return !ServiceFiles.of(jarFiles).releasesJars().isEmpty();
    }

    /** @throws CliException if a jar cannot be loaded */
    public void requireLoadable() {
        load(Services.of(new KvStateMachine()));
    }

    /** Prints the warnings for each jar at the cluster's initial feature level, which an active jar may still have. */
    public void printWarnings(Digest clusterId, PrintWriter err) {
        Set<JarVersion> scanned = new HashSet<>();
        for (Path file : ServiceFiles.jarFiles(jarFiles)) {
            if (!isCopy(file, scanned)) {
                JarScan.print(file, FeatureLevel.initial(clusterId), err);
            }
        }
    }

    private static boolean isCopy(Path file, Set<JarVersion> scanned) {
        try {
            return PinnedJar.isPinned(file) && !scanned.add(PinnedJar.read(file).version());
        } catch (IOException reportedByTheScan) {
            return false;
        }
    }

    /** Returns the values of {@code --service}, sorted by their kind. */
    public ServiceFiles files() {
        return ServiceFiles.of(jarFiles);
    }

    /** Returns the earliest version of each service among the pinned jars that were named as files. */
    public List<JarVersion> firstVersions() {
        Map<String, JarVersion> first = new TreeMap<>();
        for (JarVersion jar : ServiceFiles.of(jarFiles).pinnedFiles()) {
            first.merge(jar.service(), jar, BinaryOperator.minBy(Comparator.comparingInt(JarVersion::version)));
        }
        return List.copyOf(first.values());
    }

    /** Returns a file for each of the {@link #firstVersions}. */
    public List<Path> firstVersionFiles() {
        Map<JarVersion, Path> files = new HashMap<>();
        ServiceFiles.jarFiles(jarFiles).stream()
                .filter(PinnedJar::isPinned)
                .forEach(file -> files.put(ServiceFiles.readPinned(file).version(), file));
        files.keySet().retainAll(firstVersions());
        return List.copyOf(files.values());
    }

    /** Adds a directory of jars, as a further {@code --service} would. */
    public void add(Path directory) {
        jarFiles = Stream.concat(jarFiles.stream(), Stream.of(directory)).toList();
    }

    /** Returns these options as arguments for a child process. */
    public List<String> arguments() {
        List<String> arguments = new ArrayList<>();
        jarFiles.forEach(file -> arguments.add("--service=" + file));
        if (jarChangeAllowed) {
            arguments.add("--allow-service-change");
        }
        return arguments;
    }

    /** Returns the {@code --service} options for a command that the user can paste, with a leading space. */
    public String toCommandLine() {
        return String.join(
                "", jarFiles.stream().map(ServiceOptions::toCommandLine).toList());
    }

    /** Returns the {@code --service} option for one jar, quoted for a shell and with a leading space. */
    public static String toCommandLine(Path file) {
        return " --service " + quote(file);
    }

    /** Quotes a path for a shell. */
    public static String quote(Path file) {
        String path = file.toString();
        return path.matches("[\\w./-]+") ? path : "'" + path.replace("'", "'\\''") + "'";
    }
}
