package io.pbft.etcd.server;

import static io.pbft.etcd.server.GrpcTestClient.TIMEOUT_SECONDS;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.ClusterEtcd;
import io.pbft.etcd.api.KeyValue;
import io.pbft.etcd.api.Kv.PutRequest;
import io.pbft.etcd.api.Kv.PutResponse;
import io.pbft.etcd.api.Kv.RangeRequest;
import io.pbft.etcd.api.Kv.RangeResponse;
import io.pbft.etcd.api.Lease.LeaseGrantRequest;
import io.pbft.etcd.api.Lease.LeaseGrantResponse;
import io.pbft.etcd.api.Lease.LeaseKeepAliveRequest;
import io.pbft.etcd.api.Lease.LeaseKeepAliveResponse;
import io.pbft.etcd.api.Lease.LeaseRevokeRequest;
import io.pbft.etcd.api.Lease.LeaseRevokeResponse;
import io.pbft.etcd.api.ResponseHeader;
import io.pbft.etcd.api.Watch.Event;
import io.pbft.etcd.api.Watch.EventType;
import io.pbft.etcd.api.Watch.WatchCreateRequest;
import io.pbft.etcd.api.Watch.WatchResponse;
import io.pbft.etcd.server.GrpcTestClient.Stream;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import io.pbft.transport.BufferLimit;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests both protocols over real sockets, against a cluster in which one replica falsifies its responses. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class EtcdServerTest {
    private static final String PUT = "etcdserverpb.KV/Put";
    private static final String RANGE = "etcdserverpb.KV/Range";
    private static final String WATCH = "etcdserverpb.Watch/Watch";
    private static final String LOCK = "v3lockpb.Lock/Lock";
    /** The most that a head with few fields counts. It includes the part of the body that arrived in the same read. */
    private static final int HEAD_BYTES = 17_000;

    private static final String FIELD = "a: " + "b".repeat(60) + "\r\n";
    private static final InetSocketAddress ANY_PORT = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final HttpClient HTTP = HttpClient.newHttpClient();

    private static final int BUFFER_BYTES_MAX = 8 << 20;
    private static final BufferLimit BUFFERS = new BufferLimit(BUFFER_BYTES_MAX);

    private static TestCluster cluster;
    private static EtcdServer server;
    private static GrpcTestClient grpc;

    record Create(WatchCreateRequest createRequest) {}

    record Contend(Bytes name, long lease, Bytes value) {}

    record Locked(ResponseHeader header, Bytes key) {}

    record Key(Bytes key) {}

    record Serving(long status) {}

    record Leader(ResponseHeader header, KeyValue kv) {}

    @BeforeAll
    static void start() throws Exception {
        cluster = TestCluster.of(() -> Services.of(new KvStateMachine()).with(EtcdMachine.SERVICE, new EtcdMachine()))
                .withLiar(3, "lie-reply,lie-read,lie-events")
                .start();
        server = start(ListenOptions.loopback(ANY_PORT));
        server.ready().get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Each test has its own connection, because the streams that it leaves open count against the buffer limit. */
    @BeforeEach
    void connectClient() throws Exception {
        grpc = new GrpcTestClient(server.address());
    }

    @AfterEach
    void closeClient() {
        grpc.close();
    }

    private static EtcdServer start(ListenOptions listen) throws IOException {
        return EtcdServer.start(
                cluster.clientConfig(0),
                ClusterEtcd.Options.DEFAULT,
                listen,
                Runtime.getRuntime().maxMemory(),
                BUFFERS);
    }

    @AfterAll
    static void stop() {
        server.close();
        cluster.close();
    }

    @Test
    void valueLargerThanTheFlowControlWindowIsReadThroughBothProtocols() throws Exception {
        Bytes value = Bytes.utf8("0123456789".repeat(120_000));
        put("large", value);

        assertThat(grpc.call(RANGE, RangeRequest.of(Bytes.utf8("large")), RangeResponse.class)
                        .kvs())
                .extracting(KeyValue::value)
                .containsExactly(value);
        assertThat(post("kv/range", "{'key':'%s'}", base64("large"))
                        .at("/kvs/0/value")
                        .binaryValue())
                .isEqualTo(value.toByteArray());
    }

    @Test
    void invalidGrpcCallsFailWithoutClosingTheConnection() throws Exception {
        assertThat(grpc.open(PUT).send(new Key(Bytes.EMPTY)).status()).isEqualTo("3 etcdserver: key is not provided");
        assertThat(grpc.open(PUT).send(putOfSize(1_700_000)).status()).isEqualTo("3 etcdserver: request is too large");
        assertThat(grpc.open(PUT).send(putOfSize(2_200_000)).status())
                .isEqualTo("8 grpc: received message larger than max (2200008 vs. 2097152)");
        assertThat(grpc.open(PUT).sendBytes(hex("00ffffffff")).status()).startsWith("8 grpc: received message larger");
        assertThat(grpc.open(PUT).sendBytes(hex("00000000020a05")).status()).startsWith("13 grpc: error unmarshalling");
        assertThat(grpc.open(PUT).sendBytes(hex("0000000009")).end().status()).isEqualTo("13 unexpected EOF");
        assertThat(grpc.open(PUT).sendBytes(hex("0100000000")).status()).startsWith("12 pbft: compression");
        assertThat(grpc.open(PUT).end().status()).isEqualTo("13 the call ended without a request");
        assertThat(grpc.open(PUT, "grpc-timeout", "5%").status()).isEqualTo("13 malformed grpc-timeout: 5%25");
        assertThat(grpc.open("etcdserverpb.Cluster/MemberAdd").status())
                .isEqualTo("12 pbft: the method /etcdserverpb.Cluster/MemberAdd is not supported");
        assertThat(grpc.ping(42)).isEqualTo(42);
    }

    @Test
    void messageMayArriveOneByteAtATime() throws Exception {
        Stream call = grpc.open(PUT);
        for (byte b : GrpcTestClient.frame(new Key(Bytes.utf8("split")))) {
            call.sendBytes(b);
        }
        assertThat(call.status()).isEqualTo("0");
    }

    @Test
    void connectionSurvivesManyCancelledCalls() throws Exception {
        for (int i = 0; i < 500; i++) {
            grpc.open(WATCH).cancel();
        }
        assertThat(grpc.ping(7)).isEqualTo(7);
    }

    @Test
    void keepAlivesBeyondTheBacklogAreAnsweredInOrder() throws Exception {
        long lease = grant();
        Stream stream = grpc.open("etcdserverpb.Lease/LeaseKeepAlive");
        for (int i = 1; i <= 1_500; i++) {
            stream.send(new LeaseKeepAliveRequest(i % 2 == 0 ? lease : i));
        }
        assertThat(stream.end().status()).isEqualTo("0");
        for (int i = 1; i <= 1_500; i++) {
            LeaseKeepAliveResponse response = stream.next(LeaseKeepAliveResponse.class);
            assertThat(List.of(response.id(), response.ttl()))
                    .isEqualTo(i % 2 == 0 ? List.of(lease, 600L) : List.of((long) i, 0L));
        }
    }

    /** Each stalled client is due 20 MB, which exceeds its flow-control window, socket buffers and the server's limit. */
    @Test
    @Tag("slow")
    void stalledWatchersBufferBoundedBytesDelayNoOtherStreamAndMissNoEvent() throws Exception {
        int watchers = 20;
        int valueBytes = 50_000;
        Stream reading = watch("slow");
        Stream stalled = grpc.open(WATCH);
        for (int i = 0; i < watchers; i++) {
            stalled.send(create("slow")).next(WatchResponse.class);
        }
        stalled.setReading(false);
        try (Socket gateway = connect()) {
            String create = "{\"create_request\":{\"key\":\"" + base64("slow") + "\"}}";
            gateway.getOutputStream().write(request("/v3/watch", "", create.repeat(watchers)));
            var lines = new BufferedReader(new InputStreamReader(gateway.getInputStream(), UTF_8));
            skipLines(lines, "\"created\"", watchers);

            List<Long> revisions = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                revisions.add(put("slow", Bytes.wrap(new byte[valueBytes])));
                assertThat(events(reading, 1).get(0).kv().modRevision()).isEqualTo(revisions.get(i));
                // Each stream has its window and one further event, and base64 adds a third to the gateway's.
                assertThat(BUFFERS.totalBytes()).isLessThan(((1 << 20) + 2 * valueBytes) * 7 / 3);
            }
            assertThat(BUFFERS.totalBytes()).isGreaterThan(900_000);

            stalled.setReading(true);
            Map<Long, List<Long>> received = new TreeMap<>();
            for (int count = 0; count < watchers * revisions.size(); ) {
                WatchResponse response = stalled.next(WatchResponse.class);
                List<Long> ofWatcher = received.computeIfAbsent(response.watchId(), id -> new ArrayList<>());
                response.events().forEach(event -> ofWatcher.add(event.kv().modRevision()));
                count += response.events().size();
            }
            assertThat(received.values()).hasSize(watchers).containsOnly(revisions);
            skipLines(lines, "\"mod_revision\":\"" + revisions.get(revisions.size() - 1) + "\"", watchers);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"unread ranges", "unread watches", "incomplete requests"})
    @Tag("slow")
    void connectionThatExceedsTheBufferLimitIsClosedAndOthersContinue(String cause) throws Exception {
        Bytes key = Bytes.utf8("hoard");
        long revision = put("hoard", Bytes.wrap(new byte[500_000]));
        byte[] incomplete = Arrays.copyOf(GrpcTestClient.frame(putOfSize(600_000)), 500_000);
        try (GrpcTestClient hoarder = new GrpcTestClient(server.address())) {
            List<Stream> streams = new ArrayList<>();
            for (int i = 0; i < 24; i++) {
                Stream stream = hoarder.open(cause.equals("unread watches") ? WATCH : RANGE);
                stream.setReading(false);
                streams.add(stream);
            }
            for (Stream stream : streams) {
                switch (cause) {
                    case "unread ranges" -> stream.send(RangeRequest.of(key));
                    case "unread watches" -> stream.send(new Create(WatchCreateRequest.of(key, Bytes.EMPTY, revision)));
                    default -> stream.sendBytes(incomplete);
                }
            }
            assertThat(hoarder.awaitClosed()).isTrue();
        }
        assertThat(grpc.call(RANGE, RangeRequest.of(key), RangeResponse.class).count())
                .isOne();
        assertThat(BUFFERS.totalBytes()).isLessThan(600_000);
    }

    @Test
    void streamsWithoutDataAndIdleConnectionsAreLimited() throws Exception {
        BufferLimit small = new BufferLimit(32 << 10);
        try (EtcdServer limited = EtcdServer.start(
                        cluster.clientConfig(0),
                        ClusterEtcd.Options.DEFAULT,
                        ListenOptions.loopback(ANY_PORT),
                        64 << 20,
                        small);
                GrpcTestClient first = new GrpcTestClient(limited.address());
                GrpcTestClient second = new GrpcTestClient(limited.address())) {
            first.ping(1);
            second.ping(1);
            try (Socket third =
                    new Socket(ANY_PORT.getAddress(), limited.address().getPort())) {
                third.setSoTimeout((int) TimeUnit.SECONDS.toMillis(TIMEOUT_SECONDS));
                assertThat(third.getInputStream().read()).isEqualTo(-1);
            }
            for (int i = 0; i < 17; i++) {
                first.open(PUT);
            }
            assertThat(first.awaitClosed()).isTrue();
            assertThat(second.ping(2)).isEqualTo(2);
        }
    }

    @Test
    void finishedAndCancelledCallsReleaseTheirBuffers() throws Exception {
        put("released", Bytes.wrap(new byte[200_000]));
        grpc.open(PUT).sendBytes(hex("0000000009")).cancel();
        Stream unread = grpc.open(RANGE);
        unread.setReading(false);
        unread.send(RangeRequest.of(Bytes.utf8("released")));
        post("kv/range", "{'key':'%s'}", base64("released"));
        unread.cancel();
        awaitBuffered(0, 0);
    }

    @ParameterizedTest
    @CsvSource({"0, 200 OK", "4194304, 429 Too Many Requests"})
    void incompleteGatewayBodyCountsUntilItIsCompleteOrDiscarded(int furtherBytes, String status) throws Exception {
        try (Socket socket = connect()) {
            String head = "POST /livez HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
            socket.getOutputStream().write((head + chunk(100_000)).getBytes(UTF_8));
            awaitBuffered(100_000, 100_000 + HEAD_BYTES);
            // An empty chunk completes the body, and a large one makes it oversized.
            socket.getOutputStream().write(chunk(furtherBytes).getBytes(UTF_8));
            var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            assertThat(lines.readLine()).endsWith(status);
            // The head of a discarded body counts until that body ends.
            awaitBuffered(0, furtherBytes == 0 ? 100 : HEAD_BYTES);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"head", "trailers", "discarded body"})
    void headerFieldsCountUntilTheirRequestEnds(String incomplete) throws Exception {
        String fields = FIELD.repeat(98);
        String line = "POST /livez HTTP/1.1\r\n";
        String chunked = "Transfer-Encoding: chunked\r\n\r\n";
        String start = switch (incomplete) {
            case "head" -> line + fields;
            case "trailers" -> line + chunked + "0\r\n" + fields;
            default -> line + fields + chunked + chunk(4_200_000) + "0\r\n";
        };
        try (Socket socket = connect()) {
            socket.getOutputStream().write(start.getBytes(UTF_8));
            if (incomplete.equals("discarded body")) {
                assertThat(socket.getInputStream().readNBytes(12)).asString().endsWith("429");
            }
            awaitBuffered(20_000, 50_000);
            socket.getOutputStream().write("\r\n".getBytes(UTF_8));
            // Only the decoder's line buffer remains.
            awaitBuffered(0, 2L * (line + fields + chunked).length());
        }
        awaitBuffered(0, 0);
    }

    @Test
    void pipelinedRequestsCountWithTheirTargetsAndKeepNoHeaders() throws Exception {
        try (Socket socket = connect()) {
            socket.getOutputStream().write(request("/v3/watch", "", "{}"));
            for (int i = 0; i < 10; i++) {
                socket.getOutputStream().write(request("/livez?" + "x".repeat(4_000), FIELD.repeat(98), ""));
            }
            // The decoder's line buffer counts with up to twice the size of one head.
            awaitBuffered(40_000, 62_000);
        }
        awaitBuffered(0, 0);
    }

    @Test
    void requestMayHaveEightKibibytesOfHeaders() throws Exception {
        String start = "POST /livez HTTP/1.1\r\nTransfer-Encoding: chunked\r\n";
        String largest = start + FIELD.repeat(129) + "\r\n" + chunk(0);
        String tooLarge = start + FIELD.repeat(130) + "\r\n" + chunk(0);
        try (Socket socket = connect()) {
            socket.getOutputStream().write((largest + largest + tooLarge).getBytes(UTF_8));
            var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            assertThat(lines.lines().filter(line -> line.startsWith("HTTP/")).limit(3))
                    .containsExactly("HTTP/1.1 200 OK", "HTTP/1.1 200 OK", "HTTP/1.1 400 Bad Request");
        }
    }

    private static String chunk(int bytes) {
        return Integer.toHexString(bytes) + "\r\n" + " ".repeat(bytes) + "\r\n";
    }

    private static void awaitBuffered(long least, long most) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        long bytes;
        do {
            grpc.ping(1);
            bytes = BUFFERS.totalBytes();
        } while ((bytes < least || bytes > most) && System.nanoTime() - deadline < 0);
        assertThat(bytes).isBetween(least, most);
    }

    @Test
    void lockIsGrantedInOrderToCallersThatStillWait() throws Exception {
        Stream queue = watch("mutex/");
        Locked first = grpc.call(LOCK, contend("mutex", grant(), ""), Locked.class);
        Stream cancelled = grpc.open(LOCK).send(contend("mutex", grant(), ""));
        events(queue, 2);
        long revokedLease = grant();
        Stream revoked = grpc.open(LOCK).send(contend("mutex", revokedLease, ""));
        events(queue, 1);
        long lastLease = grant();
        Stream last = grpc.open(LOCK).send(contend("mutex", lastLease, ""));
        events(queue, 1);

        assertThat(grpc.open(LOCK, "grpc-timeout", "200m")
                        .send(contend("mutex", grant(), ""))
                        .status())
                .isEqualTo("4 context deadline exceeded");
        grpc.call("etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest(revokedLease), LeaseRevokeResponse.class);
        cancelled.cancel();
        assertThat(revoked.status()).isEqualTo("2 mutex: session is expired");

        long released = grpc.call("v3lockpb.Lock/Unlock", new Key(first.key()), Locked.class)
                .header()
                .revision();
        Locked second = last.next(Locked.class);
        assertThat(second.key().toUtf8()).isEqualTo("mutex/" + Long.toHexString(lastLease));
        assertThat(second.header().revision()).isGreaterThanOrEqualTo(released);
    }

    @Test
    void closingAGatewayConnectionLeavesTheLockQueue() throws Exception {
        Stream queue = watch("door/");
        post("lock/lock", "{'name':'%s'}", base64("door"));
        try (Socket socket = connect()) {
            socket.getOutputStream().write(request("/v3/lock/lock", "", "{\"name\":\"" + base64("door") + "\"}"));
            events(queue, 2);
        }
        assertThat(events(queue, 1)).extracting(Event::type).containsExactly(EventType.DELETE);
    }

    @Test
    void observerSeesEachLeaderAndProclamation() throws Exception {
        Stream observer = grpc.open("v3electionpb.Election/Observe")
                .send(new Key(Bytes.utf8("vote")))
                // A call has only one observer, so this request has no effect.
                .send(new Key(Bytes.utf8("vote")))
                .end();
        JsonNode leader = post("election/campaign", "{'name':'%s','value':'%s'}", base64("vote"), base64("one"))
                .get("leader");
        assertThat(observer.next(Leader.class).kv().value().toUtf8()).isEqualTo("one");
        Stream rival = grpc.open("v3electionpb.Election/Campaign").send(contend("vote", grant(), "three"));

        post("election/proclaim", "{'leader':%s,'value':'%s'}", leader, base64("two"));
        assertThat(post("election/leader", "{'name':'%s'}", base64("vote"))
                        .at("/kv/value")
                        .asText())
                .isEqualTo(base64("two"));
        post("election/resign", "{'leader':%s}", leader);

        assertThat(rival.status()).isEqualTo("0");
        assertThat(observer.next(Leader.class).kv().value().toUtf8()).isEqualTo("two");
        assertThat(observer.next(Leader.class).kv().value().toUtf8()).isEqualTo("three");
        observer.cancel();
        assertThat(send("/v3/election/proclaim", "{\"leader\":" + leader + "}").body())
                .contains("election: not leader");
    }

    @Test
    void gatewayStreamsOneResultPerLine() throws Exception {
        long revision = put("lines", Bytes.utf8("1"));
        String create =
                "{\"create_request\":{\"key\":\"%s\",\"start_revision\":%s}}".formatted(base64("lines"), revision);
        HttpRequest request = http(url("/v3/watch"), create);
        try (var body = HTTP.send(request, HttpResponse.BodyHandlers.ofLines()).body()) {
            Iterator<String> lines = body.iterator();
            assertThat(JSON.readTree(lines.next()).at("/result/created").asBoolean())
                    .isTrue();
            assertThat(JSON.readTree(lines.next())
                            .at("/result/events/0/kv/mod_revision")
                            .asLong())
                    .isEqualTo(revision);
        }
        assertThat(send("/v3/lease/keepalive", "{\"ID\":1} {\"ID\":2}").body().lines())
                .hasSize(2);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        /version                  |                           | 200 | "etcdserver":"3.5.24"
        /livez?verbose            |                           | 200 | [+]serializable_read ok
        /livez/linearizable_read  |                           | 404 | 404 page not found
        /v3beta/auth/status       | {}                        | 200 | "authRevision":"1"
        /v3/maintenance/status    | {}                        | 200 | "version":"3.5.24"
        /v3/maintenance/alarm     | {}                        | 200 | "header"
        /v3/kv/range              |                           | 400 | "error":"etcdserver: key is not provided"
        /v3/kv/put                | {"key":"!"}               | 400 | invalid value for the field key
        /v3/kv/put                | {"key":"YQ==","lease":5}  | 404 | "code":5
        /v3/kv/txn                | {"success":[{}]}          | 400 | etcdserver: key not found
        /v3/lock/lock             | {"name":"YQ==","lease":5} | 500 | etcdserver: requested lease not found
        /v3/election/leader       | {"name":"YQ=="}           | 500 | election: no leader
        /v3/auth/authenticate     | {}                        | 400 | etcdserver: authentication is not enabled
        /v3/auth/enable           | {}                        | 501 | /v3/auth/enable is not supported
        /v3/nothing               | {}                        | 404 | Not Found
        /v2/keys                  |                           | 404 | 404 page not found
        """)
    void gatewayResponds(String path, String body, int status, String text) throws Exception {
        HttpResponse<String> response = send(path, body == null ? "" : body);
        assertThat(response.body()).contains(text);
        assertThat(response.statusCode()).isEqualTo(status);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void gatewayRejectsOversizedBodies(boolean expectContinue) throws Exception {
        for (int size : new int[] {3_000_000, 5_000_000}) {
            HttpRequest put = http(url("/v3/kv/put"), "{\"value\":\"" + "A".repeat(size) + "\"}");
            HttpRequest request = HttpRequest.newBuilder(put, (name, value) -> true)
                    .expectContinue(expectContinue)
                    .build();
            HttpResponse<String> response = HTTP.sendAsync(request, HttpResponse.BodyHandlers.ofString())
                    .get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            assertThat(response.statusCode()).isEqualTo(429);
            assertThat(response.body()).contains("grpc: received message larger than max");
        }
    }

    @Test
    void pipelinedRequestsAreAnsweredInOrderAndWebPagesAreRejected() throws Exception {
        try (Socket socket = connect()) {
            socket.getOutputStream().write(request("/v3/maintenance/status", "", "{}"));
            socket.getOutputStream().write(request("/v3/kv/put", "", " ".repeat(4_200_000)));
            socket.getOutputStream()
                    .write(request("/v3/kv/put", "Origin: http://localhost\r\nConnection: close\r\n", "{}"));
            assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
                    .containsSubsequence("200 OK", "dbSize", "429 Too Many Requests", "403 Forbidden", "web pages");
        }
    }

    @Test
    void foreignHostReachesOnlyTheStatusRoutes() throws Exception {
        try (Socket socket = connect()) {
            socket.getOutputStream().write(request("/livez", "Host: rebound.example\r\n", ""));
            socket.getOutputStream()
                    .write(request("/v3/kv/put", "Host: rebound.example\r\nConnection: close\r\n", "{}"));
            assertThat(new String(socket.getInputStream().readAllBytes(), UTF_8))
                    .containsSubsequence("200 OK", "403 Forbidden", "--advertise-url");
        }
    }

    @Test
    void memberListContainsOnlyThisFrontEndAsLeader() throws Exception {
        JsonNode members = post("cluster/member/list", "{}").get("members");
        assertThat(members).hasSize(1);
        assertThat(members.at("/0/clientURLs").toString()).isEqualTo("[\"" + url("") + "\"]");
        assertThat(members.at("/0/ID")).isEqualTo(statusWithLeader(url("/v3/")).get("leader"));
    }

    /** The status has no leader while a heartbeat is overdue, which can happen on a busy machine. */
    private static JsonNode statusWithLeader(String api) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        JsonNode status;
        do {
            status = fetch(api + "maintenance/status");
        } while (!status.has("leader") && System.nanoTime() - deadline < 0);
        return status;
    }

    private static JsonNode fetch(String url) throws Exception {
        return JSON.readTree(
                HTTP.send(http(url, "{}"), HttpResponse.BodyHandlers.ofString()).body());
    }

    @Test
    void frontEndsWithAMemberListAgreeOnMembersAndLeader() throws Exception {
        List<URI> urls = List.of(URI.create("http://b.invalid:2379"), URI.create("http://a.invalid:2379"));
        for (URI self : urls) {
            try (EtcdServer member = start(new ListenOptions(ANY_PORT, null, false, self, urls))) {
                String api = "http://127.0.0.1:" + member.address().getPort() + "/v3/";
                JsonNode list = fetch(api + "cluster/member/list");
                JsonNode status = statusWithLeader(api);

                assertThat(list.findValuesAsText("name")).containsExactly("a.invalid:2379", "b.invalid:2379");
                assertThat(list.at("/members/1/clientURLs/0").asText()).isEqualTo("http://b.invalid:2379");
                assertThat(status.get("leader")).isEqualTo(list.at("/members/0/ID"));
                assertThat(status.at("/header/member_id"))
                        .isEqualTo(list.at("/members/" + (1 - urls.indexOf(self)) + "/ID"));
            }
        }
    }

    @Test
    @Tag("slow")
    void tlsAcceptsOnlyClientsWithATrustedCertificate(@TempDir Path directory) throws Exception {
        TestCertificate own = new TestCertificate(directory, "server");
        TestCertificate trusted = new TestCertificate(directory, "trusted");
        TestCertificate untrusted = new TestCertificate(directory, "untrusted");
        ListenOptions.Tls files = new ListenOptions.Tls(own.certificateFile, own.keyFile, trusted.certificateFile);
        URI advertised = URI.create("https://localhost:1");
        try (EtcdServer secure = start(new ListenOptions(ANY_PORT, files, false, advertised))) {
            String address = "://127.0.0.1:" + secure.address().getPort() + "/v3/cluster/member/list";
            HttpRequest request = http("https" + address, "{}");
            HttpResponse.BodyHandler<String> text = HttpResponse.BodyHandlers.ofString();

            assertThat(own.client(trusted).send(request, text).body()).contains(advertised.toString());
            assertThatThrownBy(() -> own.client(untrusted).send(request, text)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> own.client(null).send(request, text)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> HTTP.send(http("http" + address, "{}"), text))
                    .isInstanceOf(IOException.class);
        }
        ListenOptions.Tls noKey = new ListenOptions.Tls(own.certificateFile, own.certificateFile, own.certificateFile);
        assertThatThrownBy(() -> start(new ListenOptions(ANY_PORT, noKey, false, null)))
                .hasMessageContainingAll("Cannot set up TLS", "private key");
        ListenOptions.Tls wrongKey = new ListenOptions.Tls(own.certificateFile, trusted.keyFile, own.certificateFile);
        assertThatThrownBy(() -> start(new ListenOptions(ANY_PORT, wrongKey, false, null)))
                .hasMessageContainingAll("Cannot set up TLS", "does not belong to");
    }

    @Test
    void plaintextOutsideLoopbackNeedsConsent() {
        InetSocketAddress wildcard = new InetSocketAddress(0);
        assertThatThrownBy(() -> ListenOptions.loopback(wildcard)).hasMessageContaining("not a loopback address");
        assertThat(new ListenOptions(wildcard, null, true, null).address()).isEqualTo(wildcard);
    }

    @Test
    @Tag("slow")
    @Order(Integer.MAX_VALUE)
    void streamsThatRequireALeaderEndWhenTheQuorumIsLost() throws Exception {
        Stream strict = grpc.open(WATCH, "hasleader", "true").send(create("quorum"));
        cluster.stop(0);
        cluster.stop(1);

        assertThat(strict.status()).isEqualTo("14 etcdserver: no leader");
        assertThat(grpc.open(RANGE, "hasleader", "true").status()).isEqualTo("14 etcdserver: no leader");
        assertThat(send("/health", "").statusCode()).isEqualTo(503);
        for (String route : List.of("/readyz", "/readyz?exclude=data_corruption", "/readyz/linearizable_read")) {
            assertThat(send(route, "").statusCode()).as(route).isEqualTo(503);
        }
        for (String route : List.of(
                "/livez",
                "/health?exclude=NOSPACE&serializable=true",
                "/readyz?exclude=linearizable_read",
                "/readyz/serializable_read")) {
            assertThat(send(route, "").statusCode()).as(route).isEqualTo(200);
        }
        assertThat(grpc.call("grpc.health.v1.Health/Check", new Key(Bytes.EMPTY), Serving.class))
                .isEqualTo(new Serving(1));
        JsonNode status = post("maintenance/status", "{}");
        assertThat(status.has("leader")).isFalse();
        assertThat(status.get("errors").toString()).isEqualTo("[\"etcdserver: no leader\"]");
    }

    private static long put(String key, Bytes value) throws Exception {
        return grpc.call(PUT, PutRequest.of(Bytes.utf8(key), value, 0), PutResponse.class)
                .header()
                .revision();
    }

    private static PutRequest putOfSize(int bytes) {
        return PutRequest.of(Bytes.utf8("a"), Bytes.wrap(new byte[bytes]), 0);
    }

    private static long grant() throws Exception {
        return grpc.call("etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest(600, 0), LeaseGrantResponse.class)
                .id();
    }

    private static Contend contend(String name, long lease, String value) {
        return new Contend(Bytes.utf8(name), lease, Bytes.utf8(value));
    }

    private static Create create(String prefix) {
        return new Create(WatchCreateRequest.of(Bytes.utf8(prefix), Bytes.utf8(prefix + "~"), 0));
    }

    private static Stream watch(String prefix) throws Exception {
        Stream stream = grpc.open(WATCH).send(create(prefix));
        assertThat(stream.next(WatchResponse.class).created()).isTrue();
        return stream;
    }

    private static List<Event> events(Stream watch, int count) throws Exception {
        List<Event> events = new ArrayList<>();
        while (events.size() < count) {
            events.addAll(watch.next(WatchResponse.class).events());
        }
        return events;
    }

    private static Socket connect() throws IOException {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(64 << 10);
        socket.setSoTimeout((int) TimeUnit.SECONDS.toMillis(TIMEOUT_SECONDS));
        socket.connect(server.address());
        return socket;
    }

    /** Reads until {@code count} lines have contained the text. */
    private static void skipLines(BufferedReader lines, String text, int count) {
        assertThat(lines.lines()
                        .filter(line -> line.contains(text))
                        .limit(count)
                        .count())
                .isEqualTo(count);
    }

    private static byte[] hex(String digits) {
        return Bytes.fromHex(digits).toByteArray();
    }

    private static String base64(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(UTF_8));
    }

    private static String url(String path) {
        return "http://127.0.0.1:" + server.address().getPort() + path;
    }

    private static byte[] request(String path, String headers, String body) {
        return ("POST " + path + " HTTP/1.1\r\n" + headers + "Content-Length: " + body.length() + "\r\n\r\n" + body)
                .getBytes(UTF_8);
    }

    private static HttpRequest http(String url, String body) {
        return HttpRequest.newBuilder(URI.create(url))
                .timeout(Duration.ofSeconds(TIMEOUT_SECONDS))
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
    }

    private static HttpResponse<String> send(String path, String body) throws Exception {
        return HTTP.send(http(url(path), body), HttpResponse.BodyHandlers.ofString());
    }

    /** Calls the gateway and expects success. Apostrophes in the template stand for quotation marks. */
    private static JsonNode post(String method, String template, Object... arguments) throws Exception {
        HttpResponse<String> response =
                send("/v3/" + method, template.replace('\'', '"').formatted(arguments));
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return JSON.readTree(response.body());
    }
}
