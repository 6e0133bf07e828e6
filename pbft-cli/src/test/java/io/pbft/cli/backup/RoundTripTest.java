package io.pbft.cli.backup;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.StateView;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.Kv;
import io.pbft.etcd.codec.Call;
import io.pbft.etcd.codec.CallCodec;
import io.pbft.etcd.codec.Command;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.service.Service;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import io.pbft.zookeeper.tree.internal.Keys;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Moves random data of all kinds of services through a backup and restore, and through an export and import. */
@Tag("slow")
@Tag("seeded")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class RoundTripTest {
    private static final String OWN_SERVICE = "own";
    private static final int CLIENTS = 5;

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Random random;
    private PbftClient client;
    private final TreeMap<Bytes, Bytes> keys = new TreeMap<>();

    /** The numbers that clients remember, and that therefore must never be issued twice. */
    private record Counters(long seq, long revision, long zxid) {}

    static LongStream seeds() {
        return LongStream.range(0, Boolean.getBoolean("tests.long") ? 8 : 1);
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void valuesPermissionsAndCountersSurvive(long seed) throws IOException {
        random = new Random(seed);
        Path old = temp.resolve("old");
        Path backup = temp.resolve("backup");
        ClusterFixture.create(old, 1);
        start(old);
        addClients(old);
        writeRandomData(40);
        List<Object> before = readEverything(old);
        List<KvResult.Entry> model = keys.entrySet().stream()
                .map(entry -> new KvResult.Entry(entry.getKey(), entry.getValue()))
                .toList();
        assertThat(scan("")).isEqualTo(model);
        run("backup", "--dir", old, backup);
        String exported = run("export", "--dir", old, "--backup", backup);
        assertThat(exported.lines())
                .containsExactlyInAnyOrderElementsOf(
                        run("export", "--dir", old).lines().toList());
        Counters remembered = writeRandomData(10);
        stop();

        Path restored = temp.resolve("restored");
        int port = ClusterFixture.reserveFourPorts();
        run("restore", "--dir", restored, "--base-port", port, "--config", old.resolve("cluster.json"), backup);
        start(restored);
        assertThat(readEverything(restored)).isEqualTo(before);
        Counters next = writeRandomData(1);
        assertThat(next.seq()).isGreaterThan(remembered.seq());
        assertThat(next.revision()).isGreaterThan(remembered.revision());
        assertThat(next.zxid()).isGreaterThan(remembered.zxid());
        stop();

        Path imported = temp.resolve("imported");
        ClusterFixture.create(imported, 1);
        start(imported);
        String overwritten = JsonLines.formatEntry(model.get(0).key(), randomBytes()) + "\n";
        run("import", "--dir", imported, Files.writeString(temp.resolve("lines"), overwritten + exported));
        assertThat(scan("")).isEqualTo(model);
        stop();
    }

    private void start(Path dir) {
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        replicas.startFour(dir, () -> BuiltInServices.of(cluster).with(OWN_SERVICE, new KvStateMachine()));
        client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0));
    }

    private void stop() {
        client.close();
        replicas.stopAll();
    }

    private void addClients(Path dir) {
        for (int id = 1; id < CLIENTS; id++) {
            List<Object> words = new ArrayList<>(List.of("client", "add", "--dir", dir, "--name", "app-" + id));
            words.add(id % 2 == 0 ? "--read-only" : "--prefix=" + random.nextInt(100) + "/");
            if (id > 2) {
                words.add("--operation=certs/Revoke");
            }
            run(words.toArray());
        }
        run("client", "revoke", "--dir", dir, 1 + random.nextInt(CLIENTS - 1));
    }

    /** Returns text, including characters that need escapes, or binary data. It never starts with the reserved byte. */
    private Bytes randomBytes() {
        byte[] binary = new byte[random.nextInt(40)];
        random.nextBytes(binary);
        String[] texts = {"a", "\"", "\\", "\n", "\0", "\u007f", "é", "鍵", "😀", "\ufeff", "\ufffd", "\u2028"};
        Bytes text = Bytes.utf8(texts[random.nextInt(texts.length)] + texts[random.nextInt(texts.length)]);
        return random.nextBoolean() ? text : text.concat(Bytes.wrap(binary));
    }

    private Counters writeRandomData(int rounds) {
        long frontEnd = random.nextLong(Long.MAX_VALUE);
        call(TreeRequest.SERVICE, new TreeRequest.Beat(frontEnd, 0).encode());
        long session = writeTree(frontEnd, 0, new Write.OpenSession(30_000, randomBytes()))
                .session();
        Counters last = null;
        for (int i = 0; i < rounds; i++) {
            Bytes key = randomBytes();
            keys.put(key, random.nextInt(8) == 0 ? Bytes.EMPTY : randomBytes());
            long seq = client.call(new KvOperation.Put(key, keys.get(key)).encode())
                    .seq();
            call(OWN_SERVICE, new KvOperation.Put(randomBytes(), randomBytes()).encode());
            long revision =
                    etcd(Kv.PutRequest.of(randomBytes(), randomBytes(), 0)).baseRevision() + 1;
            List<Acl> acl =
                    List.of(new Acl(1 + random.nextInt(31), Acl.OPEN.get(0).id()));
            TreeEvent created = writeTree(
                    frontEnd, session, new Write.Create(Write.CREATE, "/n", Optional.of(randomBytes()), acl, 2, -1));
            assertThat(created.error()).isZero();
            last = new Counters(seq, revision, created.zxid());
        }
        return last;
    }

    private List<Object> readEverything(Path dir) {
        List<StateView.Entry> nodes = TreeResult.Page.decode(
                        call(TreeRequest.SERVICE, new TreeRequest.Entries(Bytes.EMPTY).encode()))
                .entries()
                .stream()
                .filter(entry -> Keys.isMirrored(entry.key()) && !entry.key().startsWith(Keys.SESSIONS))
                .toList();
        Bytes zero = Bytes.wrap(new byte[1]);
        Result.Page range =
                etcd(Kv.RangeRequest.of(zero, zero, 0, 0)).opResults().get(1).page();
        List<List<?>> parts = List.of(scan(""), scan(OWN_SERVICE), nodes, range.items(), clients(dir));
        assertThat(parts).allMatch(part -> part.size() >= CLIENTS);
        return List.copyOf(parts);
    }

    private static List<List<Object>> clients(Path dir) {
        try (AdminClient admin = AdminClient.fromDirectory(dir)) {
            return admin.clients().stream()
                    .map(each -> List.<Object>of(each.id(), each.name(), each.rights(), each.revoked()))
                    .toList();
        }
    }

    private List<KvResult.Entry> scan(String service) {
        Bytes page = call(service, new KvOperation.Scan(Bytes.EMPTY, Optional.empty(), 1_000).encode());
        return ((KvResult.Entries) KvResult.decode(page)).entries();
    }

    private Result.TxnResult etcd(Kv.RequestOp request) {
        Call txn = new Call.Txn(new Kv.TxnRequest(List.of(), List.of(request), List.of()), true);
        return (Result.TxnResult)
                ResultCodec.decode(call(EtcdMachine.SERVICE, Command.encodeBatch(List.of(CallCodec.encode(txn)))))
                        .get(0);
    }

    private TreeEvent writeTree(long frontEnd, long session, Write write) {
        TreeRequest request = new TreeRequest.Writes(
                frontEnd, List.of(new TreeRequest.SessionWrite(1, session, session == 0 ? 0 : 1, List.of(), write)));
        return TreeResult.WriteResult.decode(call(TreeRequest.SERVICE, request.encode()))
                .events()
                .get(0);
    }

    private Bytes call(String service, Bytes request) {
        return client.call(service.isEmpty() ? request : Service.prefix(service).concat(request))
                .result();
    }
}
