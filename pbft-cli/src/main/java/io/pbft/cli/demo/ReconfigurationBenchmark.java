package io.pbft.cli.demo;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.support.CommandRunner;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * Reconfigures a cluster under load with the same commands that an operator uses. It grows the cluster from 4 to 7
 * replicas, replaces a replica, rotates a key, changes parameters and shrinks the cluster again. It measures the
 * downtime of each step and checks that no operation was lost or executed twice.
 */
final class ReconfigurationBenchmark {
    private static final int GROWN_REPLICA_COUNT = 7;

    /** One command, and the longest downtime from its start until the replicas caught up. */
    record Step(String command, double pauseMillis, double seconds) {}

    private final DemoCluster cluster;
    private final CommandRunner commands;
    private final int secondsBetweenSteps;
    private final Consumer<String> progress;
    private final List<Step> steps = new ArrayList<>();

    ReconfigurationBenchmark(
            DemoCluster cluster, CommandRunner commands, int secondsBetweenSteps, Consumer<String> progress) {
        this.cluster = cluster;
        this.commands = commands;
        this.secondsBetweenSteps = secondsBetweenSteps;
        this.progress = progress;
    }

    /** @throws CliException if a command failed, or an operation failed, was lost or was executed twice */
    List<Step> run(int clients, int workersPerClient) throws InterruptedException {
        ClusterConfig first = cluster.config();
        first.replicas().forEach(replica -> cluster.start(replica.id()));
        await("all replicas to be up", () -> cluster.queryStatus().stream().allMatch(StatusResult::isServing));
        LoadTrial.run(cluster, clients, workersPerClient, 3 * secondsBetweenSteps, this::runAllChanges, progress);
        return steps;
    }

    private void runAllChanges(DemoWorkload load) throws InterruptedException {
        List<Integer> joined = new ArrayList<>();
        while (currentConfig().replicas().size() < GROWN_REPLICA_COUNT) {
            joined.add(addReplica(load, "member", "add", "--host", "127.0.0.1", "--port", reservePort()));
        }
        int replaced = joined.remove(/* index */ 0);
        joined.add(addReplica(load, "member", "replace", Integer.toString(replaced), "--port", reservePort()));
        cluster.kill(replaced);
        runChange(load, "key", "rotate", "replica-1");
        runChange(load, "params", "set", "checkpointInterval=32", "window=128");
        for (int leaving : joined) {
            runChange(load, "member", "remove", Integer.toString(leaving));
            cluster.kill(leaving);
        }
    }

    private static String reservePort() {
        return Integer.toString(FreePorts.reserveOn("127.0.0.1", 1).get(0));
    }

    private ClusterConfig currentConfig() {
        return cluster.clusterDirectory().readNewestConfig();
    }

    /** Runs a command that prints the ID of a new replica, and starts that replica. */
    private int addReplica(DemoWorkload load, String... command) throws InterruptedException {
        return measureStep(load, true, command);
    }

    private void runChange(DemoWorkload load, String... command) throws InterruptedException {
        measureStep(load, false, command);
    }

    private int measureStep(DemoWorkload load, boolean joins, String... command) throws InterruptedException {
        load.pauseMeter().reset();
        long startNanos = System.nanoTime();
        String printed = runCommand(command);
        int newId = joins ? Integer.parseInt(printed.strip()) : -1;
        if (joins) {
            cluster.start(newId);
            await("replica " + newId + " to join", () -> {
                LoadTrial.requireCorrectResults(load);
                return currentConfig().replica(newId).isPresent();
            });
        }
        ClusterConfig now = currentConfig();
        await("all replicas to be in era " + now.era().number(), () -> {
            LoadTrial.requireCorrectResults(load);
            return StatusResult.queryLocal(cluster.clusterDirectory(), now).stream()
                    .allMatch(row -> isActiveMember(row, now));
        });
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        TimeUnit.SECONDS.sleep(secondsBetweenSteps);
        Step done = new Step(String.join(" ", command), load.pauseMeter().longestMillis(), seconds);
        steps.add(done);
        progress.accept(String.format(
                Locale.ROOT,
                "%-55s downtime %5.0f ms; active on all replicas after %.1f s",
                done.command(),
                done.pauseMillis(),
                done.seconds()));
        return newId;
    }

    private static boolean isActiveMember(StatusResult row, ClusterConfig now) {
        return row.isServing()
                && row.requireStatus().era() == now.era().number()
                && row.requireStatus().state().equals("NORMAL");
    }

    /** Runs a command and returns its output. */
    private String runCommand(String... command) {
        StringWriter out = new StringWriter();
        StringWriter err = new StringWriter();
        List<String> words = new ArrayList<>(List.of(command));
        words.addAll(List.of("--dir", cluster.clusterDirectory().path().toString()));
        int code = commands.run(new PrintWriter(out, true), new PrintWriter(err, true), words.toArray(new String[0]));
        if (code != Exit.OK) {
            throw CliException.failed("pbft " + String.join(" ", command) + " ended with " + code + ": "
                    + err.toString().strip());
        }
        return out.toString();
    }

    private void await(String description, BooleanSupplier condition) {
        LoadTrial.await(description, condition, () -> describeReplicas().toString());
    }

    private List<String> describeReplicas() {
        return StatusResult.queryLocal(cluster.clusterDirectory(), currentConfig()).stream()
                .map(row -> "replica " + row.id() + " "
                        + Optional.ofNullable(row.status())
                                .map(ReconfigurationBenchmark::describeReplica)
                                .orElse(row.problem()))
                .toList();
    }

    private static String describeReplica(ReplicaStatus status) {
        return status.state() + " in era " + status.era() + " at " + status.lastExecuted();
    }

    static ObjectNode toJson(List<Step> steps) {
        ObjectNode document = Json.object();
        ArrayNode rows = document.putArray("changes");
        for (Step step : steps) {
            rows.addObject()
                    .put("command", step.command())
                    .put("pauseMillis", step.pauseMillis())
                    .put("seconds", step.seconds());
        }
        return document;
    }
}
