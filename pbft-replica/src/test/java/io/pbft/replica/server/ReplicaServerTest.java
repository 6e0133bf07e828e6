package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.replica.driver.Stage;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.disk.MemoryStorage;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import io.pbft.transport.TransportException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(240)
class ReplicaServerTest {
    private static final Bytes KEY = Bytes.utf8("k");

    @TempDir
    private Path directory;

    /** Enough operations for a rejoin to complete, even on a slow machine. */
    private static final int OPERATIONS_MAX = 20_000;

    private static KvResult run(TestCluster cluster, KvOperation operation) throws InterruptedException {
        return KvResult.decode(cluster.run(operation.encode()));
    }

    private static HttpResponse<String> get(int port, String path) throws IOException, InterruptedException {
        return HttpClient.newHttpClient()
                .send(
                        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + path))
                                .build(),
                        HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void clusterExecutesOperationsAndReportsItsStatus() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            for (long i = 1; i <= 20; i++) {
                assertThat(run(cluster, new KvOperation.Increment(KEY, 1))).isEqualTo(new KvResult.Incremented(i));
            }
            AdminEndpoint.Address address =
                    AdminEndpoint.readAddress(ReplicaFolder.of(directory, 0).admin());
            assertThat(address.pid()).isEqualTo(ProcessHandle.current().pid());
            assertThat(address.port()).isEqualTo(cluster.servers.get(0).adminPort());
            HttpResponse<String> response = get(address.port(), "/status");
            ReplicaStatus status = new ObjectMapper().readValue(response.body(), ReplicaStatus.class);
            assertThat(status.id()).isZero();
            assertThat(status.role()).isEqualTo("primary");
            assertThat(status.state()).isEqualTo("NORMAL");
            assertThat(status.halted()).isNull();
            assertThat(get(address.port(), "/metrics").body())
                    .contains(
                            "pbft_last_executed",
                            "pbft_view ",
                            "pbft_network_incidents_total{reason=\"REFUSED_KEY\"} 0.0");
        }
        assertThat(ReplicaFolder.of(directory, 0).admin()).doesNotExist();
    }

    private static void awaitConnectedPeers(ReplicaServer server, int count) throws InterruptedException {
        while (server.status().connectedReplicas().size() != count) {
            if (Thread.interrupted()) {
                throw new InterruptedException("Expected " + count + " connected peers: " + server.status());
            }
            Thread.onSpinWait();
        }
    }

    private static void awaitReady(TestCluster cluster, int id) throws Exception {
        int port = cluster.servers.get(id).adminPort();
        HttpResponse<String> response = get(port, "/health/ready");
        for (int i = 0; i < OPERATIONS_MAX && response.statusCode() != 200; i++) {
            run(cluster, new KvOperation.Increment(KEY, 1));
            response = get(port, "/health/ready");
        }
        assertThat(response.body()).isEqualTo("ready\n");
    }

    @Test
    @Tag("slow")
    void replicaIsReadyOnlyIfConnectedToAQuorum() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            run(cluster, new KvOperation.Put(KEY, Bytes.utf8("1")));
            // Readiness needs only two of the three peers.
            awaitConnectedPeers(cluster.servers.get(0), TestCluster.REPLICAS - 1);
            awaitReady(cluster, 0);
            int port = cluster.servers.get(0).adminPort();
            assertThat(get(port, "/metrics").body())
                    .contains("pbft_ready 1.0", "pbft_state{state=\"NORMAL\"} 1.0", "pbft_peers_connected 3.0")
                    .contains(
                            "pbft_clock_ahead_seconds{peer=\"1\"}",
                            "pbft_agreement_seconds_bucket",
                            "pbft_build_info{");
            ClusterHealth picture =
                    new ObjectMapper().readValue(get(port, "/cluster").body(), ClusterHealth.class);
            assertThat(picture.replicas()).hasSize(TestCluster.REPLICAS);
            cluster.stop(2);
            cluster.stop(3);
            // Replica 0 notices the closed connections asynchronously.
            awaitConnectedPeers(cluster.servers.get(0), 1);
            assertThat(cluster.servers.get(0).status().state()).isEqualTo("NO_QUORUM");
            HttpResponse<String> ready = get(port, "/health/ready");
            assertThat(ready.statusCode()).isEqualTo(503);
            assertThat(ready.body())
                    .startsWith("not ready: it is connected to 1 of the 2 other replicas that it needs");
            assertThat(get(port, "/health/live").statusCode()).isEqualTo(200);
        }
    }

    /** With two CPUs, the replica runs on a single thread. */
    @ParameterizedTest
    @ValueSource(ints = {2, 16})
    @Tag("slow")
    void metricsReportPerStageLatency(int cpus) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true, Duration.ZERO, cpus)) {
            double queued = 0;
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                // A replica that is not connected yet learns decisions without voting and records no stages.
                while (stages(cluster, id, "count").get(Stage.REPLY) < 1) {
                    run(cluster, new KvOperation.Put(KEY, Bytes.utf8("1")));
                }
                Map<Stage, Double> operations = stages(cluster, id, "count");
                queued += operations.remove(Stage.QUEUE);
                assertThat(operations.values()).hasSize(5).allMatch(count -> count >= 1);
                assertThat(stages(cluster, id, "sum"))
                        .hasEntrySatisfying(
                                Stage.PREPARE, seconds -> assertThat(seconds).isPositive())
                        .hasEntrySatisfying(
                                Stage.EXECUTE, seconds -> assertThat(seconds).isPositive());
            }
            assertThat(queued).isPositive();
        }
    }

    private static Map<Stage, Double> stages(TestCluster cluster, int id, String what) throws Exception {
        String metrics = get(cluster.servers.get(id).adminPort(), "/metrics").body();
        Map<Stage, Double> values = new EnumMap<>(Stage.class);
        for (Stage stage : Stage.values()) {
            String series =
                    "pbft_stage_seconds_" + what + "{stage=\"" + stage.name().toLowerCase(Locale.ROOT) + "\"} ";
            assertThat(metrics).contains(series);
            String value = metrics.substring(metrics.indexOf(series) + series.length());
            values.put(stage, Double.valueOf(value.substring(0, value.indexOf('\n'))));
        }
        return values;
    }

    /** With two CPUs, the replica runs on a single thread. */
    @ParameterizedTest
    @ValueSource(ints = {2, 16})
    void restartedServersRecoverFromTheirJournals(int cpus) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true, Duration.ZERO, cpus)) {
            run(cluster, new KvOperation.Put(KEY, Bytes.utf8("before")));
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                cluster.stop(id);
            }
            // Operations after the last checkpoint are replayed from the journal.
            for (int id = 0; id < TestCluster.REPLICAS; id++) {
                cluster.start(id);
            }
            assertThat(run(cluster, new KvOperation.Get(KEY)))
                    .isEqualTo(new KvResult.Value(Optional.of(Bytes.utf8("before"))));
        }
    }

    @Test
    @Tag("slow")
    void diskFailureHaltsOneServerAndTheClusterContinues() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            run(cluster, new KvOperation.Put(KEY, Bytes.utf8("1")));
            cluster.disks.get(3).broken = true;
            run(cluster, new KvOperation.Put(KEY, Bytes.utf8("2")));
            Throwable cause = cluster.halts.get(3).get(60, TimeUnit.SECONDS);
            assertThat(cause).isInstanceOf(StorageFailure.class);
            ReplicaStatus status = cluster.servers.get(3).status();
            assertThat(status.state()).isEqualTo("HALTED");
            assertThat(status.halted()).isEqualTo(cause.getMessage());
            assertThat(run(cluster, new KvOperation.Get(KEY)))
                    .isEqualTo(new KvResult.Value(Optional.of(Bytes.utf8("2"))));
            assertThat(cluster.halts.get(0)).isNotDone();
        }
    }

    /** A member whose directory is marked as joining was restored from a copy that predates its votes. */
    @Test
    @Tag("slow")
    void staleCopyOfALearnerDirectoryForcesARejoin() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            run(cluster, new KvOperation.Increment(KEY, 1));
            ReplicaFolder folder = ReplicaFolder.of(directory, 3);
            cluster.stop(3);
            cluster.disks.set(3, new MemoryStorage());
            folder.markNew();
            folder.markJoining("127.0.0.1:7000");
            cluster.start(3);
            assertThat(cluster.servers.get(3).status().state()).isEqualTo("REJOINING");
            assertThat(folder.joinsAt()).isEmpty();
            cluster.stop(3);
            cluster.disks.set(3, new MemoryStorage());
            new RejoinMarker(folder).remove();
            folder.markNew();
            folder.markJoining("127.0.0.1:7000");
            DirectoryMarkers.markLearnerReady(folder);
            cluster.start(3);
            assertThat(cluster.servers.get(3).status().state())
                    .as("a learner that was ready joins normally")
                    .isNotEqualTo("REJOINING");
        }
    }

    @Test
    @Tag("slow")
    void rejoinContinuesAcrossRestarts() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            run(cluster, new KvOperation.Increment(KEY, 1));
            cluster.stop(3);
            cluster.disks.set(3, new MemoryStorage());
            cluster.start(3, true);
            assertThat(cluster.servers.get(3).status().state()).isEqualTo("REJOINING");
            cluster.stop(3);
            // A service manager restarts it without the rejoin option. It must not treat its new journal as complete.
            cluster.start(3);
            assertThat(cluster.servers.get(3).status().state()).isEqualTo("REJOINING");
            Path mark = ReplicaFolder.of(directory, 3).rejoining();
            for (int i = 0; i < OPERATIONS_MAX && Files.exists(mark); i++) {
                run(cluster, new KvOperation.Increment(KEY, 1));
            }
            assertThat(mark).doesNotExist();
            cluster.stop(3);
            cluster.start(3);
            awaitReady(cluster, 3);
            assertThat(cluster.servers.get(3).status().state()).isEqualTo("NORMAL");
        }
    }

    /** With two CPUs, the replica runs on a single thread. */
    @ParameterizedTest
    @ValueSource(ints = {2, 16})
    @Tag("slow")
    void primaryHandsOverOnGracefulShutdown(int cpus) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, false, Duration.ZERO, cpus)) {
            awaitConnectedPeers(cluster.servers.get(0), TestCluster.REPLICAS - 1);
            cluster.stop(0);
            cluster.start(0);
            // No requests were pending, so only the handover can have changed the view.
            assertThat(cluster.servers.get(0).status().view()).isEqualTo(1);
            run(cluster, new KvOperation.Put(KEY, Bytes.utf8("1")));
        }
    }

    @Test
    @Tag("slow")
    void stoppedPrimaryIsReplaced() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            run(cluster, new KvOperation.Put(KEY, Bytes.utf8("1")));
            cluster.stop(0);
            assertThat(run(cluster, new KvOperation.Get(KEY)))
                    .isEqualTo(new KvResult.Value(Optional.of(Bytes.utf8("1"))));
        }
    }

    @Test
    @Tag("slow")
    void replicaThatMissedMoreThanAWindowFetchesTheState() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            cluster.stop(3);
            for (int i = 1; i <= 50; i++) {
                run(cluster, new KvOperation.Increment(KEY, 1));
            }
            cluster.start(3);
            ReplicaStatus back = cluster.servers.get(3).status();
            for (int i = 0; i < 500 && back.lastExecuted() < 50; i++) {
                run(cluster, new KvOperation.Increment(KEY, 1));
                back = cluster.servers.get(3).status();
            }
            assertThat(back.lastExecuted()).isGreaterThanOrEqualTo(50);
            assertThat(back.events().get("STATE_TRANSFER_FINISHED")).isPositive();
            cluster.stop(1);
            assertThat(run(cluster, new KvOperation.Increment(Bytes.utf8("other"), 1)))
                    .isEqualTo(new KvResult.Incremented(1));
        }
    }

    @Test
    @Tag("slow")
    void acknowledgedOperationsSurviveFullRestartsOnDisk() throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            for (int round = 0; round < 2; round++) {
                for (int i = 1; i <= 20; i++) {
                    assertThat(run(cluster, new KvOperation.Increment(KEY, 1)))
                            .isEqualTo(new KvResult.Incremented(20L * round + i));
                }
                for (int id = 0; id < TestCluster.REPLICAS; id++) {
                    cluster.stop(id);
                }
                for (int id = 0; id < TestCluster.REPLICAS; id++) {
                    cluster.start(id);
                }
            }
            assertThat(run(cluster, new KvOperation.Get(KEY)))
                    .isEqualTo(new KvResult.Value(Optional.of(Bytes.utf8("40"))));
            assertThat(cluster.halts.values()).noneMatch(java.util.concurrent.CompletableFuture::isDone);
        }
    }

    private void refused(ClusterConfig config, int id, Class<? extends Throwable> kind, String text) {
        assertThatThrownBy(() -> ReplicaServer.start(
                        config,
                        id,
                        ReplicaFolder.of(directory, id),
                        new KvStateMachine(),
                        ServerOptions.DEFAULT,
                        new MemoryStorage()))
                .isInstanceOf(kind)
                .hasMessageContaining(text);
    }

    @Test
    @Tag("slow")
    void configurationErrorsFailTheStart() throws Exception {
        ClusterConfig config = TestCluster.config(directory);
        refused(config, 4, ConfigException.class, "there is no replica 4; expected 0 to 3");

        Path key = ReplicaFolder.of(directory, 1).key();
        Files.delete(key);
        refused(config, 1, KeyFiles.KeyFileException.class, "does not exist");
        Files.move(ReplicaFolder.of(directory, 2).key(), key);
        refused(config, 1, ConfigException.class, "not the private key of replica 1");

        Files.delete(key);
        DirectoryMarkers.setStarted(ReplicaFolder.of(directory, 1));
        Files.delete(key.getParent());
        refused(config, 1, ConfigException.class, "no such directory");
        Files.writeString(key.getParent(), "");
        refused(config, 1, ConfigException.class, "found a file");

        try (ServerSocket taken =
                new ServerSocket(config.replicas().get(0).port(), 1, InetAddress.getByName("127.0.0.1"))) {
            refused(config, 0, TransportException.class, ":" + taken.getLocalPort());
        }
        assertThat(ReplicaFolder.of(directory, 0).admin()).doesNotExist();
    }

    @Test
    void adminEndpointRejectsUnknownPathsMethodsAndHosts() throws Exception {
        try (TestCluster cluster = new TestCluster(directory)) {
            int port = cluster.servers.get(1).adminPort();
            assertThat(get(port, "/status/x").statusCode()).isEqualTo(404);
            assertThat(get(port, "/").statusCode()).isEqualTo(404);
            assertThat(get(port, "/ui").headers().firstValue("Content-Type")).hasValue("text/html; charset=utf-8");
            assertThat(raw(port, "POST /status HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n"))
                    .startsWith("HTTP/1.1 405");
            assertThat(raw(port, "GET /status HTTP/1.1\r\nHost: evil.example\r\n\r\n"))
                    .startsWith("HTTP/1.1 403");
        }
    }

    private static String raw(int port, String request) throws IOException {
        try (Socket socket = new Socket("127.0.0.1", port)) {
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            byte[] start = socket.getInputStream().readNBytes("HTTP/1.1 000".length());
            return new String(start, StandardCharsets.US_ASCII);
        }
    }
}
