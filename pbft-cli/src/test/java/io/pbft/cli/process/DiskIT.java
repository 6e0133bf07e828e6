package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests recovery from crashes and disk faults, and how {@code pbft inspect} and {@code pbft status} report them. */
class DiskIT {
    private static final Bytes COUNTER = Bytes.utf8("counter");
    private static final int WRITERS = 8;

    /** Enough values of {@link #VALUE_BYTES} bytes that a state transfer can be observed in progress. */
    private static final int VALUES = 200;

    private static final int VALUES_AT_ONCE = 10;

    private static final int VALUE_BYTES = 100_000;

    @TempDir
    private Path temp;

    private ReplicaProcesses cluster;

    @BeforeEach
    void makeCluster() throws IOException {
        cluster = new ReplicaProcesses(temp.resolve("cluster"));
    }

    @AfterEach
    void stopAll() {
        cluster.close();
    }

    /** Threads that each write in a closed loop until they are stopped. */
    private static final class Writers {
        private static final int ACKNOWLEDGED_MIN = 300;

        private final AtomicBoolean stop = new AtomicBoolean();
        private final CountDownLatch enough = new CountDownLatch(ACKNOWLEDGED_MIN);

        /** The acknowledged writes. */
        final ConcurrentSkipListMap<String, String> acknowledged = new ConcurrentSkipListMap<>();

        private final List<CompletableFuture<Long>> increments = new ArrayList<>();

        Writers(KvClient service) {
            for (int i = 0; i < WRITERS; i++) {
                String name = "writer " + i + "/";
                increments.add(CompletableFuture.supplyAsync(
                        () -> write(service, name), task -> new Thread(task, "writer").start()));
            }
        }

        private long write(KvClient service, String name) {
            long times = 0;
            while (!stop.get()) {
                String key = name + times;
                service.put(Bytes.utf8(key), Bytes.utf8("value of " + key));
                acknowledged.put(key, "value of " + key);
                service.increment(COUNTER, 1);
                times++;
                enough.countDown();
            }
            return times;
        }

        void awaitEnough() throws InterruptedException {
            assertThat(enough.await(PbftProcess.TIMEOUT_SECONDS, TimeUnit.SECONDS))
                    .isTrue();
        }

        void stopAfterThese() {
            stop.set(true);
        }

        /** Waits for the writers and returns their total number of increments. */
        long finish() throws Exception {
            long sum = 0;
            for (CompletableFuture<Long> each : increments) {
                sum += each.get(PbftProcess.TIMEOUT_SECONDS, TimeUnit.SECONDS);
            }
            return sum;
        }
    }

    /**
     * Kills all four replicas under load. They recover from their disks and continue in the next view, because the
     * restarted primary may have lost some of its PRE-PREPAREs.
     */
    @Test
    @Tag("slow")
    void killingAllReplicasNeitherLosesNorRepeatsOperations() throws Exception {
        cluster.start(0, 1, 2, 3);
        try (PbftClient client = cluster.client(0)) {
            KvClient service = new KvClient(client);
            service.put(Bytes.utf8("k"), Bytes.utf8("v"));
            cluster.kill(0);
            service.put(Bytes.utf8("k"), Bytes.utf8("in a later view"));
            cluster.start(0);
            cluster.awaitCaughtUp(0, 1);

            Writers writers = new Writers(service);
            writers.awaitEnough();
            List<String> acknowledged = List.copyOf(writers.acknowledged.keySet());
            writers.stopAfterThese();
            cluster.kill(0, 1, 2, 3);
            for (int id = 0; id < 4; id++) {
                JsonNode found = cluster.inspect(id, 0);
                assertThat(found.get("promisesLost").asBoolean()).isFalse();
                assertThat(found.get("view").asLong()).isEqualTo(1);
            }

            cluster.start(0, 1, 2, 3);
            for (int id = 0; id < 4; id++) {
                String view = id == 1 ? ": view 2, executed" : ": view 1, executed";
                cluster.process(id).awaitErr(line -> line.contains("serves on") && line.contains(view));
            }
            long increments = writers.finish();
            assertThat(service.increment(COUNTER, 0)).as(cluster.said()).isEqualTo(increments);
            assertThat(acknowledged).hasSizeGreaterThanOrEqualTo(Writers.ACKNOWLEDGED_MIN);
            for (String key : acknowledged) {
                assertThat(service.get(Bytes.utf8(key))).as(key).contains(Bytes.utf8("value of " + key));
            }
            cluster.awaitStatus(0, status -> status.get("view").asLong() >= 2);
            assertThat(cluster.status(0).get("view").asLong()).isEqualTo(2);
            assertThat(cluster.status(0).get("viewChanges").asLong()).isOne();
        }
    }

    private static Bytes value(int i) {
        String name = "value " + i + " ";
        return Bytes.utf8(name.repeat(VALUE_BYTES / name.length()));
    }

    private static void fill(KvClient service) throws Exception {
        for (int i = 0; i < VALUES; i += VALUES_AT_ONCE) {
            List<CompletableFuture<?>> puts = new ArrayList<>();
            for (int j = i; j < i + VALUES_AT_ONCE; j++) {
                puts.add(service.putAsync(Bytes.utf8("large " + j), value(j)));
            }
            for (CompletableFuture<?> put : puts) {
                put.get(PbftProcess.TIMEOUT_SECONDS, TimeUnit.SECONDS);
            }
        }
        // Advance past the log window, so that the stopped replica needs a state transfer.
        for (int i = 0; i < 80; i++) {
            service.increment(COUNTER, 1);
        }
    }

    @Test
    @Tag("long")
    void laggingOrCorruptReplicaFetchesTheState() throws Exception {
        // Start only three replicas, so that every commit requires the vote of replica 3.
        cluster.start(0, 1, 3);
        try (PbftClient client = cluster.client(0)) {
            KvClient service = new KvClient(client);
            service.put(Bytes.utf8("k"), Bytes.utf8("v"));
            cluster.kill(3);
            assertThat(cluster.inspect(3, 0).get("promises").has("COMMIT")).isTrue();
            cluster.start(2);
            fill(service);

            cluster.start(3);
            JsonNode transfer = cluster.awaitStatus(3, DiskIT::showsTransfer).get("transfer");
            assertThat(transfer.get("target").asLong()).isPositive();
            assertThat(transfer.get("sources")).hasSize(3);
            assertThat(transfer.get("phase").asText()).isIn("FETCHING", "INSTALLING");
            JsonNode whole = cluster.awaitCaughtUp(3, 0);
            assertThat(whole.get("stableCheckpoint").asLong()).isPositive();
            CommandRun running = CommandRun.of("inspect", "--dir", cluster.dir, "--id", 3);
            assertThat(running.exit()).isEqualTo(2);
            assertThat(running.err()).contains("in use");

            cluster.stop(3);
            Path data = cluster.clusterDirectory(3).resolve("state/data.mdb");
            flipIn(data, value(7).toUtf8().substring(0, 1_000));
            JsonNode found = cluster.inspect(3, 1);
            assertThat(found.get("promisesLost").asBoolean()).isFalse();
            assertThat(found.get("damages").get(0).asText()).contains(data.toString());
            cluster.start(3);
            assertThat(cluster.process(3).err())
                    .contains("is damaged", "Quarantining the state and" + " fetching it from peers");
            cluster.awaitCaughtUp(3, 0);

            // With a second replica down, every quorum includes the recovered replica.
            cluster.kill(2);
            assertThat(service.increment(COUNTER, 1)).isEqualTo(81);
            assertThat(service.get(Bytes.utf8("large 7"))).contains(value(7));
        }
    }

    private static boolean showsTransfer(JsonNode status) {
        JsonNode transfer = status.get("transfer");
        return !transfer.isNull() && transfer.get("bytesReceived").asLong() > 0;
    }

    /** Corrupts every occurrence of {@code text} in the file, because obsolete pages may contain copies. */
    private static void flipIn(Path file, String text) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        byte[] wanted = text.getBytes(StandardCharsets.UTF_8);
        int hits = 0;
        for (int at = 0; at <= bytes.length - wanted.length; at++) {
            if (bytes[at] == wanted[0] && Arrays.equals(bytes, at, at + wanted.length, wanted, 0, wanted.length)) {
                bytes[at + wanted.length / 2] ^= 1;
                hits++;
            }
        }
        assertThat(hits).isPositive();
        Files.write(file, bytes);
    }

    @Test
    @Tag("slow")
    void replicaWithALostDiskRequiresRejoin() throws Exception {
        assertThat(cluster.inspect(3, 0).get("neverStarted").asBoolean()).isTrue();
        cluster.start(0, 1, 2, 3);
        try (PbftClient client = cluster.client(0)) {
            KvClient service = new KvClient(client);
            service.increment(COUNTER, 1);
            cluster.awaitStatus(3, status -> status.get("lastExecuted").asLong() > 0);
            cluster.kill(3);
            Path folder = cluster.clusterDirectory(3);
            delete(folder.resolve("journal"));
            assertThat(cluster.refused(3).err()).contains("is gone", "--rejoin");
            assertThat(cluster.inspect(3, 1).get("promisesLost").asBoolean()).isTrue();

            // Simulate a new disk that contains only the key.
            delete(folder.resolve("state"));
            Files.delete(folder.resolve("journal.mark"));
            assertThat(cluster.refused(3).err()).contains("replica 3 is not marked as new", "--rejoin");

            cluster.startRejoining(3);
            cluster.awaitStatus(3, status -> status.get("state").asText().equals("NORMAL"));
            cluster.awaitCaughtUp(3, 0);
            // With a second replica down, a write succeeds only if the rejoined replica votes.
            cluster.kill(2);
            assertThat(service.increment(COUNTER, 1)).isEqualTo(2);
            cluster.awaitCaughtUp(3, 0);
            assertThat(folder.resolve("rejoining")).doesNotExist();
            cluster.stop(3);
            assertThat(cluster.inspect(3, 0).get("rejoining").asBoolean()).isFalse();
        }
    }

    private static void delete(Path folder) throws IOException {
        try (Stream<Path> files = Files.walk(folder)) {
            for (Path file : files.sorted((a, b) -> b.compareTo(a)).toList()) {
                Files.delete(file);
            }
        }
    }

    @Test
    @Tag("slow")
    void journalCorruptionIsReportedWithARemedy() throws Exception {
        // Start only three replicas, so that each of them must vote.
        cluster.start(0, 1, 2);
        try (PbftClient client = cluster.client(0)) {
            new KvClient(client).increment(COUNTER, 1);
        }
        cluster.stop(1);
        assertEditedConfigurationIsNotMistakenForCorruption();
        Path segment = cluster.clusterDirectory(1).resolve("journal/segment-000000000001");
        byte[] bytes = Files.readAllBytes(segment);
        bytes[4096 + 32 + 29 + 3] ^= 1;
        Files.write(segment, bytes);
        JsonNode found = cluster.inspect(1, 1);
        assertThat(found.get("promisesLost").asBoolean()).as(found.toString()).isTrue();
        assertThat(found.get("damages").get(0).asText()).contains(segment.toString());
        assertThat(cluster.refused(1).err()).contains(segment.toString(), "--rejoin");
        CommandRun text = CommandRun.of("inspect", "--dir", cluster.dir, "--id", 1);
        assertThat(text.out()).contains("DAMAGE", "replica starts only after 'pbft provision --rejoin'");

        CommandRun one = CommandRun.of("doctor", "--dir", cluster.dir);
        assertThat(one.out()).contains("Replicas [1] have lost journal entries", "--id 1 --rejoin");
        cluster.stop(2);
        delete(cluster.clusterDirectory(2).resolve("journal"));
        CommandRun more = CommandRun.of("doctor", "--dir", cluster.dir);
        assertThat(more.out())
                .contains(
                        "More replicas have lost their journals than the cluster" + " tolerates",
                        "Start none of them with --rejoin")
                .doesNotContain("--id 1 --rejoin");
    }

    private void assertEditedConfigurationIsNotMistakenForCorruption() throws IOException {
        Path file = cluster.dir.resolve("cluster.json");
        String original = Files.readString(file);
        String id = ClusterConfig.read(file, new Ed25519()).clusterId().toHex();
        Files.writeString(file, original.replace(id, id.substring(0, 63) + (id.endsWith("0") ? "1" : "0")));
        assertThat(CommandRun.of("doctor", "--dir", cluster.dir).out())
                .contains("[CONFIG_MISMATCH]", "Its journal is intact")
                .doesNotContain("[DATA_CORRUPT]", "[JOURNAL_LOST]");
        Files.writeString(file, original);
    }
}
