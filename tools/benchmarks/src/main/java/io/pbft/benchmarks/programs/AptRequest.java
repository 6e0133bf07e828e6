package io.pbft.benchmarks.programs;

import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Downloads and unpacks Debian packages with private apt state. Apt verifies them against Debian's archive keyring, and
 * uses the system's mirror and proxy settings.
 */
record AptRequest(String suite, String architecture, boolean withDependencies, List<String> packages) {
    private static final Path KEYRING = Path.of("/usr/share/keyrings/debian-archive-keyring.gpg");

    /** The system's update hooks are cleared because they act on the system's own cache. */
    private static final String CONFIGURATION = """
            #clear APT::Update::Pre-Invoke;
            #clear APT::Update::Post-Invoke;
            #clear APT::Update::Post-Invoke-Success;
            #clear APT::Architectures;
            APT::Architecture "@architecture";
            APT::Architectures { "@architecture"; };
            APT::Default-Release "";
            APT::Install-Recommends "false";
            Acquire::Languages "none";
            Dir::State "@scratch";
            Dir::State::lists "@scratch/lists";
            Dir::State::status "@scratch/status";
            Dir::Cache "@scratch";
            Dir::Cache::archives "@scratch/archives";
            Dir::Cache::pkgcache "pkgcache.bin";
            Dir::Etc::sourcelist "@scratch/sources.list";
            Dir::Etc::sourceparts "@scratch/empty";
            Dir::Etc::preferences "@scratch/empty/preferences";
            Dir::Etc::preferencesparts "@scratch/empty";
            """;

    String cacheKey() {
        return "Debian " + suite + " " + architecture + " " + String.join(" ", packages)
                + (withDependencies ? " with dependencies" : "");
    }

    void unpack(Path target, Path scratch) throws IOException, InterruptedException {
        Path configuration = configure(scratch, "deb");
        Path archives = scratch.resolve("archives");
        PackageTool.APT_GET.run(scratch, List.of("-c", configuration.toString(), "update", "--error-on=any"));
        List<String> download = new ArrayList<>(List.of("-c", configuration.toString()));
        download.addAll(withDependencies ? List.of("install", "--yes", "--download-only") : List.of("download"));
        download.addAll(packages);
        PackageTool.APT_GET.run(archives, download);
        try (DirectoryStream<Path> files = Files.newDirectoryStream(archives, "*.deb")) {
            for (Path file : files) {
                PackageTool.DPKG.run(scratch, List.of("--extract", file.toString(), target.toString()));
            }
        }
    }

    /** Unpacks the upstream archive of a source package, without its top-level directory. */
    void unpackSource(Path target, Path scratch) throws IOException, InterruptedException {
        String configuration = configure(scratch, "deb-src").toString();
        PackageTool.APT_GET.run(scratch, List.of("-c", configuration, "update", "--error-on=any"));
        PackageTool.APT_GET.run(scratch, List.of("-c", configuration, "source", "--download-only", packages.get(0)));
        try (DirectoryStream<Path> files = Files.newDirectoryStream(scratch, "*.orig.tar.{gz,xz,bz2}")) {
            for (Path file : files) {
                PackageTool.TAR.run(
                        Files.createDirectories(target), List.of("-xf", file.toString(), "--strip-components=1"));
            }
        }
    }

    private Path configure(Path scratch, String sourceType) throws IOException, InterruptedException {
        String sources = PackageTool.APT_GET.run(
                scratch, List.of("indextargets", "--no-release-info", "--format", "$(REPO_URI) $(RELEASE)"));
        String mirror = mirror(sources)
                .orElseThrow(() -> new IOException("Cannot download " + cacheKey()
                        + " because the system's apt sources contain no Debian mirror. Run this trial on Debian."));
        if (!Files.exists(KEYRING)) {
            throw new IOException("Cannot verify Debian packages without " + KEYRING
                    + ". Install the package debian-archive-keyring.");
        }
        for (String directory : List.of("lists/partial", "archives/partial", "empty")) {
            Files.createDirectories(scratch.resolve(directory));
        }
        Files.createFile(scratch.resolve("status"));
        Files.writeString(
                scratch.resolve("sources.list"),
                sourceType + " [signed-by=" + KEYRING + "] " + mirror + " " + suite + " main\n");
        return Files.writeString(
                scratch.resolve("apt.conf"),
                CONFIGURATION.replace("@architecture", architecture).replace("@scratch", scratch.toString()));
    }

    /**
     * Selects the main Debian archive from lines of the form "URI SUITE". Only that archive has a suite for stable
     * updates; the security archive and vendors' repositories do not. Otherwise the conventional path identifies it.
     */
    static Optional<String> mirror(String sources) {
        return firstUri(sources, "\\S+ [a-z]+-updates").or(() -> firstUri(sources, "\\S+/debian(\\.list)?/? [a-z]+"));
    }

    private static Optional<String> firstUri(String sources, String pattern) {
        return sources.lines()
                .filter(line -> line.matches(pattern))
                .map(line -> line.substring(0, line.indexOf(' ')))
                .findFirst();
    }
}
