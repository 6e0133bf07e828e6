package io.pbft.cli.demo;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.run.ReplicaProcess;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Performs a rolling restart under load. It sends SIGTERM to each replica in turn, starts it again and waits for {@code
 * /health/ready}. It measures the effect on clients and checks that no operation was lost or executed twice.
 */
final class RollingRestartBenchmark {
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    /**
     * Measurements from the signal until shortly after the replica was ready again.
     *
     * @param slowestMillis the highest latency of an operation
     * @param pauseMillis the longest interval in which no write completed
     */
    record RestartResult(
            int replica, boolean wasPrimary, double slowestMillis, double pauseMillis, double secondsUntilReady) {}

    private final DemoCluster cluster;
    private final int secondsBetweenRestarts;
    private final Consumer<String> progress;

    RollingRestartBenchmark(DemoCluster cluster, int secondsBetweenRestarts, Consumer<String> progress) {
        this.cluster = cluster;
        this.secondsBetweenRestarts = secondsBetweenRestarts;
        this.progress = progress;
    }

    /**
     * @throws io.pbft.support.CliException if a replica did not become ready, or an operation failed, was lost or
     *     was executed twice
     */
    List<RestartResult> run(int clients, int rounds) throws InterruptedException {
        ClusterConfig config = cluster.config();
        config.replicas().forEach(replica -> cluster.start(replica.id()));
        config.replicas().forEach(replica -> awaitReady(replica.id()));
        List<RestartResult> done = new ArrayList<>();
        LoadTrial.run(
                cluster,
                clients,
                1,
                3 * secondsBetweenRestarts,
                load -> {
                    for (int round = 0; round < rounds; round++) {
                        for (ClusterConfig.ReplicaInfo replica : config.replicas()) {
                            done.add(restart(load, replica.id()));
                        }
                    }
                },
                progress);
        return done;
    }

    private RestartResult restart(DemoWorkload load, int id) throws InterruptedException {
        boolean primary = StatusResult.query(cluster.clusterDirectory(), id)
                .requireStatus()
                .role()
                .equals("primary");
        load.latencyMicros().reset();
        load.pauseMeter().reset();
        long startNanos = System.nanoTime();
        ReplicaProcess.stopAll(List.of(cluster.process(id)), TIMEOUT.multipliedBy(10));
        cluster.start(id);
        awaitReady(id);
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        TimeUnit.SECONDS.sleep(secondsBetweenRestarts);
        LoadTrial.requireCorrectResults(load);
        RestartResult done = new RestartResult(
                id,
                primary,
                load.latencyMicros().getMaxValue() / 1e3,
                load.pauseMeter().longestMillis(),
                seconds);
        progress.accept(String.format(
                Locale.ROOT,
                "replica %d, %s: ready after %.1f s; max latency %.0f ms; downtime %.0f ms",
                id,
                primary ? "the primary" : "a backup",
                done.secondsUntilReady(),
                done.slowestMillis(),
                done.pauseMillis()));
        return done;
    }

    private void awaitReady(int id) {
        LoadTrial.await(
                "replica " + id + " to be ready", () -> isReady(id), () -> String.join("; ", cluster.lastLogLines()));
    }

    private boolean isReady(int id) {
        try {
            int port = AdminEndpoint.readAddress(
                            ReplicaFolder.of(cluster.clusterDirectory().path(), id)
                                    .admin())
                    .port();
            return LocalAdminClient.isHealthy(port, "/health/ready", TIMEOUT);
        } catch (IOException e) {
            // The replica has not opened its admin endpoint yet.
            return false;
        }
    }

    static double slowestMillis(List<RestartResult> restarts) {
        return restarts.stream().mapToDouble(RestartResult::slowestMillis).max().orElse(0);
    }

    static ObjectNode toJson(List<RestartResult> restarts) {
        ObjectNode document = Json.object();
        document.put("slowestMillis", slowestMillis(restarts));
        ArrayNode rows = document.putArray("restarts");
        for (RestartResult restart : restarts) {
            rows.addObject()
                    .put("replica", restart.replica())
                    .put("primary", restart.wasPrimary())
                    .put("slowestMillis", restart.slowestMillis())
                    .put("pauseMillis", restart.pauseMillis())
                    .put("seconds", restart.secondsUntilReady());
        }
        return document;
    }
}
