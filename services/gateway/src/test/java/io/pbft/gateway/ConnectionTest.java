package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.pbft.transport.BufferLimit;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks the framing of HTTP requests, and the memory that a connection may hold. */
class ConnectionTest extends GatewayFixture {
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
        start(client().withDeadline(PATIENT), PATIENT);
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
        Map<String, String> all = new HashMap<>(Map.of("Content-Type", "application/json", "Authorization", BEARER));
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
        await("the gateway buffers " + least + " to " + most + " bytes", () -> {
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
        start(client(), end.equals("timeout") ? Duration.ofSeconds(1) : PATIENT);
        String text = switch (stalled) {
            case "body" -> rawPost("echo/queries", "Content-Length: 200000", "1".repeat(100_000));
            case "head" -> "GET / HTTP/1.1\r\n" + "a:b\r\n".repeat(1_000);
            case "pipeline" ->
                rawPost("count/operations", "Content-Length: 1", "p") + "GET / HTTP/1.1\r\n\r\n".repeat(400);
            default -> "GET /v1/services/echo/events HTTP/1.1\r\n" + LOCAL_CALLER + "\r\n\r\n";
        };
        // A closed gate would also block a replica that has yet to execute the previous case's operation.
        if (stalled.equals("pipeline")) {
            SERVICES.gate = new CompletableFuture<>();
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
            SERVICES.gate.complete(null);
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
    void stalledSenderAndStalledReaderAreDisconnected() throws IOException {
        start(client(), Duration.ofSeconds(2));
        try (Socket sender = open(
                        "POST /v1/operations", LOCAL_CALLER, "Content-Type: application/json", "Content-Length: 9");
                Socket reader = open("GET /v1/services/echo/events", LOCAL_CALLER)) {
            assertThat(status(reader)).isEqualTo("200");
            flood();
            assertThat(sender.getInputStream().read()).isEqualTo(-1);
            await("both requests are aborted", gateway::isIdle);
        }
    }
}
