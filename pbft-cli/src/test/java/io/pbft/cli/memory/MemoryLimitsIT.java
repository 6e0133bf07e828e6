package io.pbft.cli.memory;

import static io.pbft.cli.memory.Peer.concat;
import static io.pbft.cli.memory.Peer.field;
import static io.pbft.cli.memory.Peer.http;
import static io.pbft.cli.memory.Peer.jute;
import static io.pbft.cli.memory.Peer.repeat;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.RejectedException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.zookeeper.jute.JuteWriter;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Tries every input of every server at its limit and at ten times its limit, on real processes with small heaps. At its
 * limit, an input must be served. Beyond it, the server must refuse it or close its connection, and must keep serving a
 * different client. To cover a new input, add a row.
 */
@Tag("long")
@Timeout(2 * PbftProcess.TIMEOUT_SECONDS)
class MemoryLimitsIT {
    private static final byte[] NONE = new byte[0];
    private static final byte[] KEY = field(1, utf8("big"));
    private static final byte[] LIVE = http("GET /health/live", "", NONE);
    private static final byte[] PING = jute(new JuteWriter().i32(-2).i32(11));
    private static final Bytes GET = new KvOperation.Get(Bytes.utf8("big")).encode();
    private static final List<Acl> OPEN = List.of(new Acl(31, new Id(Id.WORLD, "anyone")));

    enum Server {
        GATEWAY(peer -> peer.call(LIVE)),
        ETCD(peer -> peer.call(http("GET /livez", "", NONE))),
        ZOOKEEPER(peer -> peer.zookeeper(PING).replace("code 0", "200")),
        OBSERVER(peer -> peer.call(LIVE)),
        REPLICA_ADMIN(peer -> peer.call(LIVE)),
        REPLICA(null);

        /** A light request that succeeds with 200, or null if a client of the cluster probes this server. */
        @SuppressWarnings("ImmutableEnumChecker") // The steps have no state.
        private final Crowd.Step probe;

        Server(Crowd.Step probe) {
            this.probe = probe;
        }
    }

    interface Load {
        void offer(Crowd crowd, int amount) throws Exception;
    }

    /**
     * One input of a server.
     *
     * @param limit the amount that fits the server's limit with the heap of this test
     * @param served a pattern for the outcomes at the limit
     * @param refused a pattern for the further outcomes that are allowed at ten times the limit
     */
    record Row(Server server, String input, int limit, String served, String refused, Load load) {
        @Override
        public String toString() {
            return server + ": " + input;
        }
    }

    private static final Map<Server, Integer> PORTS = new EnumMap<>(Server.class);
    private static final List<PbftProcess> PROCESSES = new ArrayList<>();
    private static PbftClient client;
    private static PbftClient lightClient;

    static Stream<Row> rows() {
        return Stream.of(gatewayRows(), etcdJsonRows(), etcdGrpcRows(), zookeeperRows(), observerRows(), replicaRows())
                .flatMap(List::stream)
                .filter(row -> row.toString().matches(System.getProperty("memory.rows", ".*")));
    }

    private static List<Row> gatewayRows() {
        Server server = Server.GATEWAY;
        byte[] query = http("POST /v1/queries", "", GET.toByteArray());
        byte[] stream = http("GET /v1/events?prefix=big", "", NONE);
        byte[] upload = Arrays.copyOf(operation(250_000), 250_000);
        return List.of(
                new Row(server, "connections", 1_000, "200", "closed", connections(LIVE)),
                new Row(server, "header bytes", 32_000, "200", "400|closed", headerBytes(100, "GET /health/live")),
                new Row(server, "operation bytes", 250_000, "200", "413", (crowd, n) -> all(crowd, 5, operation(n))),
                new Row(server, "waiting operations", 20, "200", "429|503|504", calls(operation(250_000))),
                new Row(server, "incomplete uploads", 50, "sent", "closed", (crowd, n) -> sendAll(crowd, n, upload)),
                new Row(server, "unread results", 20, "200", "503|504|closed", unread(query)),
                new Row(
                        server,
                        "pipelined queries",
                        20,
                        "200",
                        "closed",
                        (crowd, n) -> crowd.each(10, peer -> peer.status(repeat(query, n)))),
                new Row(server, "stalled streams", 30, "200", "503|closed", (crowd, n) -> {
                    unread(stream).offer(crowd, n);
                    for (int i = 0; i < 2; i++) {
                        client.call(put("big", 250_000));
                    }
                }));
    }

    private static List<Row> etcdJsonRows() {
        Server server = Server.ETCD;
        byte[] range = etcd("kv/range", "{\"key\":\"Ymln\"}");
        byte[] watch = etcd("watch", "{\"create_request\":{\"key\":\"Ymln\"}}");
        byte[] upload = Arrays.copyOf(etcdPut(1_000_000), 1_300_000);
        return List.of(
                new Row(server, "connections", 900, "200", "closed", connections(http("GET /livez", "", NONE))),
                new Row(server, "header bytes", 7_900, "200", "400|closed", headerBytes(100, "GET /livez")),
                new Row(server, "value bytes", 1_500_000, "200", "429", (crowd, n) -> all(crowd, 1, etcdPut(n))),
                new Row(server, "concurrent puts", 2, "200", "429|closed", calls(etcdPut(1_000_000))),
                new Row(server, "sixty puts", 6, "200|429", "closed", calls(etcdPut(1_000_000))),
                new Row(server, "incomplete uploads", 10, "sent", "closed", (crowd, n) -> sendAll(crowd, n, upload)),
                new Row(server, "operations", 128, "200", "400", (crowd, n) -> all(crowd, 10, etcdTxn(n))),
                new Row(server, "unread ranges", 10, "200", "429|closed", unread(range)),
                new Row(server, "stalled watches", 10, "200", "closed", (crowd, n) -> {
                    unread(watch).offer(crowd, n);
                    for (int i = 0; i < 5; i++) {
                        all(crowd, 1, etcdPut(1_000_000));
                    }
                }));
    }

    private static List<Row> etcdGrpcRows() {
        Server server = Server.ETCD;
        String watch = "etcdserverpb.Watch/Watch";
        byte[] put = concat(KEY, field(2, new byte[1_000_000]));
        byte[] longWatch = field(1, field(1, new byte[100_000]));
        return List.of(
                new Row(
                        server,
                        "gRPC puts",
                        6,
                        "read",
                        "closed",
                        (crowd, n) -> crowd.each(n, peer -> peer.grpc("etcdserverpb.KV/Put", 1, put))),
                new Row(server, "gRPC empty operations", 100_000, "read", "closed", (crowd, n) -> {
                    byte[] txn = repeat(field(1, NONE), n);
                    crowd.each(3, peer -> peer.grpc("etcdserverpb.KV/Txn", 1, txn));
                }),
                new Row(server, "gRPC unread ranges", 10, "read", "closed", grpc("etcdserverpb.KV/Range", KEY)),
                new Row(server, "gRPC streams", 5_000, "read", "closed", grpc(watch, field(1, field(1, utf8("idle"))))),
                new Row(server, "gRPC watchers with long keys", 40, "read", "closed", grpc(watch, longWatch)),
                new Row(server, "gRPC stalled watches", 12, "read|200", "closed", (crowd, n) -> {
                    grpc(watch, field(1, KEY)).offer(crowd, n);
                    all(crowd, 1, etcdPut(1_000_000));
                    all(crowd, 1, etcdPut(1_000_000));
                }),
                new Row(
                        server,
                        "gRPC renewals",
                        4_000,
                        "read",
                        "closed",
                        grpc("etcdserverpb.Lease/LeaseKeepAlive", NONE)));
    }

    private static List<Row> zookeeperRows() {
        Server server = Server.ZOOKEEPER;
        String ok = "code 0";
        byte[] read = jute(request(4).string("/big").bool(false));
        byte[] upload = Arrays.copyOf(setData(1_000_000), 1_000_000);
        return List.of(
                new Row(server, "connections", 1_000, "sent", "closed", (crowd, n) -> sendAll(crowd, n, new byte[3])),
                new Row(server, "request bytes", 1_000_000, ok, "closed", (crowd, n) -> sessions(crowd, 1, setData(n))),
                new Row(
                        server,
                        "concurrent writes",
                        5,
                        ok,
                        "closed",
                        (crowd, n) -> sessions(crowd, n, setData(1_000_000))),
                new Row(server, "incomplete requests", 8, "sent", "closed", (crowd, n) -> sendAll(crowd, n, upload)),
                new Row(server, "reads in a multi", 4, ok, "code -5", (crowd, n) -> sessions(crowd, 1, multiRead(n))),
                new Row(
                        server,
                        "unread replies",
                        1,
                        ok,
                        "closed",
                        (crowd, n) -> sessions(crowd, n, concat(PING, repeat(read, 20)))),
                new Row(
                        server,
                        "ACL entries",
                        40_000,
                        "code -\\d+",
                        "closed",
                        (crowd, n) -> sessions(crowd, 1, create("/big", 0, Collections.nCopies(n, OPEN.get(0))))),
                new Row(server, "watches", 2, ok, "closed", (crowd, n) -> sessions(crowd, n, setWatches(25_000))),
                new Row(
                        server,
                        "identities",
                        8,
                        ok,
                        "closed",
                        (crowd, n) -> crowd.each(1, peer -> authenticate(peer, n))));
    }

    private static List<Row> observerRows() {
        Server server = Server.OBSERVER;
        byte[] receipt = http("POST /receipt", "", new byte[1_000_000]);
        byte[] upload = Arrays.copyOf(receipt, 130_000);
        return List.of(
                new Row(server, "requests", 90, "200", "closed", calls(LIVE)),
                new Row(server, "header bytes", 32_000, "200", "closed", headerBytes(90, "GET /health/live")),
                new Row(
                        server,
                        "receipt bytes",
                        1_000_000,
                        "400",
                        "413|closed",
                        (crowd, n) -> all(crowd, 2, http("POST /receipt", "", new byte[n]))),
                new Row(server, "large receipts", 3, "400", "503|closed", calls(receipt)),
                new Row(server, "incomplete uploads", 90, "sent", "closed", (crowd, n) -> sendAll(crowd, n, upload)));
    }

    private static List<Row> replicaRows() {
        Server server = Server.REPLICA;
        Server admin = Server.REPLICA_ADMIN;
        // The start of a TLS record of 16 KiB.
        byte[] handshake = Arrays.copyOf(new byte[] {22, 3, 1, 0x40, 0, 1, 0, 0x3f, (byte) 0xfc}, 16_000);
        return List.of(
                new Row(server, "handshakes", 60, "sent", "closed", (crowd, n) -> sendAll(crowd, n, handshake)),
                new Row(
                        server,
                        "small operations",
                        4_096,
                        "done",
                        "done",
                        pipelined(() -> client.submit(put("small", 10)))),
                new Row(
                        server,
                        "large operations",
                        20,
                        "done",
                        "done",
                        pipelined(() -> client.submit(put("big", 250_000)))),
                // A slow read is ordered, and 200 of these results exceed the client's quota.
                new Row(
                        server,
                        "large results",
                        20,
                        "done",
                        "RESULTS_FULL",
                        pipelined(() -> client.read(GET, ReadMode.FAST))),
                new Row(admin, "requests", 16, "200", "closed", calls(LIVE)),
                new Row(admin, "header bytes", 32_000, "200", "closed", headerBytes(16, "GET /health/live")));
    }

    @ParameterizedTest
    @MethodSource("rows")
    void serverSurvivesTenTimesTheLimitOfAnInput(Row row) throws Exception {
        assertThat(offer(row, row.limit()).keySet()).allMatch(outcome -> outcome.matches(row.served()));
        assertThat(offer(row, 10 * row.limit()).keySet())
                .allMatch(outcome -> outcome.matches(row.served() + "|" + row.refused()));
    }

    /** Offers a load while a different client keeps sending light requests, and returns the outcomes of the load. */
    private static Map<String, Integer> offer(Row row, int amount) throws Exception {
        Server server = row.server();
        // The JDK's HTTP server aborts the oldest request of any client, so only the other servers can promise this.
        boolean isolates =
                List.of(Server.GATEWAY, Server.ETCD, Server.ZOOKEEPER).contains(server);
        try (Crowd crowd = new Crowd(PORTS.get(server));
                Peer other = new Peer(PORTS.get(server))) {
            FutureTask<Void> load = new FutureTask<>(() -> {
                row.load().offer(crowd, amount);
                return null;
            });
            Runnable probe = () -> assertThat(isolates ? Crowd.outcomeOf(other, server.probe) : "200")
                    .as(() -> "the light request of a different client, with the errors " + errors())
                    .isEqualTo("200");
            probe.run();
            Thread.ofPlatform().daemon().start(load);
            Eventually.holds("the load ends", () -> {
                probe.run();
                return load.isDone();
            });
            load.get();
            // This write also gives the server time for the requests that it has read.
            lightClient.call(put("light", 1));
            probe.run();
            System.out.println(row + " = " + amount + ": " + crowd.outcomes);
            return crowd.outcomes;
        } finally {
            awaitRecovery(server);
        }
    }

    private static void awaitRecovery(Server server) {
        Eventually.holds(server + " serves a new client", () -> {
            assertThat(errors()).isEmpty();
            assertThat(PROCESSES).allMatch(process -> process.handle().isAlive());
            return switch (server) {
                case REPLICA -> true;
                case ETCD ->
                    outcome(server, peer -> peer.call(etcdPut(1_000_000))).equals("200");
                case ZOOKEEPER ->
                    outcome(server, peer -> peer.zookeeper(setData(1_000_000))).matches("code (0|-101)");
                case GATEWAY ->
                    outcome(server, peer -> peer.call(operation(250_000))).equals("200");
                case OBSERVER, REPLICA_ADMIN -> outcome(server, server.probe).equals("200");
            };
        });
    }

    private static String outcome(Server server, Crowd.Step step) {
        try (Peer peer = new Peer(PORTS.get(server))) {
            return step.run(peer);
        } catch (IOException e) {
            return e.toString();
        }
    }

    private static List<String> errors() {
        return PROCESSES.stream()
                .flatMap(process -> process.err().lines())
                .filter(line -> line.contains("OutOfMemoryError") || line.contains(" halted"))
                .toList();
    }

    @BeforeAll
    static void start(@TempDir Path temp) throws Exception {
        Path dir = temp.resolve("cluster");
        int basePort = ClusterFixture.reserveFourPorts();
        ClusterFixture.run(
                "init",
                "--dir",
                dir,
                "--ledger",
                "--clients=5",
                "--services=kv,etcd,zookeeper",
                "--base-port=" + basePort);
        PORTS.put(Server.REPLICA, basePort);
        start("256m", "replica", "--dir", dir, "--id=0", "--admin", address(Server.REPLICA_ADMIN));
        for (int id = 1; id < 4; id++) {
            start("256m", "replica", "--dir", dir, "--id", id);
        }
        start("64m", "gateway", "--dir", dir, "--client=2", "--timeout=60", "--listen", address(Server.GATEWAY));
        start("64m", "etcd", "--dir", dir, "--client=3", "--listen", address(Server.ETCD));
        start("64m", "zookeeper", "--dir", dir, "--client=4", "--listen", address(Server.ZOOKEEPER));
        Path genesis = dir.resolve("cluster.json");
        Path source = Files.createDirectory(temp.resolve("source"));
        start(
                "64m",
                "observer",
                "--data=" + temp.resolve("observer"),
                "--genesis=" + genesis,
                "--from=" + source,
                "--http=" + address(Server.OBSERVER));
        client = connect(dir, 0);
        lightClient = connect(dir, 1);
        Arrays.stream(Server.values()).forEach(MemoryLimitsIT::awaitRecovery);
        assertThat(outcome(Server.ZOOKEEPER, peer -> peer.zookeeper(create("/big", 1_000_000, OPEN))))
                .isEqualTo("code 0");
    }

    private static PbftClient connect(Path dir, int id) {
        return PbftClient.connect(
                ClientConfig.fromDirectory(dir, id).withDeadline(Duration.ofSeconds(PbftProcess.TIMEOUT_SECONDS)));
    }

    private static String address(Server server) {
        PORTS.put(server, FreePorts.reserveOn("127.0.0.1", 1).get(0));
        return "127.0.0.1:" + PORTS.get(server);
    }

    private static void start(String heap, Object... words) throws IOException {
        PROCESSES.add(PbftProcess.startAfter("export JAVA_TOOL_OPTIONS=-Xmx" + heap, words));
    }

    @AfterAll
    static void stop() {
        PROCESSES.forEach(PbftProcess::close);
        Stream.ofNullable(client).forEach(PbftClient::close);
        Stream.ofNullable(lightClient).forEach(PbftClient::close);
    }

    private static void all(Crowd crowd, int connections, byte[] request) throws Exception {
        crowd.each(connections, peer -> peer.call(request));
    }

    private static void sendAll(Crowd crowd, int connections, byte[] bytes) throws Exception {
        crowd.each(connections, peer -> peer.send(bytes));
    }

    private static void sessions(Crowd crowd, int connections, byte[] request) throws Exception {
        crowd.each(connections, peer -> peer.zookeeper(request));
    }

    private static Load calls(byte[] request) {
        return (crowd, connections) -> all(crowd, connections, request);
    }

    /** Connects in groups, which fit the backlog of the listener. */
    private static Load connections(byte[] request) {
        return (crowd, connections) -> {
            for (int i = 0; i < connections; i += 100) {
                all(crowd, 100, request);
            }
        };
    }

    private static Load unread(byte[] request) {
        return (crowd, connections) -> crowd.each(connections, peer -> peer.status(request));
    }

    private static Load headerBytes(int connections, String methodAndPath) {
        return (crowd, bytes) -> all(crowd, connections, http(methodAndPath, "X: " + "x".repeat(bytes) + "\r\n", NONE));
    }

    private static Load grpc(String method, byte[] message) {
        return (crowd, calls) -> crowd.each(1, peer -> peer.grpc(method, calls, message));
    }

    private static Load pipelined(Supplier<CompletableFuture<?>> call) {
        return (crowd, calls) -> Stream.generate(call).limit(calls).toList().forEach(reply -> {
            try {
                var _ = PbftClient.await(reply);
                crowd.count("done");
            } catch (RejectedException e) {
                crowd.count(e.reason().name());
            }
        });
    }

    private static Bytes put(String key, int valueBytes) {
        // A string with a euro sign needs two bytes for each character.
        return new KvOperation.Put(Bytes.utf8(key), Bytes.utf8("x".repeat(valueBytes) + "€")).encode();
    }

    private static byte[] operation(int bytes) {
        byte[] body = bytes > 250_000 ? new byte[bytes] : put("big", bytes).toByteArray();
        return http("POST /v1/operations", "", body);
    }

    private static byte[] etcd(String method, String json) {
        return http("POST /v3/" + method, "", utf8(json));
    }

    private static byte[] etcdPut(int valueBytes) {
        return etcd(
                "kv/put",
                "{\"key\":\"Ymln\",\"value\":\"" + Base64.getEncoder().encodeToString(new byte[valueBytes]) + "\"}");
    }

    private static byte[] etcdTxn(int comparisons) {
        return etcd(
                "kv/txn",
                "{\"compare\":[" + String.join(",", Collections.nCopies(comparisons, "{\"key\":\"YQ==\"}")) + "]}");
    }

    private static JuteWriter request(int opcode) {
        return new JuteWriter().i32(1).i32(opcode);
    }

    private static Optional<Bytes> data(int bytes) {
        return Optional.of(Bytes.wrap(new byte[bytes]));
    }

    private static byte[] create(String path, int bytes, List<Acl> acl) {
        return jute(request(1).string(path).buffer(data(bytes)).acl(acl).i32(0));
    }

    private static byte[] setData(int bytes) {
        return jute(request(5).string("/big").buffer(data(bytes)).i32(-1));
    }

    private static byte[] multiRead(int reads) {
        JuteWriter multi = request(22);
        for (int i = 0; i < reads; i++) {
            multi.i32(4).bool(false).i32(-1).string("/big").bool(false);
        }
        return jute(multi.i32(-1).bool(true).i32(-1));
    }

    private static byte[] setWatches(int count) {
        List<String> absent =
                IntStream.range(0, count).mapToObj(i -> "/absent-" + i).toList();
        return jute(request(101).i64(0).strings(List.of()).strings(absent).strings(List.of()));
    }

    private static String authenticate(Peer peer, int identities) throws IOException {
        String outcome = "";
        for (int i = 0; i < identities; i++) {
            Optional<Bytes> secret = Optional.of(Bytes.utf8(i + "€".repeat(300_000) + ":password"));
            outcome = peer.zookeeper(jute(request(100).i32(0).string(Id.DIGEST).buffer(secret)));
        }
        return outcome;
    }

    private static byte[] utf8(String text) {
        return text.getBytes(UTF_8);
    }
}
