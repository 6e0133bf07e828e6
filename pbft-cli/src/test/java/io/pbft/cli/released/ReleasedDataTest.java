package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.Etcd;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.jute.JuteReader;
import io.pbft.zookeeper.jute.JuteWriter;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.Parameter;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Opens data written by releases 0.2.0 and 0.3.0. Each archive contains a cluster that was killed after replica 4 had replaced
 * replica 3. It also contains a backup taken before the last write, and a receipt from each era. Never regenerate an archive.
 * Its private keys protect nothing else.
 */
@Timeout(180)
@ParameterizedClass
@CsvSource({"2, 28100, alpha", "3, 28300, beta"})
class ReleasedDataTest {
    private static final int GET_DATA = 4;
    private static final int GET_CHILDREN = 8;

    @Parameter(0)
    private int formatVersion;

    @Parameter(1)
    private int firstPort;

    /** The word that distinguishes the values of the archives. */
    @Parameter(2)
    private String word;

    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    /** The operator's configuration, which still describes era 0. */
    private Path firstEra;

    private Path secondEra;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/version-" + formatVersion + ".zip", temp);
        firstEra = temp.resolve("c/cluster.json");
        secondEra = temp.resolve("c/replica-4/cluster.era.json");
    }

    @Test
    @Tag("slow")
    void killedClusterKeepsItsDataAndPermissionsUpToTheLatestLevel() throws IOException {
        Path dir = temp.resolve("c");
        // Clients that start in era 0 would adopt the original ports from the signed reconfiguration.
        Files.copy(secondEra, firstEra, StandardCopyOption.REPLACE_EXISTING);
        ReleasedArchive.movePorts(dir, firstPort, FreePorts.reserveOn("127.0.0.1", 5));
        start(dir, 0, 1, 2, 4);
        replicas.awaitEra(1);
        assertRecordedData(dir);

        assertThat(LatestRelease.activate(dir))
                .isEqualTo(
                        formatVersion == 2
                                ? List.of("pbft-features", "pbft-layers", "zookeeper")
                                : List.of("pbft-features", "pbft-layers", "etcd", "guest", "zookeeper"));
        assertRecordedData(dir);

        // With replica 0 stopped, every quorum includes the replica that joined in era 1.
        replicas.stop(0);
        assertThat(run("incr", "--dir", dir, "visits")).isEqualTo("42");
    }

    private void assertRecordedData(Path dir) throws IOException {
        Map<String, String> expected = entriesInBackup();
        expected.put("last-before-kill", word);
        assertThat(entries(run("export", "--dir", dir))).isEqualTo(expected);
        assertZookeeperTree(dir);
        if (formatVersion >= 3) {
            withEtcd(dir, etcd -> {
                assertEtcdEntries(etcd);
                RangeRequest atRevision2 = RangeRequest.of(Bytes.utf8("app"), Bytes.EMPTY, 0, 2);
                assertThat(read(etcd, atRevision2).value().toUtf8()).isEqualTo("first-beta");
            });
        }

        assertThat(run("get", "--dir", dir, "--client", 1, "bill/1")).isEqualTo("paid");
        assertThat(CommandRun.of("get", "--dir", dir, "--client", 1, "greeting").exit())
                .isEqualTo(Exit.USAGE);
        assertThat(run("get", "--dir", dir, "--client", 2, "visits")).isEqualTo("41");
        assertThat(CommandRun.of("incr", "--dir", dir, "--client", 2, "visits").exit())
                .isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(run("config", "--dir", dir)).containsPattern("client-3 .*revoked");
    }

    @Test
    @Tag("slow")
    void backupVerifiesExportsAndRestores() throws IOException {
        Path backup = temp.resolve("cluster.backup");
        run("verify", "--config", secondEra, backup);
        Files.copy(secondEra, firstEra, StandardCopyOption.REPLACE_EXISTING);
        assertThat(entries(run("export", "--dir", temp.resolve("c"), "--backup", backup)))
                .isEqualTo(entriesInBackup());

        Path dir = temp.resolve("restored");
        List<Object> restore =
                new ArrayList<>(List.of("restore", "--accept-risks", "--dir", dir, "--config", secondEra, backup));
        FreePorts.reserveOn("127.0.0.1", 4).forEach(port -> restore.addAll(List.of("--replica", "127.0.0.1:" + port)));
        run(restore.toArray());
        start(dir, 0, 1, 2, 3);
        assertThat(entries(run("export", "--dir", dir))).isEqualTo(entriesInBackup());
        assertZookeeperTree(dir);
        if (formatVersion >= 3) {
            withEtcd(dir, etcd -> {
                assertEtcdEntries(etcd);
                RangeRequest past = RangeRequest.of(Bytes.utf8("app"), Bytes.EMPTY, 0, 1_000_000);
                assertThatThrownBy(() -> read(etcd, past)).hasMessageContaining("has been compacted");
            });
        }
    }

    @Test
    void receiptsVerifyInTheirEraAndCorruptionIsDetected() throws IOException {
        run("verify", "--config", firstEra, temp.resolve("era-0.receipt"));
        Path receipt = temp.resolve("era-1.receipt");
        run("verify", "--config", secondEra, receipt);

        byte[] corrupt = Files.readAllBytes(receipt);
        corrupt[corrupt.length - 1] ^= 1;
        Files.write(receipt, corrupt);
        assertThat(CommandRun.of("verify", "--config", secondEra, receipt).exit())
                .isEqualTo(Exit.NEGATIVE_RESULT);
    }

    private Map<String, String> entriesInBackup() {
        Map<String, String> entries = new TreeMap<>(Map.of(
                "greeting",
                "hello-" + word,
                "visits",
                "41",
                "größe/ключ 鍵",
                "wert é " + word,
                "big",
                "x".repeat(120_000),
                "bill/1",
                "paid",
                "after-replace",
                "yes"));
        for (int i = 0; i < 3_000; i++) {
            entries.put("user/" + String.valueOf(10_000 + i).substring(1), word + "-" + i);
        }
        entries.remove("user/0007");
        return entries;
    }

    /** Returns the entries with text keys. An export of a backup also has the binary keys of the ZooKeeper tree. */
    static Map<String, String> entries(String export) {
        Map<String, String> entries = new TreeMap<>();
        export.lines()
                .map(Json::parse)
                .filter(line -> line.has("key"))
                .forEach(line -> entries.put(
                        line.path("key").asText(), line.path("value").asText()));
        return entries;
    }

    private static void withEtcd(Path dir, Consumer<Etcd> check) {
        ScheduledExecutorService loop = Executors.newSingleThreadScheduledExecutor();
        try (ClusterEtcd etcd =
                ClusterEtcd.start(ClientConfig.fromDirectory(dir, 0), loop, ClusterEtcd.Options.DEFAULT)) {
            check.accept(etcd);
        } finally {
            loop.shutdownNow();
        }
    }

    private static void assertEtcdEntries(Etcd etcd) {
        KeyValue app = read(etcd, RangeRequest.of(Bytes.utf8("app")));
        assertThat(app.value().toUtf8()).isEqualTo("second-beta");
        assertThat(app.modRevision()).isEqualTo(3);
        assertThat(read(etcd, RangeRequest.of(Bytes.utf8("leased"))).lease()).isEqualTo(7);
    }

    private static KeyValue read(Etcd etcd, RangeRequest request) {
        return etcd.range(request).join().kvs().get(0);
    }

    private void assertZookeeperTree(Path dir) throws IOException {
        try (ZookeeperFrontEnd frontEnd = ZookeeperFrontEnd.start(
                        ClientConfig.fromDirectory(dir, 0), new InetSocketAddress("127.0.0.1", 0));
                Socket socket = new Socket("127.0.0.1", frontEnd.address().getPort())) {
            exchange(
                    socket,
                    new JuteWriter().i32(0).i64(0).i32(40_000).i64(0).buffer(Optional.of(Bytes.wrap(new byte[16]))));
            assertThat(readApp(socket, GET_DATA).buffer()).contains(Bytes.utf8("config-" + word));
            JuteReader children = readApp(socket, GET_CHILDREN);
            assertThat(children.i32()).isEqualTo(2);
            assertThat(List.of(
                            children.buffer().orElseThrow().toUtf8(),
                            children.buffer().orElseThrow().toUtf8()))
                    .containsExactlyInAnyOrder("job-0000000000", "job-0000000001");
        }
    }

    private static JuteReader readApp(Socket socket, int opcode) throws IOException {
        JuteReader reply = exchange(
                socket, new JuteWriter().i32(opcode).i32(opcode).string("/app").bool(false));
        reply.i32();
        reply.i64();
        assertThat(reply.i32()).as("error code").isZero();
        return reply;
    }

    private static JuteReader exchange(Socket socket, JuteWriter request) throws IOException {
        Channels.newChannel(socket.getOutputStream()).write(request.frame());
        DataInputStream in = new DataInputStream(socket.getInputStream());
        return new JuteReader(in.readNBytes(in.readInt()));
    }

    private void start(Path dir, int... ids) {
        for (int id : ids) {
            replicas.start(dir, id, BuiltInServices.of(ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519())));
        }
    }
}
