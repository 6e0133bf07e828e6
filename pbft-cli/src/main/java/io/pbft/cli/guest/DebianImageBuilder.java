package io.pbft.cli.guest;

import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Builds an image with the system's apt, in a temporary directory. Apt uses the system's proxy settings, but none of its
 * sources, package lists or hooks.
 */
final class DebianImageBuilder implements AutoCloseable {
    /** Packages that serve only to install or supervise a server. Apt is told that they are already installed. */
    private static final List<String> SKIPPED_PACKAGES = List.of(
            "adduser",
            "debconf",
            "dpkg",
            "init-system-helpers",
            "iproute2",
            "lsb-base",
            "passwd",
            "perl",
            "perl-base",
            "systemd",
            "sysvinit-utils",
            "ucf");

    private static final List<String> EXCLUDED_SHARE_DIRECTORIES = List.of("doc", "info", "lintian", "locale", "man");

    private static final String APT_CONFIGURATION = """
            #clear APT::Architectures;
            #clear APT::Default-Release;
            #clear APT::Update;
            #clear DPkg;
            APT::Architecture "riscv64";
            APT::Architectures { "riscv64"; };
            APT::Get::AllowUnauthenticated "false";
            APT::Install-Recommends "false";
            APT::Install-Suggests "false";
            APT::Update::Error-Mode "any";
            Acquire::AllowInsecureRepositories "false";
            Acquire::AllowWeakRepositories "false";
            Acquire::Languages "none";
            """;

    private final Path workDirectory;

    DebianImageBuilder() throws IOException {
        workDirectory = Files.createTempDirectory("pbft-image").toAbsolutePath();
        // If root runs apt, it downloads as an unprivileged user, who needs access.
        Files.setPosixFilePermissions(workDirectory, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    /** Downloads the packages with their dependencies, and returns their number. */
    int download(Optional<String> mirror, String suite, Path keyring, List<String> packages)
            throws IOException, InterruptedException {
        String url = mirror.isPresent() ? mirror.get() : systemMirror();
        for (String directory : List.of("lists/partial", "cache/archives/partial", "empty")) {
            Files.createDirectories(workDirectory.resolve(directory));
        }
        Path keys = Files.copy(
                keyring, workDirectory.resolve(keyring.toString().endsWith(".asc") ? "keys.asc" : "keys.gpg"));
        Files.setPosixFilePermissions(keys, PosixFilePermissions.fromString("rw-r--r--"));
        Files.writeString(workDirectory.resolve("apt.conf"), APT_CONFIGURATION);
        Files.writeString(
                workDirectory.resolve("main.sources"),
                "Types: deb\nURIs: " + url + "\nSuites: " + suite + "\nComponents: main\nSigned-By: " + keys + "\n");
        StringBuilder status = new StringBuilder();
        for (String name : SKIPPED_PACKAGES) {
            if (!packages.contains(name)) {
                status.append("Package: " + name + "\nVersion: 999:1\nArchitecture: riscv64\n")
                        .append("Multi-Arch: allowed\nStatus: install ok installed\n\n");
            }
        }
        Files.writeString(workDirectory.resolve("status"), status);
        runApt(List.of("update"));
        runApt(Stream.concat(Stream.of("install", "--yes", "--download-only"), packages.stream())
                .toList());
        return downloadedPackages().size();
    }

    private String systemMirror() throws IOException, InterruptedException {
        // The label is known only after "apt-get update", which has not run in many containers.
        Optional<String> labelled = run(List.of("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"))
                .lines()
                .findFirst();
        if (labelled.isPresent()) {
            return labelled.get();
        }
        return run(List.of("apt-get", "indextargets", "--no-release-info", "--format", "$(REPO_URI)"))
                .lines()
                .filter(url -> url.endsWith("/debian/"))
                .findFirst()
                .orElseThrow(() -> CliException.usage(
                        "This system's apt sources contain no Debian mirror. Specify one with --mirror URL"));
    }

    private void runApt(List<String> arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("apt-get", "-qq", "-c", workDirectory + "/apt.conf"));
        for (String directory : List.of(
                "State=",
                "State::lists=lists",
                "State::status=status",
                "Cache=cache",
                "Cache::archives=cache/archives",
                "Log=",
                "Etc::sourcelist=main.sources",
                "Etc::sourceparts=empty",
                "Etc::preferences=empty/none",
                "Etc::preferencesparts=empty")) {
            command.addAll(List.of("-o", "Dir::" + directory.replace("=", "=" + workDirectory + "/")));
        }
        command.addAll(arguments);
        run(command);
    }

    private List<Path> downloadedPackages() throws IOException {
        try (Stream<Path> files = Files.list(workDirectory.resolve("cache/archives"))) {
            return files.filter(file -> file.toString().endsWith(".deb"))
                    .sorted()
                    .toList();
        }
    }

    /** Writes the downloaded packages to a tar file, followed by the contents of {@code additions}. */
    void write(List<Path> additions, Path file) throws IOException, InterruptedException {
        Path base = Files.createDirectories(workDirectory.resolve("base"));
        for (String directory : List.of("bin", "lib", "sbin")) {
            Files.createDirectories(base.resolve("usr").resolve(directory));
            Files.createSymbolicLink(base.resolve(directory), Path.of("usr", directory));
        }
        List<Path> roots = new ArrayList<>(List.of(base));
        // Each package gets its own directory, so that one package's symbolic link cannot redirect another's files.
        for (Path archive : downloadedPackages()) {
            Path root = workDirectory.resolve("package-" + roots.size());
            run(List.of("dpkg-deb", "--extract", archive.toString(), root.toString()));
            for (String directory : EXCLUDED_SHARE_DIRECTORIES) {
                delete(root.resolve("usr/share").resolve(directory));
            }
            roots.add(root);
        }
        roots.addAll(additions);
        List<String> command = new ArrayList<>(List.of(
                "tar", "--create", "--sort=name", "--owner=0", "--group=0", "--file", workDirectory + "/image.tar"));
        roots.forEach(root -> command.addAll(List.of("-C", root.toAbsolutePath().toString(), ".")));
        run(command);
        DurableFiles.replace(file, out -> Files.copy(workDirectory.resolve("image.tar"), out));
    }

    /** Runs a program and returns its standard output. */
    private String run(List<String> command) throws IOException, InterruptedException {
        Path errors = workDirectory.resolve("errors");
        Process process;
        try {
            process = new ProcessBuilder(command).redirectError(errors.toFile()).start();
        } catch (IOException e) {
            throw CliException.usage(
                    "Cannot run " + command.get(0)
                            + ". Build the image on Debian or Ubuntu, for example in a container",
                    e);
        }
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        if (process.waitFor() != 0) {
            throw CliException.failed("Cannot build the image, because " + command.get(0) + " failed:\n"
                    + (output + new String(Files.readAllBytes(errors), StandardCharsets.UTF_8)).strip());
        }
        return output;
    }

    /** Deletes a directory tree inside the temporary directory. */
    private void delete(Path tree) throws IOException {
        if (Files.exists(tree) && tree.toRealPath().startsWith(workDirectory.toRealPath())) {
            Directories.delete(tree);
        }
    }

    @Override
    public void close() throws IOException {
        delete(workDirectory);
    }
}
