package io.pbft.trials.zookeeper;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.apache.zookeeper.CreateMode.CONTAINER;
import static org.apache.zookeeper.CreateMode.EPHEMERAL;
import static org.apache.zookeeper.CreateMode.PERSISTENT;
import static org.apache.zookeeper.CreateMode.PERSISTENT_SEQUENTIAL;
import static org.apache.zookeeper.CreateMode.PERSISTENT_WITH_TTL;
import static org.apache.zookeeper.ZooDefs.Ids.CREATOR_ALL_ACL;
import static org.apache.zookeeper.ZooDefs.Ids.OPEN_ACL_UNSAFE;
import static org.apache.zookeeper.ZooDefs.Ids.READ_ACL_UNSAFE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.benchmarks.compare.Ports;
import io.pbft.checkpoint.StateView;
import io.pbft.cli.Main;
import io.pbft.client.ClientConfig;
import io.pbft.protocol.service.Service;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.service.Services;
import io.pbft.zookeeper.ZookeeperFrontEnd;
import io.pbft.zookeeper.mirror.TreeMirror;
import io.pbft.zookeeper.snapshot.ImportException;
import io.pbft.zookeeper.snapshot.ImportedTree;
import io.pbft.zookeeper.snapshot.ZookeeperData;
import io.pbft.zookeeper.tree.TreeMachine;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.internal.Node;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Op;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.ACL;
import org.apache.zookeeper.data.Id;
import org.apache.zookeeper.data.Stat;
import org.apache.zookeeper.server.NIOServerCnxnFactory;
import org.apache.zookeeper.server.Request;
import org.apache.zookeeper.server.ServerCnxnFactory;
import org.apache.zookeeper.server.ZooKeeperServer;
import org.apache.zookeeper.server.persistence.FileTxnLog;
import org.apache.zookeeper.txn.CreateSessionTxn;
import org.apache.zookeeper.txn.TxnHeader;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Imports files that a real ZooKeeper server wrote, and compares the result with the tree that this server reported. */
@Timeout(300)
@SuppressWarnings("try") // ZooKeeper.close() throws InterruptedException.
class ZookeeperImportTest {
    private static final String TTL_PROPERTY = "zookeeper.extendedTypesEnabled";
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    private static final long TTL_MILLIS = 86_400_000;

    @TempDir
    private static Path original;

    /** The data, ACL and Stat of each node. */
    private static Map<String, String> expected;

    private static long lastZxid;
    private static String midSnapshot;
    private static Path finalSnapshot;

    @TempDir
    private Path temp;

    private Path files;
    private final List<String> warnings = new ArrayList<>();
    private final List<String> risks = new ArrayList<>();

    /** Leaves snapshot.0, a second snapshot, and three logs, the last two of which follow the second snapshot. */
    @BeforeAll
    static void runZookeeper() throws Exception {
        System.setProperty(TTL_PROPERTY, "true");
        FileTxnLog.setPreallocSize(64 << 10);
        ServerCnxnFactory factory = new NIOServerCnxnFactory();
        factory.configure(ANY_PORT, 10);
        ZooKeeperServer server = new ZooKeeperServer(original.toFile(), original.toFile(), 2_000);
        factory.startup(server);
        try (ZooKeeper client = connect(factory.getLocalPort())) {
            writeEveryKindOfNode(client, factory.getLocalPort(), "/early");
            client.create("/recreated", null, OPEN_ACL_UNSAFE, PERSISTENT);
            client.setData("/recreated", new byte[1], -1);
            midSnapshot = server.takeSnapshot(true).getName();
            server.getZKDatabase().rollLog();
            writeEveryKindOfNode(client, factory.getLocalPort(), "/late");
            server.getZKDatabase().rollLog();
            client.delete("/recreated", -1);
            client.create("/recreated", new byte[2], OPEN_ACL_UNSAFE, PERSISTENT);
            client.create("/locks", null, OPEN_ACL_UNSAFE, PERSISTENT);
            client.create("/locks/held", null, OPEN_ACL_UNSAFE, EPHEMERAL);
            client.setData("/early/queue", "last write".getBytes(UTF_8), -1);
            expected = describe(client, "/");
            lastZxid = server.getZKDatabase().getDataTreeLastProcessedZxid();
            finalSnapshot = Files.move(server.takeSnapshot(true).toPath(), original.resolve("downloaded"));
            // Stopping the server first keeps the client's session open in the log.
            factory.shutdown();
            server.getZKDatabase().close();
        } finally {
            factory.shutdown();
        }
    }

    @AfterAll
    static void resetProperty() {
        System.clearProperty(TTL_PROPERTY);
    }

    private static void writeEveryKindOfNode(ZooKeeper client, int port, String root) throws Exception {
        client.create(root, null, OPEN_ACL_UNSAFE, PERSISTENT);
        client.create(root + "/queue", new byte[0], OPEN_ACL_UNSAFE, PERSISTENT, new Stat());
        for (int i = 0; i < 5; i++) {
            client.setData(root + "/queue", new byte[i], i);
            String item = client.create(root + "/queue/item-", null, OPEN_ACL_UNSAFE, PERSISTENT_SEQUENTIAL);
            if (i >= 2) {
                client.delete(item, -1);
            }
        }
        client.create(
                root + "/gr\u00f6\u00dfe", "0123456789".repeat(50_000).getBytes(UTF_8), OPEN_ACL_UNSAFE, PERSISTENT);
        client.create(root + "/private", null, CREATOR_ALL_ACL, PERSISTENT);
        client.create(root + "/container", null, OPEN_ACL_UNSAFE, CONTAINER);
        client.create(root + "/ttl", null, OPEN_ACL_UNSAFE, PERSISTENT_WITH_TTL, null, TTL_MILLIS);
        client.multi(List.of(
                Op.create(root + "/multi", null, OPEN_ACL_UNSAFE, PERSISTENT),
                Op.check(root + "/multi", 0),
                Op.setData(root + "/multi", new byte[3], 0)));
        client.setACL(root + "/multi", READ_ACL_UNSAFE, 0);
        assertThatThrownBy(() -> client.multi(List.of(
                        Op.create(root + "/rolled-back", null, OPEN_ACL_UNSAFE, PERSISTENT),
                        Op.delete("/missing", -1))))
                .isInstanceOf(KeeperException.NoNodeException.class);
        assertThatThrownBy(() -> client.delete(root, -1)).isInstanceOf(KeeperException.NotEmptyException.class);
        try (ZooKeeper other = connect(port)) {
            other.create(root + "/closed-session", null, OPEN_ACL_UNSAFE, EPHEMERAL);
        }
    }

    private static ZooKeeper connect(int port) throws IOException {
        CompletableFuture<Void> connected = new CompletableFuture<>();
        ZooKeeper client = new ZooKeeper("127.0.0.1:" + port, 40_000, event -> connected.complete(null));
        connected.join();
        client.addAuthInfo("digest", "user:password".getBytes(UTF_8));
        return client;
    }

    /** Describes a subtree, except for /locks, whose ephemeral child the import drops. */
    private static Map<String, String> describe(ZooKeeper client, String path) throws Exception {
        Map<String, String> nodes = new TreeMap<>();
        Stat stat = new Stat();
        byte[] data = client.getData(path, false, stat);
        nodes.put(path, Arrays.hashCode(data) + " " + client.getACL(path, null) + " " + stat);
        for (String child : client.getChildren(path, false)) {
            if (!child.equals("locks")) {
                nodes.putAll(describe(client, (path.equals("/") ? "" : path) + "/" + child));
            }
        }
        return nodes;
    }

    @BeforeEach
    void copyFiles() throws IOException {
        files = Files.createDirectories(temp.resolve("zk/version-2"));
        try (Stream<Path> all = Files.list(original.resolve("version-2"))) {
            for (Path file : all.toList()) {
                Files.copy(file, files.resolve(file.getFileName()));
            }
        }
    }

    private List<Path> logs() throws IOException {
        try (Stream<Path> all = Files.list(files)) {
            return all.filter(file -> file.getFileName().toString().startsWith("log."))
                    .sorted(Comparator.comparingLong(
                            file -> Long.parseLong(file.getFileName().toString().substring(4), 16)))
                    .toList();
        }
    }

    private ImportedTree recover() throws Exception {
        return ZookeeperData.recover(temp.resolve("zk"), Optional.empty(), warnings::add, risks::add);
    }

    private static List<StateView.Entry> entries(ImportedTree tree) {
        int prefix = Service.prefix(TreeRequest.SERVICE).size();
        List<StateView.Entry> entries = new ArrayList<>();
        tree.writeTo((key, value) -> entries.add(new StateView.Entry(key.slice(prefix, key.size()), value)));
        entries.sort(Comparator.comparing(StateView.Entry::key));
        return entries;
    }

    private void assertEqualsFinalSnapshot(ImportedTree tree) throws Exception {
        assertThat(tree.lastZxid()).isEqualTo(lastZxid);
        assertThat(entries(tree)).isEqualTo(entries(ZookeeperData.readSnapshot(finalSnapshot, warnings::add)));
    }

    private static int indexOf(byte[] content, String text) {
        return new String(content, ISO_8859_1).indexOf(text);
    }

    private static void flipByteAt(Path file, String text) throws IOException {
        byte[] content = Files.readAllBytes(file);
        content[indexOf(content, text)] ^= 1;
        Files.write(file, content);
    }

    private int importCommand(Path cluster) throws IOException {
        List<String> arguments = new ArrayList<>(List.of(
                "import-zookeeper",
                "--dir",
                cluster.toString(),
                temp.resolve("zk").toString()));
        Ports.reserveConsecutive(4).forEach(port -> arguments.add("--replica=127.0.0.1:" + port));
        return Main.run(arguments.toArray(String[]::new));
    }

    @Test
    void importedClusterServesTheSameTreeAndContinuesItsCounters() throws Exception {
        Path cluster = temp.resolve("cluster");
        assertThat(importCommand(cluster)).isZero();
        List<ReplicaServer> replicas = new ArrayList<>();
        try {
            for (int id = 0; id < 4; id++) {
                replicas.add(ReplicaServer.fromDirectory(
                        cluster, id, Services.of(new KvStateMachine()).with(TreeRequest.SERVICE, new TreeMachine())));
            }
            try (ZookeeperFrontEnd frontEnd =
                            ZookeeperFrontEnd.start(ClientConfig.fromDirectory(cluster, 0), ANY_PORT);
                    ZooKeeper client = connect(frontEnd.address().getPort())) {
                assertThat(describe(client, "/")).isEqualTo(expected);

                Stat stat = new Stat();
                assertThat(client.getChildren("/locks", false, stat)).isEmpty();
                assertThat(stat.getCversion()).isEqualTo(2);
                for (String queue : List.of("/early/queue", "/late/queue")) {
                    assertThat(client.create(queue + "/item-", null, OPEN_ACL_UNSAFE, PERSISTENT_SEQUENTIAL, stat))
                            .isEqualTo(queue + "/item-0000000005");
                    assertThat(stat.getCzxid()).isGreaterThan(lastZxid);
                }

                CompletableFuture<String> deleted = new CompletableFuture<>();
                client.exists(
                        "/late/container",
                        event -> deleted.complete(event.getType().name()));
                client.delete(client.create("/late/container/child", null, OPEN_ACL_UNSAFE, PERSISTENT), -1);
                assertThat(deleted.get()).isEqualTo("NodeDeleted");
            }
        } finally {
            replicas.forEach(ReplicaServer::close);
        }
    }

    @Test
    void replayedLogsYieldTheSameStateAsALaterSnapshot() throws Exception {
        ImportedTree tree = recover();
        assertThat(tree.snapshot()).hasFileName(midSnapshot);
        assertThat(tree.droppedEphemerals()).isOne();
        assertEqualsFinalSnapshot(tree);
        assertThat(warnings).isEmpty();
        assertThat(risks).isEmpty();

        TreeMirror mirror = new TreeMirror(entries(tree));
        assertThat(mirror.node("/late/ttl").owner()).isEqualTo(0xffL << 56 | TTL_MILLIS);
        assertThat(mirror.node("/early/container").owner()).isEqualTo(Node.CONTAINER_OWNER);
    }

    @Test
    void replayOverASnapshotThatAlreadyContainsTheTransactionsConverges() throws Exception {
        Files.delete(files.resolve(midSnapshot));
        Files.copy(finalSnapshot, files.resolve(midSnapshot));
        assertEqualsFinalSnapshot(recover());

        Files.delete(logs().get(2));
        assertThatThrownBy(this::recover)
                .isInstanceOf(ImportException.class)
                .hasMessageContaining("but the snapshots reach");
    }

    @Test
    void corruptSnapshotFallsBackToThePreviousOne() throws Exception {
        flipByteAt(files.resolve(midSnapshot), "0123456789");
        assertEqualsFinalSnapshot(recover());
        assertThat(warnings).singleElement().asString().contains(midSnapshot, "checksum");
    }

    @Test
    void gzipSnapshotAndSeparateLogDirectoryAreSupported() throws Exception {
        Path compressed = temp.resolve(midSnapshot + ".gz");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(compressed))) {
            Files.copy(files.resolve(midSnapshot), out);
        }
        assertEqualsFinalSnapshot(
                ZookeeperData.recover(compressed, Optional.of(temp.resolve("zk")), warnings::add, risks::add));
        assertThatThrownBy(() -> ZookeeperData.recover(compressed, Optional.empty(), warnings::add, risks::add))
                .hasMessageContainingAll("no transaction logs", "--snapshot-only");
    }

    @Test
    void missingLogIsRejectedAndCreatesNoCluster() throws Exception {
        Files.delete(logs().get(1));
        assertThatThrownBy(this::recover).hasMessageContaining("are missing");
        assertThat(importCommand(temp.resolve("cluster"))).isOne();
        assertThat(temp.resolve("cluster")).doesNotExist();
    }

    @Test
    void corruptLogRecordIsRejected() throws Exception {
        flipByteAt(logs().get(2), "/locks/held");
        assertThatThrownBy(this::recover).hasMessageContainingAll("Record 4 of", "is corrupt");
    }

    @Test
    void tornLastRecordIsIgnoredWithAWarning() throws Exception {
        byte[] log = Files.readAllBytes(logs().get(2));
        Arrays.fill(log, indexOf(log, "last write"), log.length, (byte) 0);
        Files.write(logs().get(2), log);
        assertThat(recover().lastZxid()).isEqualTo(lastZxid - 1);
        assertThat(warnings).singleElement().asString().contains("incomplete transaction");
        assertThat(risks).isEmpty();
    }

    /** Returns the length of a log without its padding. */
    private static int recordsEnd(byte[] log) {
        return new String(log, ISO_8859_1).lastIndexOf('B') + 1;
    }

    @Test
    void truncatedNewestLogIsARisk() throws Exception {
        Path newest = logs().get(2);
        byte[] log = Files.readAllBytes(newest);
        for (int length : List.of(0, 16, indexOf(log, "last write"), recordsEnd(log))) {
            Files.write(newest, Arrays.copyOf(log, length));
            risks.clear();
            recover();
            assertThat(risks).singleElement().asString().contains(newest.toString(), "truncated");
        }
        assertThat(importCommand(temp.resolve("cluster"))).isOne();
        assertThat(temp.resolve("cluster")).doesNotExist();
    }

    @Test
    void olderLogWithoutPaddingIsARiskOnlyBeforeANewEpoch() throws Exception {
        Path older = logs().get(1);
        byte[] log = Files.readAllBytes(older);
        Files.write(older, Arrays.copyOf(log, recordsEnd(log)));
        assertEqualsFinalSnapshot(recover());
        assertThat(risks).isEmpty();

        Files.delete(logs().get(2));
        try (FileTxnLog next = new FileTxnLog(files.toFile())) {
            TxnHeader header = new TxnHeader(1, 1, 1L << 32 | 1, 0, ZooDefs.OpCode.createSession);
            next.append(new Request(1, 1, header.getType(), header, new CreateSessionTxn(1), header.getZxid()));
            next.commit();
        }
        recover();
        assertThat(risks).singleElement().asString().contains(older.toString());
    }

    @Test
    void unusableSnapshotsAreRejectedWithTheCause() throws Exception {
        byte[] whole = Files.readAllBytes(finalSnapshot);
        Map<String, byte[]> cases = Map.of(
                "truncated", Arrays.copyOf(whole, whole.length / 2),
                "not a ZooKeeper snapshot", Files.readAllBytes(logs().get(0)),
                "Snappy", new byte[] {(byte) 0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0});
        for (Map.Entry<String, byte[]> each : cases.entrySet()) {
            Path file = Files.write(temp.resolve("file"), each.getValue());
            assertThatThrownBy(() -> ZookeeperData.readSnapshot(file, warnings::add))
                    .isInstanceOf(ImportException.class)
                    .hasMessageContaining(each.getKey());
        }
    }

    /** Returns a snapshot from a server that belonged to an ensemble and has one node. */
    private Path snapshotWith(String path, List<ACL> acl) throws Exception {
        Path directory = Files.createDirectory(temp.resolve("other"));
        ZooKeeperServer server = new ZooKeeperServer(directory.toFile(), directory.toFile(), 2_000);
        server.startdata();
        server.getZKDatabase().getDataTree().createNode(path, null, acl, 0, 1, 0x7_0000_0009L, 0);
        server.getZKDatabase().getDataTree().setData(ZooDefs.CONFIG_NODE, "server.1=old".getBytes(UTF_8), 1, 1, 0);
        Path snapshot = server.takeSnapshot(true).toPath();
        server.getZKDatabase().close();
        return snapshot;
    }

    @Test
    void overlongPathIsRejected() throws Exception {
        Path snapshot = snapshotWith("/" + "p".repeat(4_000), OPEN_ACL_UNSAFE);
        assertThatThrownBy(() -> ZookeeperData.readSnapshot(snapshot, warnings::add))
                .hasMessageContaining("longer than 4000 bytes");
    }

    @Test
    void unsupportedAclIsKeptAndOldEnsembleConfigIsCleared() throws Exception {
        Path snapshot = snapshotWith(
                "/kerberos", Collections.singletonList(new ACL(ZooDefs.Perms.ALL, new Id("sasl", "kafka"))));
        ImportedTree tree = ZookeeperData.readSnapshot(snapshot, warnings::add);
        TreeMirror mirror = new TreeMirror(entries(tree));
        assertThat(tree.lastZxid()).isEqualTo(0x7_0000_0009L);
        assertThat(mirror.node("/kerberos").acl())
                .singleElement()
                .extracting(entry -> entry.id().id())
                .isEqualTo("kafka");
        assertThat(mirror.node(ZooDefs.CONFIG_NODE).dataBytes()).isZero();
        assertThat(warnings).singleElement().asString().contains("/kerberos", "sasl");
    }
}
