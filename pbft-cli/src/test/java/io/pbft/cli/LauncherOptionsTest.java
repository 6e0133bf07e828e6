package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.Timer;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Compares the launcher with plain {@code java} under a user's JVM options. It uses the JDK of the tests, and each JDK 25
 * that is installed in the same directory.
 */
@Tag("slow")
class LauncherOptionsTest {
    private static final List<String> VARIABLES =
            List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "PBFT_JAVA_OPTS", "_JAVA_OPTIONS");
    private static final Pattern TESTED_VERSION = Pattern.compile("JAVA_VERSION=\"25[.\"]");

    enum Outcome {
        STARTS,
        MISSPELLED,
        FAILS
    }

    /**
     * @param setting the JVM flag or system property that the command prints
     * @param message text that the JVM prints, and that the launcher must send to standard error
     */
    record Case(String command, String options, Outcome outcome, String setting, String message) {}

    private static final List<Case> CASES = List.of(
            new Case("get", "-XX:+UseG1GC -XX:TieredStopAtLevel=3", Outcome.STARTS, "TieredStopAtLevel", ""),
            new Case("get", "-XX:+AggressiveHeap -Xmx256m -Xms256m -Xmn64m", Outcome.STARTS, "UseParallelGC", ""),
            new Case("get", "-Dpbft.accelerator=on", Outcome.STARTS, "pbft.accelerator", ""),
            new Case("get", "-XX:VMOptionsFile=options", Outcome.STARTS, "pbft.accelerator", ""),
            new Case("replica", "-XX:VMOptionsFile=options", Outcome.STARTS, "MaxInlineLevel", ""),
            new Case("replica", "-XX:MaxInlineLevel=9", Outcome.STARTS, "MaxInlineLevel", ""),
            new Case("get", "-javaagent:lib/pbft.jar", Outcome.STARTS, "agent", ""),
            new Case(
                    "get",
                    "-XX:+UseSerialGC -Xmx64m -Xmn64m -Xlog:gc:file=gc.log",
                    Outcome.STARTS,
                    "MaxHeapSize",
                    "[warning]"),
            new Case("get", "-Xlog:gc:stderr -XX:+PrintCommandLineFlags", Outcome.STARTS, "user.dir", "[gc] Using"),
            new Case("get", "-XX:+UseZGC -Xmx64m", Outcome.STARTS, "UseZGC", ""),
            new Case("get", "-xmx2g", Outcome.MISSPELLED, "user.dir", "-xmx2g"),
            new Case("replica", "-XX:MaxRamPercentage=75", Outcome.MISSPELLED, "user.dir", "MaxRamPercentage"),
            new Case("get", "-Xms64m -Xmx32m", Outcome.FAILS, "user.dir", "heap size"),
            new Case("get", "-javaagent:absent.jar", Outcome.FAILS, "user.dir", "absent.jar"));

    @TempDir
    private static Path installed;

    private record Run(int exit, String out, String err) {}

    /** Replaces the command, and serves as an agent that starts a non-daemon thread. */
    public static final class Probe {
        private Probe() {}

        public static void premain(String options) {
            var unused = new Timer();
            System.setProperty("agent", "loaded");
        }

        public static void main(String[] args) {
            if (args.length == 2) {
                System.out.println(Objects.requireNonNullElseGet(
                        System.getProperty(args[1]),
                        () -> ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
                                .getVMOption(args[1])
                                .getValue()));
            }
            System.exit(0);
        }
    }

    @BeforeAll
    static void installPackage() throws IOException {
        Files.copy(
                LauncherTest.launcher(),
                Files.createDirectory(installed.resolve("bin")).resolve("pbft"));
        Files.writeString(installed.resolve("options"), "-Dpbft.accelerator=on -XX:MaxInlineLevel=9 -XX:+UseG1GC\n");
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().putValue("Main-Class", Probe.class.getName());
        manifest.getMainAttributes().putValue("Premain-Class", Probe.class.getName());
        String entry = Probe.class.getName().replace('.', '/') + ".class";
        Path jar = Files.createDirectory(installed.resolve("lib")).resolve("pbft.jar");
        LauncherTest.copyArgumentFiles(installed.resolve("lib"));
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest);
                InputStream in = Probe.class.getResourceAsStream("/" + entry)) {
            out.putNextEntry(new JarEntry(entry));
            in.transferTo(out);
        }
    }

    static Stream<Arguments> casesOnEachJdk() throws IOException {
        Path own = Path.of(System.getProperty("java.home")).toRealPath();
        Set<Path> jdks = new TreeSet<>(Set.of(own));
        try (Stream<Path> siblings = Files.list(own.getParent())) {
            for (Path jdk : siblings.toList()) {
                Path release = jdk.resolve("release");
                if (Files.isReadable(release)
                        && TESTED_VERSION.matcher(Files.readString(release)).find()) {
                    jdks.add(jdk.toRealPath());
                }
            }
        }
        return jdks.stream().flatMap(jdk -> CASES.stream().map(row -> Arguments.of(jdk, row)));
    }

    @ParameterizedTest
    @MethodSource("casesOnEachJdk")
    void launcherTreatsOptionsLikeJava(Path jdk, Case row) throws Exception {
        List<String> java = List.of(jdk.resolve("bin/java").toString(), "-jar", "lib/pbft.jar");
        Run plain = run(java, row, Map.of("JDK_JAVA_OPTIONS", row.options()));
        assertThat(plain.exit()).as(plain.toString()).isEqualTo(row.outcome() == Outcome.STARTS ? 0 : 1);
        assertThat(plain.out() + plain.err()).contains(row.message());
        String value = plain.out().lines().reduce("", (earlier, last) -> last);

        for (String variable : VARIABLES) {
            Files.deleteIfExists(installed.resolve("gc.log"));
            Run run = run(List.of("sh", "bin/pbft"), row, Map.of("JAVA_HOME", jdk.toString(), variable, row.options()));

            String context = variable + ": " + run;
            assertThat(run.exit()).as(context).isEqualTo(row.outcome() == Outcome.FAILS ? 2 : 0);
            assertThat(run.out())
                    .as(context)
                    .isEqualTo(
                            switch (row.outcome()) {
                                case STARTS -> value + "\n";
                                case MISSPELLED -> installed.toRealPath() + "\n";
                                case FAILS -> "";
                            });
            List<String> messages = run.err()
                    .lines()
                    .filter(line -> !line.contains("Picked up"))
                    .toList();
            assertThat(String.join("\n", messages)).as(context).contains(row.message());
            assertThat(run.err().contains("pbft: warning:")).as(context).isEqualTo(row.outcome() == Outcome.MISSPELLED);
            if (row.options().contains("gc.log")) {
                assertThat(installed.resolve("gc.log")).as(context).content().contains("Using");
            }
        }
    }

    @ParameterizedTest
    @CsvSource({
        "replica, PBFT_JAVA_OPTS, -XX:VMOptionsFile=options",
        "ledger, PBFT_JAVA_OPTS, -XX:-UnlockDiagnosticVMOptions",
        "observer, JAVA_TOOL_OPTIONS, -XX:+UnlockDiagnosticVMOptions -XX:+ReduceAllocationMerges",
        "get, JDK_JAVA_OPTIONS, -XX:TieredStopAtLevel=4"
    })
    void faultyCompilerPassIsOffWithAnyOptions(String command, String variable, String options) throws Exception {
        assertThat(launch(command, variable, options, "ReduceAllocationMerges").out())
                .isEqualTo("false\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"-Xmx40g", "-XX:+UseCompactObjectHeaders", "-XX:ObjectAlignmentInBytes=16"})
    void archiveThatDoesNotFitCausesNoMessage(String options) throws Exception {
        launch("get", "PBFT_JAVA_OPTS", "", "user.dir");

        assertThat(launch("get", "PBFT_JAVA_OPTS", options, "user.dir"))
                .isEqualTo(new Run(0, installed.toRealPath() + "\n", ""));
    }

    private static Run launch(String command, String variable, String options, String setting) throws Exception {
        return run(
                List.of("sh", "bin/pbft"),
                new Case(command, options, Outcome.STARTS, setting, ""),
                Map.of("JAVA_HOME", System.getProperty("java.home"), variable, options));
    }

    private static Run run(List<String> program, Case row, Map<String, String> environment) throws Exception {
        Path out = installed.resolve("out");
        Path err = installed.resolve("err");
        ProcessBuilder builder = new ProcessBuilder(new ArrayList<>(program))
                .directory(installed.toFile())
                .redirectOutput(out.toFile())
                .redirectError(err.toFile());
        builder.command().addAll(List.of(row.command(), row.setting()));
        builder.environment().keySet().removeAll(VARIABLES);
        builder.environment().put("PBFT_CACHE", installed.resolve("cache").toString());
        builder.environment().putAll(environment);
        Process process = builder.start();
        try {
            assertThat(process.waitFor(PbftProcess.TIMEOUT_SECONDS, TimeUnit.SECONDS))
                    .as("the command ends with " + environment)
                    .isTrue();
            return new Run(process.exitValue(), Files.readString(out), Files.readString(err));
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
    }
}
