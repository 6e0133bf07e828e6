package io.pbft.trials.chaos;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/**
 * A source patch that one check of the trial must catch. The patches have the format of the simulator's planted bugs, with
 * one change each, whose original text must match exactly.
 */
enum PlantedBug {
    LOST_DELETE("checkpoint", Violation.Check.LINEARIZABILITY),
    REORDERED_OUTCOMES("pbft-replica", Violation.Check.LEDGER),
    DESCRIPTOR_LEAK("pbft-replica", Violation.Check.GROWTH);

    private final String module;
    final Violation.Check caughtBy;

    PlantedBug(String module, Violation.Check caughtBy) {
        this.module = module;
        this.caughtBy = caughtBy;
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
        Path launcher = Files.createDirectories(target.resolve("bin")).resolve("pbft");
        return Files.copy(checkout.resolve("pbft"), launcher, StandardCopyOption.COPY_ATTRIBUTES);
    }

    /** Compiles the patched class, and returns the directory of the class files. */
    Path compile(Path checkout, String classPath, Path target) throws IOException {
        Path original = checkout.resolve(module + "/src/main/java/" + text("@ ").replace('.', '/') + ".java");
        String[] parts = Files.readString(original).split(Pattern.quote(text("- ")), -1);
        if (parts.length != 2) {
            throw new IOException("Cannot plant " + this + ", because " + original + " has its text "
                    + (parts.length - 1) + " times instead of once. Update the patch.");
        }
        Path source = Files.writeString(target.resolve(original.getFileName()), parts[0] + text("+ ") + parts[1]);
        Path classes = target.resolve("classes");
        String[] arguments = {
            "--release=17", "-proc:none", "-cp", classPath, "-d", classes.toString(), source.toString()
        };
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        if (ToolProvider.getSystemJavaCompiler().run(null, errors, errors, arguments) != 0) {
            throw new IOException("Cannot compile " + this + ": " + errors.toString(StandardCharsets.UTF_8));
        }
        return classes;
    }

    private String text(String prefix) throws IOException {
        try (InputStream in = PlantedBug.class.getResourceAsStream(name().toLowerCase(Locale.ROOT) + ".txt")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith(prefix))
                    .map(line -> line.substring(prefix.length()))
                    .collect(Collectors.joining("\n"));
        }
    }
}
