package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.TestToken;
import io.pbft.client.ClientConfig;
import io.pbft.client.OperationLog;
import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Access;
import io.pbft.gateway.Answer;
import io.pbft.gateway.Gateway;
import io.pbft.gateway.KeyInheritance;
import io.pbft.gateway.KeyedOperations;
import io.pbft.gateway.Payloads;
import io.pbft.gateway.Routes;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Request;
import io.pbft.support.text.Json;
import io.pbft.transport.BufferLimit;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Runs the gateway and {@code pbft call} in this JVM, against one cluster. */
@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class GatewayTest {
    private static final Duration PATIENT = Duration.ofSeconds(50);
    private static final Duration IMPATIENT = Duration.ofMillis(300);
    private static final InetSocketAddress LOOPBACK = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    private static final String KEY = "Idempotency-Key";
    private static final String LOCAL_CALLER = "Host: localhost\r\n" + TestToken.HEADER;
    private static final String BINARY = "application/octet-stream";
    private static final KeyInheritance FIRST_CLUSTER =
            new KeyInheritance(Optional.empty(), Path.of("no-client"), Optional.empty());
    private static ShopCluster cluster;

    @TempDir
    private Path data;

    private Gateway gateway;
    private BufferLimit buffers = new BufferLimit(64 << 20);

    @BeforeAll
    static void found(@TempDir Path root) throws IOException {
        cluster = new ShopCluster(root);
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @AfterEach
    void stop() {
        if (gateway != null) {
            gateway.close();
            gateway = null;
        }
    }

    private void start(ClientConfig config, Duration requestTimeout) throws IOException {
        stop();
        gateway = new Gateway(
                config,
                new Access(LOOPBACK, Optional.empty(), TestToken.TOKEN, List.of("shop.example")),
                new Gateway.Settings(
                        cluster.shop.resolve("cluster.json"),
                        data,
                        Duration.ofDays(1),
                        Optional.empty(),
                        requestTimeout),
                buffers);
    }

    private void start(Duration timeout) throws IOException {
        start(cluster.client().withDeadline(timeout), PATIENT);
    }

    /** Returns the status, a space and the body. */
    private String post(String path, String body, String... headers) {
        HttpResponse<String> response =
                ShopCluster.post(gateway.port(), path, body, headers).join();
        return response.statusCode() + " " + response.body().strip();
    }

    private static JsonNode json(String response) {
        return Json.parse(response.substring(response.indexOf('{')));
    }

    private static CommandRun call(Object... words) {
        return CommandRun.of(Stream.concat(Stream.of("call", "--dir", cluster.shop), Stream.of(words))
                .toArray());
    }

    private static String count(String payload) {
        return run("call", "--dir", cluster.shop, "--service", "count", "--query", "[" + payload + "]");
    }

    @Test
    void answersDistinguishResultsFailuresAndInvalidRequests() throws IOException {
        start(PATIENT);
        String exact = "{\"n\":0.10000000000000000001}";
        assertThat(post("echo/operations", exact))
                .startsWith("200 {\"outcome\":\"executed\",\"result\":" + exact + ",\"seq\":");
        assertThat(post("echo/queries", "7")).startsWith("200 {\"outcome\":\"executed\",\"result\":7,");
        assertThat(post("echo/queries?encoding=hex", "7")).contains("\"resultHex\":\"37\"");
        assertThat(post("echo/operations", "1}", "Content-Type", BINARY)).contains("\"resultText\":\"1}\"");
        assertThat(post("echo/operations", "false"))
                .startsWith("422 {\"outcome\":\"failed\",\"error\":\"that is not true\"");
        assertThat(post("echo/queries", "false")).startsWith("422 ");
        assertThat(post("echo/queries?receipt=true", "{\"type\":\"Suspended\"}", KEY, "suspended"))
                .startsWith("503 ")
                .contains("\"code\":\"SUSPENDED_BY_REPAIR\"");
        assertThat(post("absent/operations", "1")).startsWith("422 ").contains("no service");

        assertThat(post("echo/operations", "{")).startsWith("400 {\"outcome\":\"rejected\"");
        assertThat(post("echo/operations?reciept=true", "1")).startsWith("400 ").contains("reciept");
        assertThat(post("echo/operations?receipt=yes", "1")).startsWith("400 ");
        assertThat(post("echo/operations", "1", KEY, "k".repeat(256))).startsWith("400 ");
        assertThat(post("Echo/operations", "1")).startsWith("404 ");
        assertThat(post("echo/events", "1")).startsWith("405 ");
        String largest = "1".repeat(Payloads.bytesMax(Payloads.prefix("echo")));
        assertThat(post("echo/queries", largest)).startsWith("200 ");
        assertThat(post("echo/operations", largest + "1", KEY, "large")).startsWith("413 ");
    }

    private Socket open(String requestLine, String... headers) throws IOException {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(64 << 10);
        socket.connect(new InetSocketAddress(LOOPBACK.getAddress(), gateway.port()));
        String head = requestLine + " HTTP/1.1\r\n" + String.join("\r\n", headers) + "\r\n\r\n";
        socket.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    private static String status(Socket socket) throws IOException {
        return new String(socket.getInputStream().readNBytes(12), StandardCharsets.US_ASCII).substring(9);
    }

    private String statusOfStream(String... headers) throws IOException {
        try (Socket socket = open("GET /v1/services/echo/events?after=999999999", headers)) {
            return status(socket);
        }
    }

    /** Sends bytes, closes the sending half of the connection, and returns all responses. */
    private String exchange(String requests) throws IOException {
        try (Socket socket = new Socket(LOOPBACK.getAddress(), gateway.port())) {
            socket.getOutputStream().write(requests.getBytes(StandardCharsets.US_ASCII));
            socket.shutdownOutput();
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    private String get(String path, String header) {
        try {
            return exchange("GET " + path + " HTTP/1.1\r\n" + header + "\r\n\r\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String rawPost(String route, String framing, String body) {
        return "POST /v1/services/" + route + " HTTP/1.1\r\n" + LOCAL_CALLER + "\r\nContent-Type: " + BINARY + "\r\n"
                + framing + "\r\n\r\n" + body;
    }

    @Test
    void pipelinedRequestsAreAnsweredInOrder() throws IOException {
        start(PATIENT);
        assertThat(exchange(rawPost("echo/operations", "Content-Length: 1\r\nExpect: 100-continue", "1")
                        + "HEAD /health/live HTTP/1.1\r\nHost: any\r\n\r\n"
                        + rawPost("echo/absent", "Content-Length: 1", "2")
                        + rawPost("echo/queries", "Transfer-Encoding: chunked", "1\r\n3\r\n1\r\n4\r\n0\r\n\r\n")))
                .containsSubsequence(
                        "100 Continue", "\"result\":1,", "200 OK", "\r\n\r\nHTTP/1.1 404", "\"result\":34,")
                .doesNotContain("live\n");
    }

    @Test
    void deepPipelineIsAnsweredCompletely() throws IOException {
        start(PATIENT);
        String answers = exchange(rawPost("echo/operations", "Content-Length: 1", "1")
                + "GET /health/live HTTP/1.1\r\nHost: any\r\n\r\n".repeat(1_000));
        assertThat(answers.lines().filter("HTTP/1.1 200 OK"::equals)).hasSize(1_001);
    }

    @Test
    void refusalFollowsTheContinueAndDiscardsTheBody() throws IOException {
        start(PATIENT);
        String hidden = rawPost("count/operations", "Content-Length: 6", "hidden");
        try (Socket socket =
                send(rawPost("echo/absent", "Expect: 100-continue\r\nContent-Length: " + hidden.length(), ""))) {
            assertThat(status(socket)).isEqualTo("100");
            socket.getOutputStream().write((hidden + hidden).getBytes(StandardCharsets.US_ASCII));
            socket.shutdownOutput();
            assertThat(socket.getInputStream().readAllBytes())
                    .asString()
                    .containsSubsequence("HTTP/1.1 404", "HTTP/1.1 200", "\"result\":1,")
                    .containsOnlyOnce("executed");
        }
    }

    @ParameterizedTest
    @EnumSource
    void clientThatAwaitsTheContinueReceivesEveryRefusal(ContinueClient client) throws IOException {
        assumeInstalled(client);
        start(cluster.client().withDeadline(PATIENT), PATIENT);
        String post = "POST echo/operations";
        String large = "1".repeat(2_000_000);
        List<String> failures = new ArrayList<>();
        for (List<String> call : List.of(
                List.of("200", post, "1", KEY, "used"),
                List.of("400", post + "?reciept=true", "1"),
                List.of("400", post, "1", KEY, "k".repeat(256)),
                List.of("400", post, "1", "Accept", "x".repeat(40_000)),
                List.of("400", post + "?" + "x".repeat(40_000), "1"),
                List.of("400", post, "{"),
                List.of("401", post, "1", "Authorization", "Bearer wrong"),
                List.of("401", post, large, "Authorization", "Bearer wrong"),
                List.of("403", post, "1", "Origin", "http://localhost"),
                List.of("404", "POST echo/absent", "1"),
                List.of("404", "GET ehco/events", "1"),
                List.of("405", "POST echo/events", "1"),
                List.of("409", post, "2", KEY, "used"),
                List.of("413", post, large),
                List.of("415", post, "1", "Content-Type", "text/plain"),
                List.of("415", post, "1", "Content-Encoding", "gzip"),
                List.of("422", post, "false"),
                List.of("503", "POST echo/queries?receipt=true", "{\"type\":\"Suspended\"}"))) {
            for (boolean chunked : List.of(false, true)) {
                byte[] body = call.get(2).getBytes(StandardCharsets.US_ASCII);
                List<String> headers = new ArrayList<>(call.subList(3, call.size()));
                if (!chunked) {
                    headers.addAll(List.of(ContinueClient.LENGTH, Integer.toString(body.length)));
                }
                String answer = sendAfterContinue(client, call.get(1), headers, new ByteArrayInputStream(body))
                        .exceptionally(Throwable::toString)
                        .join();
                if (!answer.matches("\\{\"outcome\":.*\n" + call.get(0))) {
                    failures.add(String.format(Locale.ROOT, "%.60s, chunked %s: %s", call, chunked, answer));
                }
            }
        }
        assertThat(failures).isEmpty();
    }

    @ParameterizedTest
    @EnumSource
    void clientThatAwaitsTheContinueLearnsThatItsUploadWasDisplaced(ContinueClient client) throws IOException {
        assumeInstalled(client);
        buffers = new BufferLimit(400_000);
        start(PATIENT);
        CompletableFuture<String> answer;
        try (PipedOutputStream upload = new PipedOutputStream()) {
            PipedInputStream body = new PipedInputStream(upload, 200_000);
            upload.write(new byte[200_000]);
            answer = sendAfterContinue(client, "POST echo/operations", List.of(), body);
            awaitBuffered(200_000, 400_000);
            assertThat(post("echo/queries", "1".repeat(250_000))).startsWith("200 ");
        }
        assertThat(answer.join()).contains("no memory").endsWith("\n429");
    }

    private static void assumeInstalled(ContinueClient client) {
        assumeThat(client != ContinueClient.CURL || Files.isExecutable(Path.of("/usr/bin/curl")))
                .isTrue();
    }

    /** Sends a request such as "POST echo/queries". The headers are names and values in turn, and override valid ones. */
    private CompletableFuture<String> sendAfterContinue(
            ContinueClient client, String request, List<String> headers, InputStream body) {
        Map<String, String> all =
                new HashMap<>(Map.of("Content-Type", "application/json", "Authorization", TestToken.BEARER));
        for (int i = 0; i < headers.size(); i += 2) {
            all.put(headers.get(i), headers.get(i + 1));
        }
        String[] words = request.split(" ", 2);
        return client.send(words[0], "http://127.0.0.1:" + gateway.port() + "/v1/services/" + words[1], all, body)
                .orTimeout(PATIENT.toMillis(), TimeUnit.MILLISECONDS);
    }

    @Test
    void encodedBodyIsRefusedAndNotExecuted() throws IOException {
        start(PATIENT);
        for (String encoding : List.of("gzip", "identity, br", "identity\r\nContent-Encoding: unknown")) {
            assertThat(exchange(
                            rawPost("count/operations", "Content-Length: 3\r\nContent-Encoding: " + encoding, "zip")))
                    .startsWith("HTTP/1.1 415")
                    .contains("Accept-Encoding: identity");
        }
        assertThat(exchange(rawPost("count/operations", "Content-Length: 3\r\nContent-Encoding: Identity", "zip")))
                .contains("\"result\":1,");
    }

    private Socket send(String text) throws IOException {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(4 << 10);
        socket.connect(new InetSocketAddress(LOOPBACK.getAddress(), gateway.port()));
        socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    private void awaitBuffered(long least, long most) {
        Eventually.holds("the gateway buffers " + least + " to " + most + " bytes", () -> {
            long bytes = buffers.totalBytes();
            return bytes >= least && bytes <= most;
        });
    }

    @Test
    void stalledUploadYieldsItsMemoryAndCanBeRetriedWithItsKey() throws IOException {
        buffers = new BufferLimit(400_000);
        start(PATIENT);
        String large = "1".repeat(200_000);
        String request = rawPost("echo/operations", "Idempotency-Key: stalled\r\nContent-Length: 200000", large);
        String first = exchange(request);
        try (Socket stalled = send(request.substring(0, request.length() - 1))) {
            awaitBuffered(200_000, 400_000);
            assertThat(post("echo/queries", large + large.substring(150_000))).startsWith("200 ");

            stalled.getOutputStream().write(("1" + request).getBytes(StandardCharsets.US_ASCII));
            stalled.shutdownOutput();
            assertThat(stalled.getInputStream().readAllBytes())
                    .asString()
                    .startsWith("HTTP/1.1 429")
                    .containsSubsequence("Retry-After: 1", "\"rejected\"", "may have executed", "HTTP/1.1 200")
                    .endsWith(first.substring(first.indexOf("\"seq\"")));
        }
    }

    @Test
    void finishedRequestsReturnTheirMemoryWhileTheConnectionStaysOpen() throws IOException {
        start(PATIENT);
        String body = "1".repeat(50_000);
        String chunk = Integer.toHexString(body.length()) + "\r\n" + body + "\r\n";
        String pipeline = rawPost("echo/queries", "Content-Length: 50000", body)
                + rawPost("echo/absent", "Content-Length: 50000", body)
                + rawPost("count/queries", "Transfer-Encoding: chunked", chunk + "0\r\nTrailer: 1\r\n\r\n")
                + "GET /health/ready HTTP/1.1\r\nHost: any\r\n\r\n".repeat(100)
                + "GET /health/live HTTP/1.1\r\nHost: any\r\n\r\n";
        try (Socket socket = send(pipeline)) {
            var lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), StandardCharsets.UTF_8));
            assertThat(lines.lines().anyMatch("live"::equals)).isTrue();
            // Only the decoder's line buffer remains, if a head was split between two reads.
            awaitBuffered(0, 400);
        }
        for (String end : List.of("zz\r\n", chunk.repeat(5))) {
            try (Socket socket = send(rawPost("echo/queries", "Transfer-Encoding: chunked", chunk + end))) {
                assertThat(status(socket)).isIn("400", "413");
                awaitBuffered(0, 40_000);
            }
        }
        awaitBuffered(0, 0);
    }

    @ParameterizedTest
    @CsvSource({"body, disconnect", "body, timeout", "head, disconnect", "pipeline, disconnect", "response, disconnect"
    })
    void stalledConnectionCountsUntilItCloses(String stalled, String end) throws IOException {
        start(cluster.client(), end.equals("timeout") ? Duration.ofSeconds(1) : PATIENT);
        String text = switch (stalled) {
            case "body" -> rawPost("echo/queries", "Content-Length: 200000", "1".repeat(100_000));
            case "head" -> "GET / HTTP/1.1\r\n" + "a:b\r\n".repeat(1_000);
            case "pipeline" ->
                rawPost("count/operations", "Content-Length: 1", "p") + "GET / HTTP/1.1\r\n\r\n".repeat(400);
            default -> "GET /v1/services/echo/events HTTP/1.1\r\n" + LOCAL_CALLER + "\r\n\r\n";
        };
        // A closed gate would also block a replica that has yet to execute the previous case's operation.
        if (stalled.equals("pipeline")) {
            cluster.gate = new CompletableFuture<>();
        }
        try (Socket socket = send(text)) {
            if (end.equals("timeout")) {
                assertThat(socket.getInputStream().read()).isEqualTo(-1);
                awaitBuffered(0, 0);
                return;
            }
            if (stalled.equals("response")) {
                assertThat(status(socket)).isEqualTo("200");
                flood();
            }
            awaitBuffered(50_000, Long.MAX_VALUE);
        } finally {
            cluster.gate.complete(null);
        }
        awaitBuffered(0, 0);
    }

    @Test
    void connectionThatHoardsHeadersIsClosedAndOthersContinue() throws IOException {
        buffers = new BufferLimit(100_000);
        start(PATIENT);
        try (Socket hoarder = send("GET / HTTP/1.1\r\n" + "a:b\r\n".repeat(1_000))) {
            hoarder.setSoTimeout((int) PATIENT.dividedBy(2).toMillis());
            assertThat(hoarder.getInputStream().read()).isEqualTo(-1);
        }
        assertThat(post("echo/queries", "1")).startsWith("200 ");
    }

    @Test
    void missingOrRepeatedHostIsInvalid() throws IOException {
        start(PATIENT);
        for (String path : List.of("/health/live", "/metrics")) {
            assertThat(List.of(get(path, "Accept: */*"), get(path, "Host: localhost\r\nHost: localhost")))
                    .allSatisfy(answer -> assertThat(answer).startsWith("HTTP/1.1 400"));
        }
        assertThat(exchange("GET /health/live HTTP/1.0\r\n\r\n")).startsWith("HTTP/1.1 200");
    }

    @Test
    void truncatedAndMalformedRequestsExecuteNothing() throws IOException {
        start(PATIENT);
        String valid = rawPost("count/operations", "Content-Length: 3", "cut");
        assertThat(exchange(rawPost("count/operations", "Content-Length: 4", "cut")))
                .isEmpty();
        assertThat(exchange(rawPost("count/operations", "Transfer-Encoding: chunked", "3\r\ncut\r\n")))
                .isEmpty();
        for (String malformed : List.of(
                "nonsense\r\n\r\n",
                rawPost("count/operations", "Transfer-Encoding: chunked", "3\r\ncut\r\nzz\r\n"),
                rawPost("count/operations", "Transfer-Encoding: gzip", ""),
                rawPost("count/operations", "Transfer-Encoding: chunked\r\nContent-Length: 3", "0\r\n\r\n"),
                rawPost("count/operations", "Content-Length: 3\r\nContent-Length: 0", "cut"),
                rawPost("count/operations", "Content-Length: -3", "cut"),
                rawPost("count/operations", "Content-Length: 3\r\nLarge: " + "x".repeat(100_000), "cut"))) {
            assertThat(exchange(malformed + valid)).startsWith("HTTP/1.1 400").containsOnlyOnce("\"outcome\"");
        }
        assertThat(get("/v1/events?after=%zz", LOCAL_CALLER)).startsWith("HTTP/1.1 400");
        assertThat(exchange(valid)).contains("\"result\":1,");
    }

    @Test
    void readinessAndMetricsFollowTheClusterAndTheRequests(@TempDir Path stopped) throws IOException {
        start(PATIENT);
        Eventually.holds(
                "the gateway is ready", () -> get("/health/ready", "Host: any").startsWith("HTTP/1.1 200"));
        post("echo/operations", "false", KEY, "a");
        assertThat(get("/metrics", LOCAL_CALLER))
                .contains(
                        "pbft_gateway_responses_total{status=\"422\"} 1.0",
                        "pbft_gateway_keys 1.0",
                        "pbft_gateway_dropped_log_lines_total 0.0",
                        "pbft_gateway_pending_keys 0.0");

        ClusterFixture.create(stopped, 1);
        data = stopped;
        start(ClientConfig.fromDirectory(stopped, 0).withDeadline(IMPATIENT), PATIENT);
        assertThat(get("/health/ready", "Host: any")).startsWith("HTTP/1.1 503");
        assertThat(get("/health/live", "Host: any")).startsWith("HTTP/1.1 200");
        assertThat(statusOfStream(LOCAL_CALLER)).isEqualTo("503");
        assertReconnectingEventSourceIsToldToRetry();
    }

    private void assertReconnectingEventSourceIsToldToRetry() throws IOException {
        String accept = "Accept: text/event-stream";
        String resumed = "Last-Event-ID: 1.0";
        assertThat(statusOfStream(LOCAL_CALLER, accept)).isEqualTo("503");
        assertThat(statusOfStream(LOCAL_CALLER, resumed)).isEqualTo("503");
        try (Socket socket = open("GET /v1/events", LOCAL_CALLER, "Connection: close", accept, resumed)) {
            assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                    .startsWith("HTTP/1.1 200")
                    .contains("Content-Type: text/event-stream", "\r\n\r\nid: 1.0\nevent: end\ndata: {\"outcome\"")
                    .endsWith("}\n\n");
        }
    }

    @Test
    void streamOfAMissingServiceIsRefused() throws IOException {
        start(PATIENT);
        for (String target : List.of("ehco/events", "ehco/events?after=now&prefix=a", "count/events")) {
            try (Socket socket = open("GET /v1/services/" + target, LOCAL_CALLER)) {
                assertThat(status(socket)).as(target).isEqualTo(target.startsWith("count") ? "200" : "404");
            }
        }
    }

    @Test
    void streamOutsideThePermissionsIsRefusedBeforeItStarts(@TempDir Path dir) throws IOException {
        Files.copy(cluster.shop.resolve("cluster.json"), dir.resolve("cluster.json"));
        cluster.pass("client add --name narrow --prefix a --public-key " + run("key", "generate", "--dir", dir));
        run("key", "install", "--dir", dir, "client-2");
        start(ClientConfig.fromDirectory(dir, 2), PATIENT);
        List<String> statuses = new ArrayList<>();
        for (String target : List.of("echo/events?prefix=a", "ehco/events?prefix=a", "echo/events", "ehco/events")) {
            try (Socket socket = open("GET /v1/services/" + target, LOCAL_CALLER)) {
                statuses.add(status(socket));
            }
        }
        assertThat(statuses).containsExactly("200", "404", "403", "403");
    }

    @Test
    void closedStreamFreesItsSlotForTheNextRequest() throws IOException {
        start(PATIENT);
        long seq = json(post("echo/operations", "1")).get("seq").asLong();
        assertThat(Routes.STREAMS_MAX).isEqualTo(1_000);
        // The gateway's client must release its subscriptions too.
        for (int round = 0; round < 2; round++) {
            List<Socket> readers = new ArrayList<>();
            try {
                while (readers.size() < Routes.STREAMS_MAX) {
                    readers.add(open("GET /v1/services/echo/events?after=" + (seq - 1), LOCAL_CALLER));
                }
                for (Socket reader : readers) {
                    assertThat(status(reader)).as("round " + round).isEqualTo("200");
                }
                assertThat(statusOfStream(LOCAL_CALLER)).isEqualTo("503");
                assertReconnectingEventSourceIsToldToRetry();
            } finally {
                for (Socket reader : readers) {
                    reader.close();
                }
            }
        }
    }

    @Test
    void quotedAndBareKeyAreTheSameKey() throws IOException {
        // Release 0.5.0 stored each form as it arrived, and may have executed both.
        try (KeyedOperations keys =
                new KeyedOperations(cluster.client(), FIRST_CLUSTER, data, PATIENT, 10, System::currentTimeMillis)) {
            keys.submit(List.of("\"old\""), counted("101")).join();
            keys.submit(List.of("\"both\""), counted("102")).join();
            keys.submit(List.of("both"), counted("102")).join();
        }
        start(cluster.client().withDeadline(PATIENT), PATIENT);
        assertThat(post("count/operations", "102", KEY, "\"both\"")).contains("\"result\":1,");
        assertThat(post("count/operations", "102", KEY, "both")).contains("\"result\":2,");
        String longest = "k".repeat(255);
        int body = 101;
        for (List<String> forms : List.of(
                List.of("old", "\"old\""),
                List.of("\"a\"", "a"),
                List.of("a\"b\\", "\"a\\\"b\\\\\""),
                List.of("\"\\\"a\\\"\""),
                List.of("\"" + longest + "\"", longest))) {
            for (String form : forms) {
                assertThat(post("count/operations", "" + body, KEY, form))
                        .as(form)
                        .contains("\"result\":1,");
            }
            body += 2;
        }
    }

    @Test
    void quotedNumbersAppearInEventsAndVerifyAgainstTheReceipt() throws IOException {
        start(PATIENT);
        Stream<String> live = events("?numbers=string");
        String answer = post("echo/operations?numbers=string&receipt=true", "[{\"$number\":\"1.10\"},\"2\"]");
        assertThat(answer).contains("\"result\":[\"1.10\",\"2\"]");
        assertThat(verifyAnswer("[1.10,\"2\"]", answer))
                .contains(Bytes.utf8("[1.10,\"2\"]").toHex());
        assertThat(verifyAnswer("[1.10,\"2\"]", answer.replace("\"numbers\":\"string\",", "")))
                .startsWith("not valid");
        assertThat(firstEvents(live, 1).get(0).get("body")).hasToString("[\"1.10\",\"2\"]");
        assertThat(post("echo/operations?numbers=string", "{\"$number\":\"1,2\"}"))
                .startsWith("400 ");
        assertThat(post("echo/queries", "{\"$number\":\"1\"}")).contains("\"result\":{\"$number\":\"1\"}");
    }

    @Test
    void webPagesAndCallersWithoutTheTokenAreRefused() throws IOException {
        start(cluster.client(), PATIENT);
        String token = "Authorization: bearer " + TestToken.TEXT;
        assertThat(statusOfStream("Host: localhost", token)).isEqualTo("410");
        assertThat(statusOfStream("Host: localhost")).isEqualTo("401");
        assertThat(statusOfStream("Host: localhost", token + "s")).isEqualTo("401");
        assertThat(statusOfStream("Host: rebound.example", token)).isEqualTo("403");
        assertThat(statusOfStream("Host: Shop.example:443", token)).isEqualTo("410");
        assertThat(statusOfStream("Host: shop.example")).isEqualTo("401");
        assertThat(statusOfStream("Host: shop.example.rebound.example", token)).isEqualTo("403");
        assertThat(get("/metrics", "Host: localhost"))
                .startsWith("HTTP/1.1 401")
                .contains("WWW-Authenticate: Bearer");
        assertThat(get("/health/live", "Host: 10.0.0.5")).startsWith("HTTP/1.1 200");
        assertThat(get("/health/live", "Host: any\r\nOrigin: null")).startsWith("HTTP/1.1 403");
        assertThat(statusOfStream("Host: localhost", token, "Origin: null")).isEqualTo("403");
        assertThat(statusOfStream("Host: localhost", token, "Sec-Fetch-Site: same-site"))
                .isEqualTo("403");
        assertThat(post(
                        "count/operations",
                        "\"form\"",
                        "Authorization",
                        TestToken.BEARER,
                        "Content-Type",
                        "text/plain"))
                .startsWith("415 ");
        assertThat(count("\"form\"")).isEqualTo("0");

        InetSocketAddress everywhere = new InetSocketAddress(0);
        assertThatIllegalArgumentException()
                .isThrownBy(() -> new Access(everywhere, Optional.empty(), TestToken.TOKEN, List.of()));
    }

    @Test
    void concurrentAndLaterRetriesReturnTheFirstOutcome() throws IOException {
        start(PATIENT);
        List<CompletableFuture<HttpResponse<String>>> retries = IntStream.range(0, 20)
                .mapToObj(i -> ShopCluster.post(gateway.port(), "count/operations", "\"retried\"", KEY, "a"))
                .toList();
        String first = post("count/operations", "\"retried\"", KEY, "a");
        assertThat(retries)
                .allSatisfy(retry -> assertThat("200 " + retry.join().body()).isEqualTo(first + "\n"));
        String failure = post("echo/operations", "false", KEY, "b");

        start(PATIENT);
        assertThat(post("count/operations", "\"retried\"", KEY, "a")).isEqualTo(first);
        assertThat(post("echo/operations", "false", KEY, "b")).isEqualTo(failure);
        assertThat(post("count/operations", "\"other\"", KEY, "a")).startsWith("409 ");
        assertThat(post("echo/operations", "\"retried\"", KEY, "a")).startsWith("409 ");
        assertThat(post("count/operations?receipt=yes", "\"retried\"", KEY, "a"))
                .startsWith("400 {\"outcome\":\"rejected\"")
                .contains("may have executed");
        assertThat(count("\"retried\"")).isEqualTo("1");
    }

    /** Starts a gateway and sends an operation that waits at the gate. */
    private void timeOut(String body) throws IOException {
        start(IMPATIENT);
        Eventually.holds(
                "the gateway connects", () -> post("echo/operations", "1").startsWith("200 "));
        cluster.gate = new CompletableFuture<>();
        assertThat(post("count/operations", body, KEY, body)).startsWith("504 {\"outcome\":\"unknown\"");
    }

    @Test
    void operationThatTimedOutExecutesOnceWithAndWithoutARestart() throws IOException {
        timeOut("\"slow\"");
        assertThat(post("count/operations", "\"different\"", KEY, "\"slow\"")).startsWith("409 ");
        cluster.gate.complete(null);
        Eventually.holds(
                "the retry succeeds",
                () -> post("count/operations", "\"slow\"", KEY, "\"slow\"").contains("\"result\":1,"));

        timeOut("\"restarted\"");
        stop();
        cluster.gate.complete(null);
        start(PATIENT);
        assertThat(post("count/operations", "\"restarted\"", KEY, "\"restarted\""))
                .contains("\"result\":1,");
        assertThat(List.of(count("\"slow\""), count("\"restarted\""))).containsOnly("1");
    }

    @Test
    void outcomeInAnEvictedSessionIsReportedAsUnknownAndNotExecutedAgain() throws IOException {
        timeOut("\"evicted\"");
        stop();
        cluster.gate.complete(null);
        for (int i = 0; i <= cluster.client().cluster().parameters().sessionsPerClient(); i++) {
            assertThat(call("--service", "echo", "1").exit()).isZero();
        }
        for (int restart = 0; restart < 2; restart++) {
            start(PATIENT);
            assertThat(post("count/operations", "\"evicted\"", KEY, "\"evicted\""))
                    .startsWith("502 {\"outcome\":\"unknown\"");
        }
        assertThat(count("\"evicted\"")).isEqualTo("1");
    }

    @ParameterizedTest
    @CsvSource({"SUSPENDED_BY_REPAIR, 503, 4", "INDEX_BUILDING, 422, 1"})
    void temporaryRejectionReleasesItsKey(String code, int status, int exit) {
        String name = '"' + code + '"';
        try (KeyedOperations keys = new KeyedOperations(cluster.client(), FIRST_CLUSTER, data, PATIENT, 10, () -> 0)) {
            Answer answer = keys.submit(List.of(name), counted(name)).join();
            assertThat(answer.kind().status).isEqualTo(status);
            assertThat(answer.code()).contains(code);
            assertThat(CommandRun.of("call", "--dir", cluster.shop, "--service=count", name)
                            .exit())
                    .isEqualTo(exit);
            keys.client().call(counted("end " + code));
        }
        assertRetriesExecuteOnce(data, List.of(name));
    }

    @Test
    void operationThatWasNeverSentIsRejectedAndReleasesItsKey(@TempDir Path stopped) throws IOException {
        ClusterFixture.create(stopped, 1);
        ClientConfig config = ClientConfig.fromDirectory(stopped, 0).withDeadline(Duration.ofMillis(20));
        // Over HTTP, a pause of the JVM could end the request before the deadline is noticed.
        try (KeyedOperations keys = new KeyedOperations(config, FIRST_CLUSTER, data, PATIENT, 10, () -> 0)) {
            assertThat(keys.submit(List.of("a"), counted("1")).join().kind()).isEqualTo(Answer.Kind.REJECTED);
            assertThat(keys.submit(List.of("a"), counted("2")).join().kind()).isEqualTo(Answer.Kind.REJECTED);
        }
        assertThat(CommandRun.of("call", "--dir", stopped, "--timeout", "0.02", "1")
                        .exit())
                .isEqualTo(4);
    }

    @Test
    void fullStoreRefusesNewKeysUntilOldOnesExpire() {
        AtomicLong clock = new AtomicLong(1_800_000_000_000L);
        Bytes operation = Payloads.prefix("count").concat(Bytes.utf8("\"expiring\""));
        try (KeyedOperations keys =
                new KeyedOperations(cluster.client(), FIRST_CLUSTER, data, Duration.ofMinutes(8), 2, clock::get)) {
            Answer first = keys.submit(List.of("a"), operation).join();
            clock.addAndGet(Duration.ofMinutes(2).toMillis());
            Answer second = keys.submit(List.of("b"), operation).join();
            assertThatThrownBy(() -> keys.submit(List.of("c"), operation)).hasMessageContaining("limit of 2");
            assertThat(keys.submit(List.of("a"), operation).join()).isEqualTo(first);

            clock.addAndGet(Duration.ofMinutes(9).toMillis());
            assertThat(keys.submit(List.of("c"), operation).join().kind()).isEqualTo(Answer.Kind.EXECUTED);
            assertThat(second.reply().orElseThrow().result()).isEqualTo(Bytes.utf8("2"));
        }
    }

    private static Bytes counted(String name) {
        return Payloads.prefix("count").concat(Bytes.utf8(name));
    }

    private static void assertRetriesExecuteOnce(Path directory, List<String> names) {
        try (KeyedOperations keys =
                new KeyedOperations(cluster.client(), FIRST_CLUSTER, directory, PATIENT, 10, () -> 0)) {
            for (String name : names) {
                Answer answer = keys.submit(List.of(name), counted(name)).join();
                assertThat(answer.kind()).as(name).isEqualTo(Answer.Kind.EXECUTED);
                assertThat(keys.client()
                                .call(counted("[" + name + "]"))
                                .result()
                                .toUtf8())
                        .as("executions of " + name)
                        .isEqualTo("1");
            }
        }
    }

    /** The log reads the clock before each record and after each sync, so a failing clock ends all writes like a crash. */
    @Test
    void operationsOfOneRequestExecuteOnceAfterACrashAtAnyWrite() throws IOException {
        ClientConfig config = cluster.client().withCloseTimeout(Duration.ofMillis(1));
        for (int writes = 0; writes <= 4; writes++) {
            Path directory = Files.createDirectory(data.resolve("crash-" + writes));
            List<String> names = List.of("first-" + writes, "second-" + writes, "third-" + writes);
            AtomicLong remaining = new AtomicLong(Long.MAX_VALUE);
            CompletableFuture<Void> crashed = new CompletableFuture<>();
            LongSupplier clock = () -> {
                if (remaining.getAndDecrement() <= 0) {
                    crashed.complete(null);
                    throw new IllegalStateException("simulated crash");
                }
                return 0;
            };
            try (KeyedOperations keys = new KeyedOperations(config, FIRST_CLUSTER, directory, PATIENT, 10, clock)) {
                remaining.set(writes);
                // The operations share a request, because they wait for the connection.
                List<CompletableFuture<Answer>> answers = names.stream()
                        .map(name -> keys.submit(List.of(name), counted(name)))
                        .toList();
                CompletableFuture.anyOf(crashed, answers.get(2)).join();
            }
            assertRetriesExecuteOnce(directory, names);
        }
    }

    @Test
    void internalErrorOfTheClientStopsTheGatewayAndLosesNoOutcome() {
        OperationLog.Entry defective = new OperationLog.Entry() {
            @Override
            public void numbered(Request request, long number) {
                throw new IllegalStateException("simulated defect");
            }

            @Override
            public void completed(Reply reply, Throwable failure) {}
        };
        ClientConfig config = cluster.client();
        CompletableFuture<Void> failure;
        try (KeyedOperations keys = new KeyedOperations(config, FIRST_CLUSTER, data, PATIENT, 10, () -> 0)) {
            failure = keys.failure();
            keys.client().call(counted("[stopped]"));
            cluster.gate = new CompletableFuture<>();
            CompletableFuture<Answer> answer = keys.submit(List.of("stopped"), counted("stopped"));
            while (keys.client().status().join().outstanding() == 0) {
                Thread.onSpinWait();
            }
            keys.client().submitLogged(counted("defective"), defective);
            assertThat(answer.join().kind()).isEqualTo(Answer.Kind.TIMED_OUT);
        } finally {
            cluster.gate.complete(null);
        }
        assertThat(failure).isCompletedExceptionally();
        assertThatThrownBy(failure::join).hasRootCauseMessage("simulated defect");
        assertRetriesExecuteOnce(data, List.of("stopped"));
    }

    @Test
    void queryWithAReceiptHonorsItsKeyBecauseItIsOrdered() throws IOException {
        start(PATIENT);
        String first = post("count/queries?receipt=true", "\"misrouted\"", KEY, "a");
        assertThat(post("count/queries?receipt=true", "\"misrouted\"", KEY, "a"))
                .isEqualTo(first);
        assertThat(count("\"misrouted\"")).isEqualTo("1");
    }

    @Test
    void keyedQueryIsNotRejectedWhileTheClusterStalls() throws IOException {
        String typed = "{\"type\":\"Find\"}";
        start(PATIENT);
        String first = post("echo/queries?receipt=true", typed, KEY, "a");
        timeOut("\"stalls\"");
        try {
            assertThat(post("echo/queries?receipt=true", typed, KEY, "a")).isEqualTo(first);
            assertThat(post("echo/queries?receipt=true", typed, KEY, "b")).startsWith("504 ");
        } finally {
            cluster.gate.complete(null);
        }
    }

    private Stream<String> events(String query, String... headers) {
        HttpRequest.Builder request = ShopCluster.request(gateway.port(), "echo/events" + query);
        HttpResponse<Stream<String>> response = ShopCluster.send(
                        headers.length == 0 ? request : request.headers(headers), HttpResponse.BodyHandlers.ofLines())
                .join();
        assertThat(response.statusCode()).isEqualTo(200);
        return response.body();
    }

    private static List<JsonNode> firstEvents(Stream<String> lines, int count) {
        try (lines) {
            return lines.filter(line -> line.startsWith("data: "))
                    .limit(count)
                    .map(GatewayTest::json)
                    .toList();
        }
    }

    @Test
    void eventStreamResumesAfterTheLastEventId() throws IOException {
        start(PATIENT);
        Stream<String> live = events("?prefix=%5B1");
        long seq = json(post("echo/operations", "[1,\n\n1]")).get("seq").asLong();
        post("echo/operations", "[2]");
        post("echo/operations", "[1\n\ndata: 3", "Content-Type", BINARY);
        List<JsonNode> events = firstEvents(live, 2);
        assertThat(events.get(0).get("place").asText()).isEqualTo(seq + ".0");
        assertThat(events.get(0).get("key").asText()).isEqualTo("[1,\n");
        assertThat(events.get(0).get("body")).hasToString("[1,1]");
        assertThat(events.get(1).get("bodyText").asText()).isEqualTo("[1\n\ndata: 3");

        assertThat(firstEvents(events("?after=0", "Last-Event-ID", seq + ".0"), 1)
                        .get(0)
                        .get("body"))
                .hasToString("[2]");
    }

    @Test
    void eventStreamMarksTheEventsOfTimers() throws IOException {
        start(PATIENT);
        Stream<String> live = events("?prefix=%22lat");
        post("echo/operations", "\"later\"");

        assertThat(firstEvents(live, 2))
                .extracting(event -> event.path("timer").asText())
                .containsExactly("", "true");
    }

    /** Emits twice as much as a paused stream can buffer. JSON needs six bytes for each zero. */
    private static void flood() {
        try (PbftClient client = PbftClient.connect(cluster.client())) {
            for (int i = 0; i < 36; i++) {
                client.call(Payloads.prefix("echo").concat(Bytes.wrap(new byte[200_000])));
            }
            // Replicas evict events only when a new block of 16 sequence numbers starts.
            for (int i = 0; i <= 16; i++) {
                client.call(Payloads.prefix("echo").concat(Bytes.utf8("true")));
            }
        }
    }

    @Test
    void readerThatFallsBehindIsToldAboutTheGap() throws IOException {
        start(PATIENT);
        try (Socket paused = open("GET /v1/services/echo/events", LOCAL_CALLER)) {
            assertThat(status(paused)).isEqualTo("200");
            flood();
            Iterator<String> end = new BufferedReader(
                            new InputStreamReader(paused.getInputStream(), StandardCharsets.UTF_8))
                    .lines()
                    .dropWhile(line -> !line.matches("event: (gap|end)") && !line.endsWith("true}"))
                    .iterator();
            assertThat(end.next()).isEqualTo("event: gap");
            String resumeAfter = json(end.next()).get("resumeAfter").asText();
            assertThat(Place.parse(resumeAfter)).isGreaterThan(Place.START);
        }
    }

    @Test
    void stalledSenderAndStalledReaderAreDisconnected() throws IOException {
        start(cluster.client(), Duration.ofSeconds(2));
        try (Socket sender = open(
                        "POST /v1/operations", LOCAL_CALLER, "Content-Type: application/json", "Content-Length: 9");
                Socket reader = open("GET /v1/services/echo/events", LOCAL_CALLER)) {
            assertThat(status(reader)).isEqualTo("200");
            flood();
            assertThat(sender.getInputStream().read()).isEqualTo(-1);
            Eventually.holds("both requests are aborted", gateway::isIdle);
        }
    }

    @Test
    void callPrintsTheResultAndReportsEachOutcomeInItsExitCode() throws IOException {
        Path file = Files.writeString(data.resolve("operation.json"), "\uFEFF{\"n\":1.10}");
        assertThat(call("--service", "echo", "--file", file)).isEqualTo(new CommandRun(0, "{\"n\":1.10}\n", ""));
        assertThat(call("--service", "echo", "--encoding", "hex", "00ff").out()).isEqualTo("00ff\n");
        CommandRun failed = call("--service", "echo", "--json", "false");
        assertThat(failed.exit()).isEqualTo(1);
        assertThat(failed.out()).startsWith("{\"outcome\":\"failed\",\"error\":\"that is not true\"");
        assertThat(call("1").err()).contains("--service NAME");
        assertThat(call("--service", "echo", "{a}").exit()).isEqualTo(2);
        assertThat(call("--service", "echo").exit()).isEqualTo(2);
    }

    @Test
    void callThatCannotSaveItsReceiptDoesNotExitAsIfNothingWasSent() throws IOException {
        Path broken = Files.createSymbolicLink(data.resolve("receipt"), data.resolve("absent/receipt"));
        CommandRun executed = call("--service", "count", "--receipt", broken, "\"unsaved\"");
        assertThat(executed.err()).contains("its receipt cannot be written");
        assertThat(executed.exit()).isEqualTo(3);
        assertThat(executed.out()).isEqualTo("1\n");
    }

    @Test
    void severalKeysWithoutClientZeroRequireAChoice() throws IOException {
        Files.copy(cluster.shop.resolve("cluster.json"), data.resolve("cluster.json"));
        for (String client : List.of("client-1", "client-10")) {
            Files.createFile(Files.createDirectory(data.resolve(client)).resolve("key.pem"));
        }
        assertThat(CommandRun.of("get", "--dir", data, "k").err()).contains("[1, 10]", "--client");
    }

    private static String verifyWithPython(Path file, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of("python3", "-B", "../examples/verify_receipt.py"));
        command.addAll(List.of(options));
        command.addAll(List.of(cluster.shop.resolve("cluster.json").toString(), file.toString()));
        Process python = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(python.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    private String verifyAnswer(String request, String response) throws IOException {
        return verifyWithPython(
                Files.writeString(data.resolve("answer.json"), response.substring(4)),
                "--service=echo",
                "--request-file=" + Files.writeString(data.resolve("request"), request));
    }

    @Test
    void bothVerifiersRejectTheAnswerToADifferentQuestion() throws IOException {
        start(PATIENT);
        String json = post("echo/queries?receipt=true", "[1]").substring(4);
        Path answer = Files.writeString(data.resolve("answer.json"), json);
        Path receipt = Files.write(
                data.resolve("receipt"),
                Base64.getDecoder().decode(Json.parse(json).get("receipt").asText()));
        Map<String, String> problems = Map.of(
                "--service=echo --request=[1] --max-age=1h", "",
                "--service=echo --request=[2]", "different request",
                "--service=count --request=[1]", "different service",
                "--request=[1]", "different service");

        for (Map.Entry<String, String> problem : problems.entrySet()) {
            String[] options = problem.getKey().split(" ");
            boolean matches = problem.getValue().isEmpty();
            CommandRun java = CommandRun.of(Stream.concat(
                            Stream.of("verify", "--config", cluster.shop.resolve("cluster.json"), receipt),
                            Stream.of(options))
                    .toArray());
            assertThat(java.exit()).as(problem.getKey()).isEqualTo(matches ? 0 : 1);
            assertThat(java.out()).contains(problem.getValue(), "echo", "[1]");
            assertThat(verifyWithPython(answer, options))
                    .startsWith(matches ? "{" : "not valid")
                    .contains(problem.getValue(), "\"echo\"", "\"[1]\"");
        }
        assertThat(verifyWithPython(answer, "--service=echo"))
                .startsWith("cannot check")
                .contains("--request");
        assertThat(verifyWithPython(receipt, "--max-age=0s"))
                .startsWith("not valid")
                .contains("--max-age");
        assertThat(CommandRun.of(
                                "verify",
                                "--config",
                                cluster.shop.resolve("cluster.json"),
                                "--max-age=0s",
                                "--json",
                                receipt)
                        .out())
                .contains("\"valid\":false", "--max-age");
    }

    @Test
    void verifierRejectsAnswersThatReinterpretTheSignedResult() throws IOException {
        start(PATIENT);
        // These bytes are the 32-bit integer 49, and also the JSON value 1 in UTF-32.
        String binary = post("echo/operations?receipt=true&encoding=hex", "\0\0\0" + "1", "Content-Type", BINARY);
        String failed = post("echo/operations?receipt=true", "false");
        String failureHex = "\"resultHex\":\"" + Bytes.utf8("that is not true").toHex() + "\"";
        assertThat(List.of(verifyAnswer("\0\0\0" + "1", binary), verifyAnswer("false", failed)))
                .allMatch(line -> line.startsWith("{"));
        assertThat(List.of(
                        verifyAnswer("\0\0\0" + "1", binary.replace("\"resultHex\":\"00000031\"", "\"result\":1")),
                        verifyAnswer("false", failed.replace("\"error\":\"that is not true\"", failureHex)),
                        verifyAnswer("false", failed.replace("\"outcome\":\"failed\",", ""))))
                .allMatch(line -> line.startsWith("not valid"));
    }

    @Test
    void receiptsVerifyWithTheGenesisAfterMostReplicaKeysChanged(@TempDir Path root) throws IOException {
        ShopCluster shared = cluster;
        try (ShopCluster changing = new ShopCluster(root)) {
            cluster = changing;
            for (int id = 1; id < 4; id++) {
                cluster.pass("key rotate replica-" + id + " --force --public-key "
                        + run("key", "generate", "--dir", cluster.acme, "replica-" + id));
            }
            List<Path> receipts = new ArrayList<>(List.of(data.resolve("put"), data.resolve("call")));
            run("put", "--dir", cluster.shop, "k", "v", "--receipt", receipts.get(0));
            assertThat(call("--service", "echo", "--receipt", receipts.get(1), "1")
                            .exit())
                    .isZero();
            for (Path receipt : receipts) {
                run("verify", "--config", cluster.shop.resolve("cluster.json"), receipt);
                assertThat(verifyWithPython(receipt)).startsWith("{\"client\": 1,");
            }

            start(PATIENT);
            String answer = post("echo/operations?receipt=true", "[1.10]", KEY, "a");
            assertThat(verifyAnswer("[1.10]", answer)).contains("\"EXECUTED\"");
            assertThat(post("echo/operations?receipt=true", "[1.10]", KEY, "a")).isEqualTo(answer);
            assertThat(verifyAnswer("false", post("echo/queries?receipt=true", "false")))
                    .contains("\"FAILED\"");
            assertThat(verifyAnswer("[1.10]", answer.replace("[1.10]", "[1.1]")))
                    .contains("does not prove the field 'result'");
            assertThat(verifyAnswer("1", post("echo/queries?receipt=true&fromEra=3", "1")))
                    .contains("not valid", "from era 3, but the keys from era 0");
            assertThat(verifyAnswer("1", post("echo/queries?receipt=true&fromEra=1", "1")))
                    .contains("do not lead from era 0");
            stop();
        } finally {
            cluster = shared;
        }
    }
}
