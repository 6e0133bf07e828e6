package io.pbft.cli.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.gateway.testing.Caller;
import io.pbft.gateway.testing.SharedLog;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code pbft gateway} as a process. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class GatewayIT {
    private static final String TOKEN = "the-file-takes-precedence";
    private static ShopCluster cluster;

    private final int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);

    @BeforeAll
    static void found(@TempDir Path root) throws IOException {
        cluster = new ShopCluster(root);
    }

    @AfterAll
    static void stop() {
        cluster.close();
    }

    private PbftProcess start(String shell, Object... options) throws Exception {
        int data = List.of(options).indexOf("--data");
        SharedLog.in(
                data < 0 ? Files.createDirectories(cluster.shop.resolve("client-1/gateway")) : (Path) options[data + 1],
                cluster.client());
        Stream<Object> words =
                Stream.of("gateway", "--dir", cluster.shop, "--listen", "127.0.0.1:" + port, "--timeout", 200);
        PbftProcess gateway = PbftProcess.startAfter(
                shell, Stream.concat(words, Stream.of(options)).toArray());
        try {
            gateway.awaitErr(line -> line.contains("The gateway listens on"));
            return gateway;
        } catch (Exception e) {
            gateway.close();
            throw e;
        }
    }

    private CompletableFuture<HttpResponse<String>> count(int key) {
        return Caller.post(port, "count/operations", Integer.toString(key), "Idempotency-Key", "key-" + key);
    }

    /** Sends new keys until the gateway is gone. Every request has a concurrent duplicate. */
    private CompletableFuture<Void> load(AtomicInteger keys, Map<Integer, String> answers) {
        int key = keys.getAndIncrement();
        return count(key)
                .thenAcceptBoth(count(key), (first, second) -> answers.put(key, first.body() + second.body()))
                .thenCompose(done -> load(keys, answers))
                .exceptionally(killed -> null);
    }

    @Test
    void everyKeyExecutesExactlyOnceAcrossKills() throws Exception {
        AtomicInteger keys = new AtomicInteger();
        Map<Integer, String> answers = new ConcurrentHashMap<>();
        StringBuilder logs = new StringBuilder();
        for (int kill = 1; kill <= 4; kill++) {
            int wanted = answers.size() + 40;
            List<CompletableFuture<Void>> callers;
            try (PbftProcess gateway = start("true")) {
                callers = IntStream.range(0, 24)
                        .mapToObj(i -> load(keys, answers))
                        .toList();
                Eventually.holds("operations complete", () -> answers.size() >= wanted);
                if (kill == 2) {
                    // This makes sure that one kill leaves operations that were sent and have not executed.
                    cluster.services.gate = new CompletableFuture<>();
                    Eventually.holds("a replica waits", () -> cluster.services.gate.getNumberOfDependents() > 0);
                }
                logs.append(gateway.err());
            }
            cluster.services.gate.complete(null);
            callers.forEach(CompletableFuture::join);
        }
        assertThat(logs).contains("Resuming");
        try (PbftProcess gateway = start("true")) {
            for (int key = 0; key < keys.get(); key++) {
                String answer = count(key).join().body();
                assertThat(answer).as(gateway.err()).startsWith("{\"outcome\":\"executed\",\"result\":1,");
                assertThat(answers.getOrDefault(key, answer + answer)).isEqualTo(answer + answer);
                assertThat(Caller.post(port, "count/queries", "[" + key + "]")
                                .join()
                                .body())
                        .contains("\"result\":1,");
            }
        }
    }

    @Test
    void failedWriteStopsTheGatewayAndLosesNoOutcome(@TempDir Path data) throws Exception {
        int key = -1;
        try (PbftProcess gateway = start("ulimit -f 16", "--data", data)) {
            while (count(key)
                    .handle((answer, gone) -> gone == null && answer.statusCode() == 200)
                    .join()) {
                key--;
            }
            assertThat(gateway.result().exit()).isEqualTo(2);
            assertThat(gateway.err()).contains("cannot store idempotency keys");
        }
        try (PbftProcess gateway = start("true", "--data", data)) {
            for (int retried = -1; retried >= key; retried--) {
                assertThat(count(retried).join().body()).as(gateway.err()).contains("\"result\":1,");
            }
        }
    }

    @Test
    void connectionsAreLimitedAndAbandonedRequestsFreeTheirSlots() throws Exception {
        int connectionsMax = 300;
        try (PbftProcess gateway = start("ulimit -n 400")) {
            for (int i = 0; i < connectionsMax + 10; i++) {
                try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
                    String head = "POST / HTTP/1.1\r\nHost: localhost\r\n" + TestToken.HEADER
                            + "\r\nContent-Length: 9\r\n\r\n";
                    socket.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
                    assertThat(socket.getInputStream().read()).as(gateway.err()).isEqualTo('H');
                }
            }
            List<Socket> idle = new ArrayList<>();
            try {
                while (idle.size() <= connectionsMax) {
                    idle.add(new Socket(InetAddress.getLoopbackAddress(), port));
                }
                assertThat(Caller.post(port, "echo/queries", "1")
                                .handle((answer, refused) -> refused)
                                .join())
                        .isNotNull();
            } finally {
                for (Socket socket : idle) {
                    socket.close();
                }
            }
        }
    }

    private String get(String path) {
        HttpRequest.Builder request = TestToken.request(URI.create("http://127.0.0.1:" + port + path));
        return Caller.send(request, HttpResponse.BodyHandlers.ofString()).join().body();
    }

    @Test
    void slowUploadsDoNotExhaustTheHeap(@TempDir Path data) throws Exception {
        int size = 262_000;
        byte[] incomplete = ("POST /v1/operations HTTP/1.1\r\nHost: localhost\r\n" + TestToken.HEADER
                        + "\r\nContent-Type: application/json\r\n" + "Content-Length: " + size + "\r\n\r\n"
                        + "]".repeat(size - 1))
                .getBytes(StandardCharsets.US_ASCII);
        Pattern mostAreRefused = Pattern.compile("status=\"429\"} [4-6][0-9][0-9]");
        List<Socket> callers = new ArrayList<>();
        try (PbftProcess gateway =
                start("export _JAVA_OPTIONS='-Xmx256m -XX:+ExitOnOutOfMemoryError'", "--data", data)) {
            for (int i = 0; i < 700; i++) {
                callers.add(new Socket(InetAddress.getLoopbackAddress(), port));
                callers.get(i).getOutputStream().write(incomplete);
            }
            Eventually.holds(
                    "most uploads are refused",
                    () -> mostAreRefused.matcher(get("/metrics")).find());
            assertThat(count(2_000_000).join().body()).as(gateway.err()).contains("\"result\":1,");

            Set<String> statuses = new HashSet<>();
            for (Socket caller : callers) {
                caller.getOutputStream().write(']');
                statuses.add(new String(caller.getInputStream().readNBytes(12), StandardCharsets.US_ASCII));
            }
            // The remaining uploads complete. They are invalid JSON, which spares the cluster their execution.
            assertThat(statuses).containsOnly("HTTP/1.1 429", "HTTP/1.1 400");
        } finally {
            for (Socket caller : callers) {
                caller.close();
            }
        }
    }

    @Test
    void simultaneousLargeResponsesDoNotExhaustTheHeap(@TempDir Path data) throws Exception {
        // JSON needs six bytes for each of these control characters.
        byte[] request = ("POST /v1/services/echo/operations HTTP/1.1\r\nHost: localhost\r\n" + TestToken.HEADER
                        + "\r\nIdempotency-Key: large\r\n"
                        + "Content-Type: application/octet-stream\r\nContent-Length: 50000\r\n\r\n"
                        + "\1".repeat(50_000))
                .getBytes(StandardCharsets.US_ASCII);
        List<Socket> callers = new ArrayList<>();
        try (PbftProcess gateway =
                start("export _JAVA_OPTIONS='-Xmx64m -XX:+ExitOnOutOfMemoryError'", "--data", data)) {
            cluster.services.gate = new CompletableFuture<>();
            CompletableFuture<HttpResponse<String>> blocker = count(3_000_000);
            Eventually.holds("the replicas wait", () -> cluster.services.gate.getNumberOfDependents() >= 3);
            for (int i = 0; i < 300; i++) {
                callers.add(new Socket(InetAddress.getLoopbackAddress(), port));
                callers.get(i).getOutputStream().write(request);
            }
            Eventually.holds("all callers are connected", () -> get("/metrics").contains("connections 302.0"));
            cluster.services.gate.complete(null);

            assertThat(callers.get(0).getInputStream().readNBytes(12))
                    .asString()
                    .as(gateway::err)
                    .isEqualTo("HTTP/1.1 200");
            assertThat(count(3_000_000).join().body()).isEqualTo(blocker.join().body());
        } finally {
            cluster.services.gate.complete(null);
            for (Socket caller : callers) {
                caller.close();
            }
        }
    }

    @Test
    @Tag("long")
    void tenThousandWaitingRequestsNeedNoThreadsAndHideNoOutcome(@TempDir Path data) throws Exception {
        assumeThat(shell(data, "ulimit -n 14000 && cd /proc/self/task")).isEmpty();
        List<Socket> callers = new ArrayList<>();
        try (PbftProcess gateway = start("export _JAVA_OPTIONS=-Xmx768m", "--data", data)) {
            String executed = count(1_000_000).join().body();
            Path threads = Path.of("/proc/" + gateway.handle().pid(), "task");
            int before = threads.toFile().list().length;
            cluster.services.gate = new CompletableFuture<>();
            for (int i = 0; i < 10_000; i++) {
                String request = "POST /v1/services/count/operations HTTP/1.1\r\nHost: localhost\r\n" + TestToken.HEADER
                        + "\r\nIdempotency-Key: " + i
                        + "\r\nContent-Type: application/json\r\nContent-Length: 4\r\n\r\ntrue";
                callers.add(new Socket(InetAddress.getLoopbackAddress(), port));
                callers.get(i).getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            }
            Eventually.holds("all requests wait", () -> get("/metrics").contains("pending_keys 10000.0"));
            assertThat(threads.toFile().list())
                    .hasSizeLessThan(before + 10 + Runtime.getRuntime().availableProcessors());
            assertThat(count(1_000_000).join().body()).isEqualTo(executed);
            assertThat(get("/health/live")).isEqualTo("live\n");

            cluster.services.gate.complete(null);
            for (Socket caller : callers) {
                assertThat(caller.getInputStream().readNBytes(12)).asString().isEqualTo("HTTP/1.1 200");
            }
        } finally {
            cluster.services.gate.complete(null);
            for (Socket caller : callers) {
                caller.close();
            }
        }
    }

    private static String shell(Path dir, String script) throws Exception {
        try (PbftProcess process = PbftProcess.startAfter("cd '" + dir + "'; " + script + "; exit")) {
            PbftProcess.Result result = process.result();
            return result.out() + result.err();
        }
    }

    @Test
    void curlCallsOverTlsWithATokenAndASecondGatewayIsRefused(@TempDir Path dir) throws Exception {
        shell(
                dir,
                "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -subj /CN=gateway"
                        + " -addext subjectAltName=IP:127.0.0.1");
        Path token = Files.writeString(dir.resolve("token"), "\uFEFF" + TOKEN + "\r\n");
        try (PbftProcess gateway = start(
                "true", "--cert-file", dir.resolve("cert"), "--key-file", dir.resolve("key"), "--token-file", token)) {
            String curl = "curl -sSN --noproxy '*' --cacert cert https://127.0.0.1:" + port + "/v1/services/echo/";
            String bearer = " -H 'Authorization: Bearer " + TOKEN + "'";
            String post = "operations -H 'Content-Type: application/json' -d '[17]'";
            assertThat(shell(dir, curl + post)).contains("Bearer TOKEN");
            assertThat(shell(dir, curl + post + bearer)).as(gateway.err()).contains("\"result\":[17]");

            for (Path data : List.of(cluster.shop.resolve("client-1/gateway"), dir.resolve("second"))) {
                assertThat(CommandRun.of(
                                        "gateway",
                                        "--dir",
                                        cluster.shop,
                                        "--data",
                                        data,
                                        "--listen",
                                        "127.0.0.1:" + port)
                                .err())
                        .contains("a gateway already uses");
            }

            Path stream = Files.createFile(dir.resolve("stream"));
            try (PbftProcess reader = PbftProcess.startAfter(
                    "cd '" + dir + "'; exec " + curl + "'events?after=0'" + bearer + " >stream")) {
                Eventually.holds("curl receives an event", () -> stream.toFile().length() > 0);
                gateway.handle().destroy();
                assertThat(gateway.result().exit()).isZero();
                assertThat(reader.result().exit()).as(reader.err()).isZero();
            }
            assertThat(stream).content().contains("\"body\":[17]}\n\n", "event: end");
        }
    }
}
