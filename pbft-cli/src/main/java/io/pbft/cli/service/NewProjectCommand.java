package io.pbft.cli.service;

import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.service.JarVersion;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.lang.module.ModuleDescriptor;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code pbft service new}. */
@Command(
        name = "new",
        description = {
            "Create a Maven project with a small service and its tests.",
            "Its directory pbft-repository holds the libraries of this release and their sources."
                    + " The command changes nothing if one of the project's files exists."
        },
        footer = {"Examples:", "  pbft service new notes", "  pbft service new bank . --package com.acme.bank"})
public final class NewProjectCommand implements Callable<Integer> {
    /** Many ignore rules exclude a directory named lib, and Git cannot exempt a file within an ignored directory. */
    private static final String REPOSITORY = "pbft-repository/";

    @Spec
    private CommandSpec spec;

    @Parameters(
            index = "0",
            paramLabel = "NAME",
            description = "The service's name: 1 to 32 lower-case letters, digits and hyphens.")
    private String name;

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "DIRECTORY",
            description = "The project's directory (default: NAME).")
    private @Nullable Path directory;

    @Option(
            names = "--package",
            paramLabel = "PACKAGE",
            description = "Put the classes into this Java package (default: ${DEFAULT-VALUE}).")
    private String packageName = "com.example";

    @Override
    public Integer call() throws IOException, URISyntaxException {
        checkNames();
        Path root = directory == null ? Path.of(name) : directory;
        Map<Path, DurableFiles.Content> files = new TreeMap<>();
        for (Map.Entry<String, String> file : templateByPath().entrySet()) {
            byte[] content = render(file.getValue());
            files.put(root.resolve(file.getKey()), out -> out.write(content));
        }
        Map<String, byte[]> libraries = StarterLibraries.byPath(version());
        libraries.forEach((path, content) -> files.put(root.resolve(REPOSITORY + path), out -> out.write(content)));
        files.keySet().forEach(NewProjectCommand::requireFree);
        for (Map.Entry<Path, DurableFiles.Content> file : files.entrySet()) {
            DurableFiles.createDirectories(
                    Objects.requireNonNull(file.getKey().toAbsolutePath().getParent()));
            DurableFiles.create(file.getKey(), file.getValue());
        }
        PrintWriter err = spec.commandLine().getErr();
        if (libraries.isEmpty()) {
            err.println("Note: This program does not run from pbft.jar, so the project lacks pbft's libraries."
                    + " Run mvn install in a checkout of pbft.");
        }
        err.println("Created the service " + name + " in " + root + ". To test it and run it on four replicas:");
        err.println("  mvn -f " + root.resolve("pom.xml") + " verify");
        err.println("  pbft up --dir my-" + name + " --service " + root.resolve("target/" + name + "-1.jar"));
        err.flush();
        return Exit.OK;
    }

    private void checkNames() {
        try {
            var unused = new JarVersion(name, 1, Digest.ZERO);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("cannot create the project, because " + e.getMessage(), e);
        }
        if (!isUsablePackage(packageName)) {
            throw CliException.usage("--package: expected a Java package such as com.acme.bank, found " + packageName);
        }
    }

    private static boolean isUsablePackage(String name) {
        try {
            // Modules have the naming rules of packages, and every Java runtime can check them.
            var unused = ModuleDescriptor.newModule(name);
        } catch (IllegalArgumentException e) {
            return false;
        }
        // The package is also the group ID, which Maven limits to ASCII.
        return name.matches("(?!java(\\.|$))[\\w.]+");
    }

    private Map<String, String> templateByPath() {
        String folder = packageName.replace('.', '/') + "/";
        return Map.ofEntries(
                Map.entry("pom.xml", "pom.xml"),
                Map.entry(".gitignore", "gitignore"),
                Map.entry(REPOSITORY + ".gitignore", "repository-gitignore"),
                Map.entry(".mvn/maven.config", "maven.config"),
                Map.entry("src/test/resources/logback-test.xml", "logback"),
                Map.entry("src/main/java/" + folder + classPrefix() + "Api.java", "api"),
                Map.entry("src/main/java/" + folder + classPrefix() + "Service.java", "service"),
                Map.entry("src/main/resources/META-INF/services/io.pbft.replica.service.ServiceProvider", "provider"),
                Map.entry("src/test/java/" + folder + classPrefix() + "ServiceTest.java", "test"),
                Map.entry("src/test/java/" + folder + "SimulationIT.java", "simulation"));
    }

    /** Returns {@code LandRegistry} for {@code land-registry}. */
    private String classPrefix() {
        String words = Pattern.compile("(?:^|-)-*(.?)")
                .matcher(name)
                .replaceAll(start -> start.group(1).toUpperCase(Locale.ROOT));
        // A class can neither start with a digit nor have the name of its superclass.
        return (words.matches("\\d.*|Typed") ? "My" : "") + words;
    }

    private byte[] render(String template) throws IOException {
        try (InputStream in = NewProjectCommand.class.getResourceAsStream("starter/" + template + ".template")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8)
                    .replace("@NAME@", name)
                    .replace("@PACKAGE@", packageName)
                    .replace("@CLASS@", classPrefix() + "Service")
                    .replace("@API@", classPrefix() + "Api")
                    .replace("@VERSION@", version())
                    .getBytes(StandardCharsets.UTF_8);
        }
    }

    private static String version() {
        return Objects.requireNonNullElse(NewProjectCommand.class.getPackage().getImplementationVersion(), "unknown");
    }

    /** Rejects a file that exists, or that has a file in the place of one of its directories. */
    private static void requireFree(Path file) {
        for (Path path = file; path != null; path = path.getParent()) {
            if (Files.exists(path, LinkOption.NOFOLLOW_LINKS) && (path.equals(file) || !Files.isDirectory(path))) {
                throw CliException.usage(
                        "cannot create the project, because " + path + " exists. Choose a different directory");
            }
        }
    }
}
