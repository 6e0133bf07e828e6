package io.pbft.cli.demo;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.CommandRunner;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.Limits;
import io.pbft.protocol.Quorum;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft failover}. */
@Command(
        name = "failover",
        description = {
            "Measure client downtime during failovers, rolling restarts or reconfigurations.",
            "Starts a temporary cluster under steady load and repeatedly kills the primary with" + " SIGKILL.",
            "With --changes, it instead grows the cluster from 4 to 7 replicas, replaces a replica,"
                    + " rotates a key, changes parameters and shrinks the cluster again.",
            "With --restarts, it gracefully restarts one replica at a time, as in a rolling upgrade.",
            "These two modes exit with 1 if an operation was lost or executed twice."
        },
        footer = {
            "Examples:",
            "  pbft failover",
            "  pbft failover --replicas 7 --at-once 2 --kills 5",
            "  pbft failover --changes",
            "  pbft failover --restarts 2",
            "  pbft failover --json"
        })
public final class FailoverCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Option(
            names = "--replicas",
            paramLabel = "N",
            defaultValue = "4",
            description = "Number of replicas (${DEFAULT-VALUE}).")
    private int replicas;

    @Option(
            names = "--clients",
            paramLabel = "C",
            defaultValue = "50",
            description = "Number of clients, each with one operation in flight (${DEFAULT-VALUE}).")
    private int clients;

    @Option(
            names = "--kills",
            paramLabel = "K",
            defaultValue = "20",
            description = "Number of failovers (${DEFAULT-VALUE}).")
    private int kills;

    @Option(
            names = "--at-once",
            paramLabel = "F",
            defaultValue = "1",
            description = "Successive primaries to kill together, at most f (${DEFAULT-VALUE}).")
    private int simultaneousKills;

    @Option(
            names = "--seconds",
            paramLabel = "S",
            defaultValue = "3",
            description = "Seconds to measure before and after each kill (${DEFAULT-VALUE}).")
    private int seconds;

    @Option(names = "--changes", description = "Measure reconfigurations instead of failovers.")
    private boolean measureReconfigurations;

    @Option(names = "--restarts", paramLabel = "R", description = "Measure R rolling restarts instead of failovers.")
    private int restartRounds;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() throws InterruptedException {
        NativeProvider.register();
        if (replicas < Limits.REPLICAS_MIN || replicas > Limits.REPLICAS_MAX) {
            throw CliException.usage("--replicas: expected " + Limits.REPLICAS_MIN + " to " + Limits.REPLICAS_MAX
                    + ", found " + replicas);
        }
        int faulty = new Quorum(replicas).faulty();
        if (simultaneousKills < 1 || simultaneousKills > faulty) {
            throw CliException.usage("--at-once: with " + replicas + " replicas, expected 1 to " + faulty + ", found "
                    + simultaneousKills);
        }
        if (clients < 1 || kills < 1 || seconds < 1) {
            throw CliException.usage("--clients, --kills and --seconds: expected at least 1");
        }
        if (restartRounds < 0 || (restartRounds > 0 && measureReconfigurations)) {
            throw CliException.usage("--restarts: expected at least 1, and not together with --changes");
        }
        if (restartRounds > 0) {
            return runRollingRestarts();
        }
        return measureReconfigurations ? runReconfigurations() : runFailovers();
    }

    private void printProgress(String line) {
        PrintWriter err = spec.commandLine().getErr();
        err.println(line);
        err.flush();
    }

    private int runReconfigurations() throws InterruptedException {
        CommandRunner commands = (CommandRunner) spec.root().userObject();
        List<ReconfigurationBenchmark.Step> done;
        try (DemoCluster cluster = DemoCluster.temporary(replicas, clients, List.of())) {
            try {
                done = new ReconfigurationBenchmark(cluster, commands, seconds, this::printProgress).run(clients, 1);
            } catch (RuntimeException e) {
                cluster.lastLogLines().forEach(this::printProgress);
                throw e;
            }
        }
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, ReconfigurationBenchmark.toJson(done));
        } else {
            out.println(String.format(
                    Locale.ROOT,
                    "%d changes; longest downtime %.0f ms; no operation was lost or executed twice",
                    done.size(),
                    done.stream()
                            .mapToDouble(ReconfigurationBenchmark.Step::pauseMillis)
                            .max()
                            .orElse(0)));
        }
        out.flush();
        return Exit.OK;
    }

    private int runRollingRestarts() throws InterruptedException {
        List<RollingRestartBenchmark.RestartResult> done;
        try (DemoCluster cluster = DemoCluster.temporary(replicas, clients, List.of())) {
            try {
                done = new RollingRestartBenchmark(cluster, seconds, this::printProgress).run(clients, restartRounds);
            } catch (RuntimeException e) {
                cluster.lastLogLines().forEach(this::printProgress);
                throw e;
            }
        }
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, RollingRestartBenchmark.toJson(done));
        } else {
            out.println(String.format(
                    Locale.ROOT,
                    "%d restarts; no operation took longer than %.0f ms, and none was lost or executed twice",
                    done.size(),
                    RollingRestartBenchmark.slowestMillis(done)));
        }
        out.flush();
        return Exit.OK;
    }

    private int runFailovers() throws InterruptedException {
        List<FailoverBenchmark.KillResult> done;
        try (DemoCluster cluster = DemoCluster.temporary(replicas, clients, List.of());
                FailoverBenchmark failover = new FailoverBenchmark(cluster, seconds, this::printProgress)) {
            try {
                done = failover.run(clients, kills, simultaneousKills);
            } catch (RuntimeException e) {
                cluster.lastLogLines().forEach(this::printProgress);
                throw e;
            }
        }
        ObjectNode document = FailoverBenchmark.toJson(done);
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, document);
        } else {
            JsonNode pauses = document.get("pauseMillis");
            out.println(String.format(
                    Locale.ROOT,
                    "%d kills; downtime: min %.0f ms, median %.0f ms, p90 %.0f ms, max %.0f ms",
                    done.size(),
                    pauses.get("min").asDouble(),
                    pauses.get("median").asDouble(),
                    pauses.get("p90").asDouble(),
                    pauses.get("max").asDouble()));
        }
        out.flush();
        return Exit.OK;
    }
}
