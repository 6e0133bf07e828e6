package io.pbft.trials.chaos;

import io.pbft.benchmarks.Programs;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/**
 * A source patch that one check of the trial must catch. The patches have the format of the simulator's planted bugs, with
 * one change per class, whose original text must match exactly.
 */
enum PlantedBug {
    LOST_DELETE(Violation.Check.LINEARIZABILITY, "checkpoint"),
    REORDERED_OUTCOMES(Violation.Check.LEDGER, "pbft-replica"),
    DESCRIPTOR_LEAK(Violation.Check.GROWTH, "pbft-replica"),
    MISSING_JOURNAL_FSYNC(Violation.Check.DURABILITY, "checkpoint"),
    MISSING_GATEWAY_FSYNC(Violation.Check.LINEARIZABILITY, "services/gateway"),
    MISSING_DIRECTORY_FSYNC(Violation.Check.DURABILITY, "checkpoint", "crypto");

    final Violation.Check caughtBy;

    /** The module of each change. */
    @SuppressWarnings("ImmutableEnumChecker")
    private final List<String> modules;

    PlantedBug(Violation.Check caughtBy, String... modules) {
        this.caughtBy = caughtBy;
        this.modules = List.of(modules);
    }

    /** Creates a package whose jar has the bug, and returns its launcher. */
    Path install(Path checkout, Path target) throws IOException {
        Path jar = Files.createDirectories(target.resolve("lib")).resolve("pbft.jar");
        Files.copy(checkout.resolve("pbft-cli/target/pbft.jar"), jar);
        Path classes = compile(checkout, jar.toString(), target);
        try (FileSystem zip = FileSystems.newFileSystem(jar);
                Stream<Path> files = Files.walk(classes)) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                Files.copy(file, zip.getPath(classes.relativize(file).toString()), StandardCopyOption.REPLACE_EXISTING);
            }
        }
        for (String name : List.of("compiler.args", "few-cpus.args")) {
            Files.copy(
                    checkout.resolve("pbft-cli/src/main/resources/io/pbft/cli/run/" + name), jar.resolveSibling(name));
        }
        Path launcher = Files.createDirectories(target.resolve("bin")).resolve("pbft");
        return Files.copy(checkout.resolve("pbft"), launcher, StandardCopyOption.COPY_ATTRIBUTES);
    }

    /** Compiles the patched classes, and returns the directory of the class files. */
    Path compile(Path checkout, String classPath, Path target) throws IOException {
        Path classes = target.resolve("classes");
        List<String> arguments = Programs.commandLine("--release=25", "-proc:none", "-cp", classPath, "-d", classes);
        String[] changes = patch().split("\n(?=@ )", -1);
        for (int i = 0; i < modules.size(); i++) {
            arguments.add(apply(changes[i + 1], checkout.resolve(modules.get(i)), target)
                    .toString());
        }
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        if (ToolProvider.getSystemJavaCompiler().run(null, errors, errors, arguments.toArray(String[]::new)) != 0) {
            throw new IOException("Cannot compile " + this + ": " + errors.toString(StandardCharsets.UTF_8));
        }
        return classes;
    }

    /** Writes the changed source into the target directory, and returns that file. */
    private Path apply(String change, Path module, Path target) throws IOException {
        Path original = module.resolve("src/main/java/" + text(change, "@ ").replace('.', '/') + ".java");
        String[] parts = Files.readString(original).split(Pattern.quote(text(change, "- ")), -1);
        if (parts.length != 2) {
            throw new IOException("Cannot plant " + this + ", because " + original + " has its text "
                    + (parts.length - 1) + " times instead of once. Update the patch.");
        }
        return Files.writeString(target.resolve(original.getFileName()), parts[0] + text(change, "+ ") + parts[1]);
    }

    private String patch() throws IOException {
        try (InputStream in = PlantedBug.class.getResourceAsStream(name().toLowerCase(Locale.ROOT) + ".txt")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private static String text(String change, String prefix) {
        return change.lines()
                .filter(line -> line.startsWith(prefix))
                .map(line -> line.substring(prefix.length()))
                .collect(Collectors.joining("\n"));
    }
}
