package io.pbft.benchmarks.programs;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Provides outside programs to trials. Each method installs on first use and afterwards returns the cached directory.
 * All checkouts share that directory, so a trial must not write to it.
 */
public final class ProgramInstaller {
    private ProgramInstaller() {}

    /**
     * Unpacks exactly the given Debian packages, without running their scripts. Returns the root of the unpacked tree,
     * which contains paths such as {@code usr/bin/etcd}.
     *
     * @param suite a Debian release, such as {@code trixie}
     * @param architecture a Debian architecture, such as {@code arm64} or {@link #debianArchitecture()}
     */
    public static Path debian(String suite, String architecture, String... packages)
            throws IOException, InterruptedException {
        return debian(new AptRequest(suite, architecture, false, List.of(packages)));
    }

    /** Like {@link #debian}, but also unpacks all dependencies, including the suite's C library. */
    public static Path debianWithDependencies(String suite, String architecture, String... packages)
            throws IOException, InterruptedException {
        return debian(new AptRequest(suite, architecture, true, List.of(packages)));
    }

    private static Path debian(AptRequest request) throws IOException, InterruptedException {
        return InstallationCache.ofUser().getOrInstall(request.packages().get(0), request.cacheKey(), request::unpack);
    }

    /** Returns the root of the upstream source code of a Debian source package. */
    public static Path debianSource(String suite, String name) throws IOException, InterruptedException {
        AptRequest request = new AptRequest(suite, debianArchitecture(), false, List.of(name));
        return InstallationCache.ofUser()
                .getOrInstall(name, "the source of " + request.cacheKey(), request::unpackSource);
    }

    /** Returns a directory that contains the jars of all dependencies in a POM. */
    public static Path maven(Path pom) throws IOException, InterruptedException {
        String name = String.valueOf(pom.getFileName());
        String identity = "Maven " + name + " "
                + Integer.toHexString(Files.readString(pom).hashCode());
        String goal = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";
        return InstallationCache.ofUser().getOrInstall(name, identity, (jars, scratch) -> {
            Files.copy(pom, scratch.resolve("pom.xml"));
            PackageTool.MAVEN.run(scratch, List.of("-q", "-B", goal, "-DoutputDirectory=" + jars));
        });
    }

    /** Installs an npm package without running its scripts, and returns the directory {@code node_modules}. */
    public static Path npm(String specification) throws IOException, InterruptedException {
        return InstallationCache.ofUser()
                .getOrInstall(
                        specification,
                        "npm " + specification,
                        (prefix, scratch) -> PackageTool.NPM.run(
                                scratch,
                                List.of(
                                        "install",
                                        "--ignore-scripts",
                                        "--no-audit",
                                        "--prefix=" + prefix,
                                        specification)))
                .resolve("node_modules");
    }

    /** Returns Debian's name for this machine's architecture. */
    public static String debianArchitecture() throws IOException, InterruptedException {
        return PackageTool.DPKG
                .run(Path.of("."), List.of("--print-architecture"))
                .strip();
    }

    /**
     * Creates an environment from conda-forge and returns its prefix, which contains {@code bin}.
     *
     * @param specifications package names with optional versions, such as {@code etcd=3.6}
     */
    public static Path conda(String... specifications) throws IOException, InterruptedException {
        String identity = "conda-forge " + System.getProperty("os.arch") + " " + String.join(" ", specifications);
        return InstallationCache.ofUser().getOrInstall(specifications[0], identity, (prefix, scratch) -> {
            List<String> arguments = new ArrayList<>(List.of("create", "--yes", "--prefix", prefix.toString()));
            arguments.addAll(List.of("--override-channels", "--channel", "conda-forge"));
            arguments.addAll(List.of(specifications));
            PackageTool.MICROMAMBA.run(scratch, arguments);
        });
    }
}
