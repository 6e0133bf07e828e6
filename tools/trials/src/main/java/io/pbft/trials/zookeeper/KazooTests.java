package io.pbft.trials.zookeeper;

import io.pbft.benchmarks.Programs;
import io.pbft.benchmarks.compare.Ports;
import io.pbft.benchmarks.compare.Subprocess;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Runs the tests of kazoo, a Python ZooKeeper client, against three front ends of one cluster. */
final class KazooTests {
    /** Selects this suite wherever a test class name is accepted. */
    static final String NAME = "kazoo";

    private static final int FRONT_ENDS = 3;

    /** Matches pytest's summary line. It may not be the last line, because leaked clients can still print. */
    private static final Pattern SUMMARY_PATTERN = Pattern.compile("=+ .* in [\\d.]+s.* =+");

    private static final Pattern COUNT_PATTERN =
            Pattern.compile("(?<count>\\d+) (?<what>passed|failed|errors?|skipped)\\b");

    /**
     * The result of a run.
     *
     * @param skipped the number of tests that skipped themselves because of a missing dependency
     * @param failures one line per failure
     */
    record Outcome(int passed, int failed, int skipped, List<String> failures) {}

    private final String python;
    private final int timeoutSeconds;

    /** @param python a Python interpreter that has kazoo's tests and pytest installed */
    KazooTests(String python, int timeoutSeconds) {
        this.python = python;
        this.timeoutSeconds = timeoutSeconds;
    }

    /** Returns whether the required Python modules are installed. */
    boolean hasRequiredModules() {
        try {
            Programs.run(python, "-c", "import kazoo.tests, pytest, mock, objgraph");
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    Outcome run(List<SuitePlan.Exclusion> leftOut, Path log) throws IOException, InterruptedException {
        try (InputStream plugin = KazooTests.class.getResourceAsStream("/kazoo_on_pbft.py")) {
            if (plugin == null) {
                throw new IOException("kazoo_on_pbft.py is not on the class path");
            }
            Files.copy(plugin, log.resolve("kazoo_on_pbft.py"));
        }
        try (TestCluster cluster = TestCluster.of(
                        () -> Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine()))
                .start()) {
            return parseOutput(pytest(cluster.directory(), leftOut, log));
        }
    }

    private String pytest(Path cluster, List<SuitePlan.Exclusion> leftOut, Path log)
            throws IOException, InterruptedException {
        Path file = log.resolve("kazoo.txt");
        List<String> command =
                new ArrayList<>(List.of(python, "-m", "pytest", "-p", "kazoo_on_pbft", "-rfE", "--tb=short"));
        command.addAll(List.of("-p", "no:cacheprovider", "--pyargs", "kazoo.tests", "-k"));
        command.add(leftOut.stream()
                .map(each -> each.name().substring(NAME.length() + 1))
                .collect(Collectors.joining(" or ", "not (", ")")));
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(log.toFile())
                .redirectErrorStream(true)
                .redirectOutput(file.toFile());
        builder.environment().put("PYTHONPATH", log.toString());
        builder.environment().put("PBFT_NO_BUILD", "1");
        builder.environment()
                .put(
                        "PBFT_ZOOKEEPER",
                        String.join("\n", Subprocess.launcherPath(), "zookeeper", "--dir", cluster.toString()));
        builder.environment()
                .put(
                        "PBFT_PORTS",
                        Ports.reserveConsecutive(FRONT_ENDS).stream()
                                .map(String::valueOf)
                                .collect(Collectors.joining(",")));
        builder.environment()
                .put("PBFT_LOG", log.resolve("kazoo-front-ends.txt").toString());
        Programs.awaitExit(builder.start(), Duration.ofSeconds(timeoutSeconds));
        return Files.readString(file);
    }

    /** Parses pytest's output. */
    static Outcome parseOutput(String output) {
        int passed = 0;
        int failed = 0;
        int skipped = 0;
        List<String> lines = output.lines().toList();
        Matcher counts = COUNT_PATTERN.matcher(lines.stream()
                .filter(line -> SUMMARY_PATTERN.matcher(line).matches())
                .collect(Collectors.joining()));
        while (counts.find()) {
            int count = Integer.parseInt(counts.group("count"));
            switch (counts.group("what")) {
                case "passed" -> passed += count;
                case "skipped" -> skipped += count;
                default -> failed += count;
            }
        }
        List<String> failures = lines.stream()
                .filter(line -> line.startsWith("FAILED ") || line.startsWith("ERROR "))
                .toList();
        return new Outcome(passed, failed, skipped, failures);
    }
}
