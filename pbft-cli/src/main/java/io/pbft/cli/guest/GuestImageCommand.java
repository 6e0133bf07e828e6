package io.pbft.cli.guest;

import io.pbft.cli.support.OutputFile;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft guest image}: builds an image from Debian packages. */
@Command(
        name = "image",
        description = {
            "Build an image from Debian's riscv64 packages.",
            "Downloads the packages with their libraries, verifies Debian's signatures and writes a tar file. It needs"
                    + " apt-get, dpkg-deb and tar, but no root privileges, and runs no code from the packages."
        },
        footer = {
            "Examples:",
            "  pbft guest image valkey-server --output valkey.tar",
            "  pbft guest image nginx --add my-root     with my-root/etc/nginx/nginx.conf"
        })
final class GuestImageCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Parameters(arity = "1..*", paramLabel = "PACKAGE", description = "The names of Debian packages.")
    private List<String> packages;

    @Option(
            names = "--output",
            paramLabel = "FILE",
            description = "The file to write or replace (default: PACKAGE.tar).")
    private Optional<Path> output = Optional.empty();

    @Option(
            names = "--add",
            paramLabel = "DIR",
            description = "Copy the contents of DIR over the image's root directory. Repeatable.")
    private List<Path> additions = new ArrayList<>();

    @Option(
            names = "--suite",
            paramLabel = "NAME",
            defaultValue = "trixie",
            description = "The Debian release (${DEFAULT-VALUE}).")
    private String suite;

    @Option(
            names = "--mirror",
            paramLabel = "URL",
            description = "The Debian mirror (default: the one in this system's apt sources).")
    private Optional<String> mirror = Optional.empty();

    @Option(
            names = "--keyring",
            paramLabel = "FILE",
            defaultValue = "/usr/share/keyrings/debian-archive-keyring.gpg",
            description = "The keys that must have signed the mirror's index (default: those of the package"
                    + " debian-archive-keyring).")
    private Path keyring;

    @Override
    public Integer call() throws InterruptedException {
        packages.forEach(name -> require(name.matches("[a-z0-9][a-z0-9+.-]+"), name + " is not a Debian package name"));
        require(suite.matches("[a-z0-9][a-z0-9-]*"), "--suite: expected the name of a Debian release, such as trixie");
        require(mirror.stream().allMatch(url -> url.matches("[a-z+]+:[^\\s#\"]+")), "--mirror: expected a URL");
        require(
                Files.isRegularFile(keyring),
                "Cannot verify packages, because " + keyring
                        + " does not exist. Install debian-archive-keyring, or use --keyring");
        additions.forEach(path -> require(Files.isDirectory(path), "--add: " + path + " is not a directory"));
        Path file = output.orElse(Path.of(packages.get(0) + ".tar"));
        Path parent = file.toAbsolutePath().getParent();
        require(
                !Files.isDirectory(file) && parent != null && Files.isWritable(parent),
                "Cannot write " + file + ". Choose a file in a writable directory with --output");
        OutputFile.requireReplaceable("--output", file);
        try (DebianImageBuilder image = new DebianImageBuilder()) {
            int count = image.download(mirror, suite, keyring, packages);
            image.write(additions, file);
            PrintWriter out = spec.commandLine().getOut();
            out.println("Wrote " + file + " with " + Phrases.pluralize(count, "package") + " ("
                    + (Files.size(file) >> 20) + " MiB).");
            out.flush();
            return Exit.OK;
        } catch (IOException e) {
            throw CliException.failed("Cannot build the image: " + Phrases.describeFileError(e));
        }
    }

    private static void require(boolean valid, String message) {
        if (!valid) {
            throw CliException.usage(message);
        }
    }
}
