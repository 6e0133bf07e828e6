package io.pbft.trials.zookeeper;

import io.pbft.benchmarks.Programs;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code tools/trials/run zookeeper-tests}, which runs ZooKeeper's own client tests against pbft. */
@Command(
        name = "zookeeper-tests",
        mixinStandardHelpOptions = true,
        description = {
            "Run ZooKeeper's own client tests against a pbft front end.",
            "Tests that need server internals or unsupported features are excluded. Each class runs in its own JVM."
        })
public final class SuiteCommand implements Callable<Integer> {
    private static final String CLIENT_TEST_BASE_CLASS = "org.apache.zookeeper.test.ClientBase";

    /** The timeout for kazoo's tests, which all run in one process, as a multiple of the timeout per class. */
    private static final int KAZOO_TIMEOUT_FACTOR = 2;

    private static final Pattern SUMMARY_PATTERN =
            Pattern.compile("\\[\\s*(?<count>\\d+) tests (?<what>successful|failed)");
    private static final Pattern FAILURE_PATTERN =
            Pattern.compile("JUnit Jupiter:(?<test>.*)\\R(\\s+MethodSource.*\\R)?\\s+=> (?<why>.*)");

    @Parameters(paramLabel = "CLASS", description = "Classes to run, such as MultiOperationTest (default: all).")
    private final List<String> selectedClasses = new ArrayList<>();

    @Option(names = "--python", paramLabel = "PROGRAM", description = "Interpreter for kazoo tests (${DEFAULT-VALUE}).")
    private String python = "/usr/bin/python3";

    @Option(names = "--seconds", paramLabel = "S", description = "Timeout per test class (${DEFAULT-VALUE}).")
    private int timeoutSeconds = 900;

    @Option(names = "--server", description = "Use a real ZooKeeper server, for comparison.")
    private boolean useApacheServer;

    private final List<SuitePlan.Exclusion> excluded = new ArrayList<>();
    private int passed;
    private int failed;

    @Override
    public Integer call() throws Exception {
        Path log = Files.createTempDirectory("zookeeper-tests-");
        System.out.println("The test output is in " + log);
        SuitePlan plan = SuitePlan.read();
        for (String name : selectClasses(plan)) {
            List<SuitePlan.Exclusion> tests = plan.testExclusions(simpleName(name));
            excluded.addAll(tests);
            String output = run(name, tests, log);
            List<String> failures = new ArrayList<>();
            Matcher failure = FAILURE_PATTERN.matcher(output);
            while (failure.find()) {
                failures.add(failure.group("test") + ": " + failure.group("why"));
            }
            count(name, count(output, "successful"), count(output, "failed"), failures);
        }
        if (!useApacheServer && (selectedClasses.isEmpty() || selectedClasses.contains(KazooTests.NAME))) {
            runKazooTests(plan, log);
        }
        for (SuitePlan.ExclusionReason why : SuitePlan.ExclusionReason.values()) {
            List<SuitePlan.Exclusion> exclusions =
                    excluded.stream().filter(each -> each.reason() == why).toList();
            System.out.println("excluded because they " + why.text + (exclusions.isEmpty() ? ": none" : ":"));
            exclusions.forEach(each -> System.out.println("  " + each.name() + ": " + each.requiredFeatures()));
        }
        System.out.println(passed + " passed, " + failed + " failed, excluded " + summarizeExclusions());
        return failed == 0 ? 0 : 1;
    }

    private void count(String name, int good, int bad, List<String> failures) {
        boolean ended = good + bad > 0;
        passed += good;
        failed += ended ? bad : 1;
        System.out.println(name + ": "
                + (ended
                        ? good + " passed, " + bad + " failed"
                        : "did not start, or did not finish within " + timeoutSeconds + " s"));
        failures.forEach(failure -> System.out.println("  " + failure));
    }

    private void runKazooTests(SuitePlan plan, Path log) throws IOException, InterruptedException {
        KazooTests kazoo = new KazooTests(python, KAZOO_TIMEOUT_FACTOR * timeoutSeconds);
        if (!kazoo.hasRequiredModules()) {
            System.out.println("kazoo: skipped because " + python + " lacks required modules;"
                    + " Debian: apt install python3-kazoo python3-pytest python3-mock python3-objgraph");
            return;
        }
        List<SuitePlan.Exclusion> tests = plan.testExclusions(KazooTests.NAME);
        excluded.addAll(tests);
        KazooTests.Outcome outcome = kazoo.run(tests, log);
        count(KazooTests.NAME, outcome.passed(), outcome.failed(), outcome.failures());
        if (outcome.skipped() > 0) {
            System.out.println("  " + outcome.skipped() + " skipped because of missing dependencies");
        }
    }

    private String summarizeExclusions() {
        return Arrays.stream(SuitePlan.ExclusionReason.values())
                .map(why ->
                        excluded.stream().filter(each -> each.reason() == why).count() + " that " + why.text)
                .collect(Collectors.joining(", "));
    }

    private static String simpleName(String name) {
        return name.substring(name.lastIndexOf('.') + 1);
    }

    private List<String> selectClasses(SuitePlan plan) throws IOException, ClassNotFoundException {
        List<String> names = new ArrayList<>();
        ClassLoader loader = getClass().getClassLoader();
        Class<?> base = Class.forName(CLIENT_TEST_BASE_CLASS, false, loader);
        try (JarFile jar = new JarFile(testsJar())) {
            for (String name : jar.stream().map(JarEntry::getName).sorted().toList()) {
                if (!name.endsWith("Test.class")) {
                    continue;
                }
                Class<?> test = Class.forName(name.replace('/', '.').replace(".class", ""), false, loader);
                boolean selected = base.isAssignableFrom(test) || plan.isExplicitlyIncluded(test.getSimpleName());
                if (!selected || Modifier.isAbstract(test.getModifiers())) {
                    continue;
                }
                Optional<SuitePlan.Exclusion> out = plan.classExclusion(test.getSimpleName());
                if (selectedClasses.contains(test.getSimpleName()) || (selectedClasses.isEmpty() && out.isEmpty())) {
                    names.add(test.getName());
                } else if (selectedClasses.isEmpty()) {
                    excluded.add(out.orElseThrow());
                }
            }
        }
        return names;
    }

    private static File testsJar() {
        for (String element : System.getProperty("java.class.path").split(File.pathSeparator)) {
            if (element.matches(".*zookeeper-[\\d.]+-tests\\.jar")) {
                return new File(element);
            }
        }
        throw new IllegalStateException("ZooKeeper's tests are not on the class path; run this by tools/trials/run");
    }

    private String run(String name, List<SuitePlan.Exclusion> without, Path log)
            throws IOException, InterruptedException {
        Path file = log.resolve(name + ".txt");
        Path folder = Files.createDirectories(log.resolve("data"));
        List<String> command = new ArrayList<>(List.of(
                Programs.jdkTool("java"),
                "-XX:+IgnoreUnrecognizedVMOptions",
                "--sun-misc-unsafe-memory-access=allow",
                // A test class runs for only a few seconds, which is too short to benefit from full JIT optimization.
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Dbuild.test.dir=" + folder,
                "-Djava.io.tmpdir=" + folder,
                "-Dzookeeper.admin.enableServer=false",
                "-Dzookeeper.extendedTypesEnabled=true"));
        command.addAll(List.of(
                "-cp",
                System.getProperty("java.class.path"),
                useApacheServer ? SuiteLauncher.JUNIT_LAUNCHER_CLASS : SuiteLauncher.class.getName(),
                "execute",
                "--disable-banner",
                "--disable-ansi-colors",
                "--details=summary",
                "--select-class=" + name));
        without.forEach(test -> command.add("--exclude-methodname=" + test.testNamePattern()));
        Programs.awaitExit(
                Programs.builder(command).redirectOutput(file.toFile()).start(), Duration.ofSeconds(timeoutSeconds));
        return Files.readString(file, StandardCharsets.ISO_8859_1);
    }

    private static int count(String output, String what) {
        Matcher summary = SUMMARY_PATTERN.matcher(output);
        int count = 0;
        while (summary.find()) {
            count = summary.group("what").equals(what) ? Integer.parseInt(summary.group("count")) : count;
        }
        return count;
    }
}
