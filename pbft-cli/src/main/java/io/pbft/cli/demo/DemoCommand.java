package io.pbft.cli.demo;

import io.pbft.cli.support.LogSetup;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.Limits;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft demo}. */
@Command(
        name = "demo",
        description = {
            "Demonstrate that a cluster tolerates a Byzantine replica and crashes.",
            "Starts 4 replica processes under load. The first primary forges replies and proposes conflicting batches."
                    + " After a view change, the demo kills that replica and then the new primary with SIGKILL, and"
                    + " restarts them. It compares every result with a model, verifies the evidence offline, and"
                    + " removes its files.",
            "Runs for as long as it makes progress. Exits with 1 if a check failed, or with 3 if it made no progress"
                    + " for two minutes."
        },
        footer = {
            "Examples:",
            "  pbft demo",
            "  pbft demo --json",
            "  pbft demo --dir keep-this     keeps the cluster's files"
        })
public final class DemoCommand implements Callable<Integer> {
    /** Twice the longest default view-change timeout. */
    private static final Duration STALL_TIMEOUT = Duration.ofMinutes(2);

    @Spec
    private CommandSpec spec;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Option(
            names = "--dir",
            paramLabel = "D",
            description = "Create the cluster in D and keep it (default: a temporary directory).")
    private @Nullable Path dir;

    @Option(names = "--operations", hidden = true, defaultValue = "6000")
    private long operations;

    @Option(names = "--clients", hidden = true, defaultValue = "8")
    private int clients;

    @Option(names = "--outstanding", hidden = true, defaultValue = "4")
    private int outstanding;

    @Option(names = "--time-limit", hidden = true)
    private Optional<Long> secondsMax = Optional.empty();

    @Override
    public Integer call() throws InterruptedException {
        NativeProvider.register();
        // Every client would warn repeatedly about the forged replies, which are expected here.
        LogSetup.limitToErrors("io.pbft.client.ClientLoop");
        PrintWriter err = spec.commandLine().getErr();
        Demo.Timeouts timeouts = new Demo.Timeouts(STALL_TIMEOUT, secondsMax.map(Duration::ofSeconds));
        DemoReport report;
        try (DemoCluster cluster = dir == null
                ? DemoCluster.temporary(Limits.REPLICAS_MIN, clients, DemoCluster.SHORT_LIVED_JVM_OPTIONS)
                : DemoCluster.inDirectory(dir, clients, DemoCluster.SHORT_LIVED_JVM_OPTIONS)) {
            try {
                report = new Demo(cluster, clients, outstanding, operations, timeouts, line -> {
                            err.println(line);
                            err.flush();
                        })
                        .run();
            } catch (RuntimeException e) {
                cluster.lastLogLines().forEach(err::println);
                throw e;
            }
            if (!report.passed()) {
                cluster.lastLogLines().forEach(err::println);
            }
        }
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, report.toJson());
        } else {
            report.print(out);
        }
        return report.passed() ? Exit.OK : Exit.NEGATIVE_RESULT;
    }
}
