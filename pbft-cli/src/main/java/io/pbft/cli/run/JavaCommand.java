package io.pbft.cli.run;

import io.pbft.replica.host.CompilerBug;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** Builds the command line of a child process that uses the same Java installation and jar as this process. */
public final class JavaCommand {
    private static final String MAIN_CLASS = "io.pbft.cli.Main";

    /**
     * An initial heap that fits a busy replica's live data, because each heap expansion requires a full collection.
     * Untouched pages use no memory, and {@link HeapTrimmer} keeps garbage from filling them.
     */
    private static final String INITIAL_HEAP = "-Xms176m";

    /** A small heap, because the replicas share one machine. */
    private static final String MAXIMUM_HEAP = "-Xmx384m";

    private static final String HEAP_SIZE_OPTION = "-Xm[sx].*|-XX:(Min|Initial|Max)(HeapSize|RAM).*";

    /** The options that shorten the JIT compiler's warm-up. */
    public static final List<String> JIT_OPTIONS = optionsIn("compiler.args");

    /** The Linux setting that controls whether a process can request transparent huge pages. */
    private static final Path HUGE_PAGES_SETTING_FILE = Path.of("/sys/kernel/mm/transparent_hugepage/enabled");

    private JavaCommand() {}

    /** Reads the options in one of the argument files that the launcher also uses. */
    private static List<String> optionsIn(String file) {
        try (InputStream in = Objects.requireNonNull(JavaCommand.class.getResourceAsStream(file))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith("-"))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** @param options default JVM options, which those inherited from this process override */
    static List<String> of(List<String> options, List<String> arguments) {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(options);
        command.addAll(replicaJvmOptions());
        String classPath = System.getProperty("java.class.path");
        boolean executable = classPath.endsWith(".jar") && !classPath.contains(File.pathSeparator);
        if (executable) {
            command.add("-jar");
            command.add(classPath);
        } else {
            // Running from class directories, for example in an IDE.
            command.add("-cp");
            command.add(classPath);
            command.add(MAIN_CLASS);
        }
        command.addAll(arguments);
        return command;
    }

    /** Returns the JVM options for a replica. This JVM's options take precedence over the tuning. */
    public static List<String> replicaJvmOptions() {
        return replicaJvmOptions(
                inheritableOptions(ManagementFactory.getRuntimeMXBean().getInputArguments()));
    }

    static List<String> replicaJvmOptions(List<String> ownOptions) {
        List<String> options = new ArrayList<>(List.of("-XX:+IgnoreUnrecognizedVMOptions"));
        options.addAll(JIT_OPTIONS);
        options.addAll(optionsIn("few-cpus.args"));
        if (supportsHugePages()) {
            options.add("-XX:+UseTransparentHugePages");
        }
        // The JVM fails to start if the initial heap exceeds the maximum, so a size of the user's replaces both.
        if (ownOptions.stream().noneMatch(option -> option.matches(HEAP_SIZE_OPTION))) {
            options.addAll(List.of(INITIAL_HEAP, MAXIMUM_HEAP));
        }
        if (ownOptions.stream().noneMatch(option -> option.matches("-XX:\\+(Use\\w+GC|AggressiveHeap)"))) {
            options.add("-XX:+UseSerialGC");
        }
        options.addAll(ownOptions);
        options.addAll(CompilerBug.OPTIONS);
        return options;
    }

    /** Huge pages speed up memory access when processes share few CPUs. The JVM would warn if they are unavailable. */
    private static boolean supportsHugePages() {
        try {
            return !Files.readString(HUGE_PAGES_SETTING_FILE).contains("[never]");
        } catch (IOException e) {
            return false;
        }
    }

    /** Omits agents, which may bind a debugger port. */
    private static List<String> inheritableOptions(List<String> options) {
        return options.stream()
                .filter(option -> !option.startsWith("-agent") && !option.startsWith("-javaagent"))
                .toList();
    }
}
