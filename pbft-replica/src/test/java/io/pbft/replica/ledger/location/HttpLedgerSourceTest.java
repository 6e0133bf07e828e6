package io.pbft.replica.ledger.location;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the HTTP source against a local server that misbehaves in a different way for each file. */
class HttpLedgerSourceTest {
    private static final Bytes LARGE =
            Bytes.utf8(IntStream.range(0, 25_000).boxed().toList().toString());

    private HttpServer server;
    private volatile String retryAfter = "";
    private final AtomicInteger requests = new AtomicInteger();
    private final BlockingQueue<HttpExchange> held = new LinkedBlockingQueue<>();
    private final AtomicInteger redirected = new AtomicInteger();

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
        server.createContext("/ledger/", this::serve);
        server.start();
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private void serve(HttpExchange exchange) throws IOException {
        int attempt = requests.incrementAndGet();
        switch (exchange.getRequestURI().getPath().substring("/ledger/".length())) {
            case "range" -> {
                byte[] range = Bytes.utf8(exchange.getRequestHeaders().getFirst("Range"))
                        .toByteArray();
                exchange.sendResponseHeaders(206, range.length);
                exchange.getResponseBody().write(range);
            }
            case "enormous" -> {
                exchange.sendResponseHeaders(200, Long.MAX_VALUE);
                exchange.getResponseBody().write(new byte[20_000]);
                exchange.getResponseBody().flush();
                return;
            }
            case "moved" -> {
                exchange.getResponseHeaders().add("Location", "/ledger/target?signature=abc");
                exchange.sendResponseHeaders(302, -1);
            }
            case "region" -> respond(exchange, 301, "Moved. ".repeat(50) + "<Endpoint>right.invalid</Endpoint>");
            case "target" -> redirected.incrementAndGet();
            case "busy" ->
                respond(exchange, attempt <= 3 ? List.of(503, 429, 502).get(attempt - 1) : 206, "done");
            case "down" -> respond(exchange, 503, "<html><b>Disk</b>\n\033[2J\u202efull</html>");
            case "later" -> {
                exchange.getResponseHeaders().add("Retry-After", retryAfter);
                respond(exchange, 429, "");
            }
            case "dropped" -> {
                if (attempt > 1) {
                    respond(exchange, 206, "done");
                }
            }
            case "interrupted" -> {
                int from = Integer.parseInt(
                        exchange.getRequestHeaders().getFirst("Range").split("[=-]", -1)[1]);
                exchange.sendResponseHeaders(206, LARGE.size() - from);
                exchange.getResponseBody().write(LARGE.toByteArray(), from, Math.min(70_000, LARGE.size() - from));
                exchange.getResponseBody().flush();
                if (from + 70_000 < LARGE.size()) {
                    return;
                }
            }
            case "held" -> {
                held.add(exchange);
                return;
            }
            case "secret" ->
                respond(exchange, 401, "bad: " + exchange.getRequestHeaders().getFirst("Authorization") + " hunter2");
            case "login" -> {
                exchange.getResponseHeaders().add("Content-Type", "text/html; charset=utf-8");
                respond(exchange, 200, "<form>");
            }
            case "pruned", "heads/0/0", "bodies/0/0" -> respond(exchange, 403, "<Code>AccessDenied</Code>");
            default -> exchange.sendResponseHeaders(404, -1);
        }
        exchange.close();
    }

    private static void respond(HttpExchange exchange, int status, String text) throws IOException {
        byte[] body = Bytes.utf8(text).toByteArray();
        exchange.sendResponseHeaders(status, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
    }

    private HttpLedgerSource source(Duration timeout) {
        String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/ledger";
        return new HttpLedgerSource(url, base -> () -> new HttpCredential.Basic("auditor", "hunter2"), timeout);
    }

    private Bytes read(String file, long offset, int length, Duration timeout) {
        return LedgerReader.await(source(timeout).read(file, offset, length));
    }

    @Test
    void requestsARangeAndTreatsAMissingFileAsEmpty() {
        assertThat(read("range", 10, 100, HttpLedgerSource.TIMEOUT).toUtf8()).isEqualTo("bytes=10-109");
        assertThat(read("missing", 0, 100, HttpLedgerSource.TIMEOUT)).isEqualTo(Bytes.EMPTY);
    }

    @Test
    void readsNoMoreThanItRequested() {
        assertThat(read("enormous", 0, 100, HttpLedgerSource.TIMEOUT).size()).isEqualTo(100);
        assertThatThrownBy(() -> read("enormous", 1 << 30, 100, HttpLedgerSource.TIMEOUT))
                .hasMessageContaining("does not support range requests");
    }

    @Test
    void stalledBodyFailsTheRead() {
        assertThatThrownBy(() -> read("enormous", 0, 30_000, Duration.ofMillis(200)))
                .isInstanceOf(UncheckedIOException.class);
    }

    @Test
    void redirectIsNotFollowed() {
        assertThatThrownBy(() -> read("moved", 0, 100, HttpLedgerSource.TIMEOUT))
                .hasMessageContaining("HTTP status 302, a redirect to \"/ledger/target\"");
        assertThat(redirected).hasValue(0);
    }

    @Test
    void errorNamesTheEndpointOfABucketInADifferentRegion() {
        assertThatThrownBy(() -> read("region", 0, 100, HttpLedgerSource.TIMEOUT))
                .hasMessageContainingAll("HTTP status 301", "endpoint right.invalid");
    }

    @Test
    void temporaryStatusesAndDroppedConnectionsAreRetried() {
        assertThat(read("busy", 0, 100, HttpLedgerSource.TIMEOUT).toUtf8()).isEqualTo("done");
        assertThat(requests.getAndSet(-2)).isEqualTo(4);
        assertThat(read("dropped", 0, 100, HttpLedgerSource.TIMEOUT).toUtf8()).isEqualTo("done");
    }

    @Test
    @Tag("slow")
    void retriesAreBoundedAndTheErrorHasTheEscapedReason() {
        assertThatThrownBy(() -> read("down", 0, 8, Duration.ofSeconds(5)))
                .hasMessageEndingWith("HTTP status 503: \"Disk \\u001b[2J\\u202efull\" (attempt 8)");
        assertThat(requests).hasValue(HttpLedgerSource.ATTEMPTS_MAX);
    }

    @Test
    void requestIsNotRepeatedBeforeRetryAfter() {
        for (String value : List.of("3600", "999999999999999999", "Fri, 1 Jan 2100 00:00:00 GMT")) {
            retryAfter = value;
            assertThatThrownBy(() -> read("later", 0, 100, HttpLedgerSource.TIMEOUT))
                    .hasMessageContaining("HTTP status 429 (attempt 1, Retry-After ");
        }
        assertThat(requests).hasValue(3);
    }

    @Test
    @Tag("slow")
    void slowResponseContinuesAfterTheBytesThatHaveArrived() {
        assertThat(read("interrupted", 0, LARGE.size(), Duration.ofSeconds(2))).isEqualTo(LARGE);
        assertThat(requests).hasValue(3);
    }

    @Test
    void readsBeyondTheLimitWaitSoThatEachGetsEnoughOfASlowLink() throws Exception {
        HttpLedgerSource source = source(HttpLedgerSource.TIMEOUT);
        int limit = HttpLedgerSource.ACTIVE_BYTES_MAX / LedgerSource.READ_BYTES_MAX;
        List<CompletableFuture<Bytes>> reads = IntStream.range(0, 3 * limit)
                .mapToObj(i -> source.read("held", 0, LedgerSource.READ_BYTES_MAX))
                .toList();
        for (int answered = 0; answered < reads.size(); answered++) {
            try (HttpExchange next = held.take()) {
                assertThat(requests.get()).isLessThanOrEqualTo(answered + limit);
                respond(next, 206, "done");
            }
        }
        assertThat(reads.stream().map(LedgerReader::await)).containsOnly(Bytes.utf8("done"));
    }

    @Test
    void status403MeansMissingOnlyForOptionalFiles() {
        assertThat(read("pruned", 0, 8, HttpLedgerSource.TIMEOUT)).isEqualTo(Bytes.EMPTY);
        assertThat(read("heads/0/0", 0, 8, HttpLedgerSource.TIMEOUT)).isEqualTo(Bytes.EMPTY);
        assertThatThrownBy(() -> read("bodies/0/0", 0, 8, HttpLedgerSource.TIMEOUT))
                .hasMessageContaining("HTTP status 403: \"AccessDenied\"");
    }

    @Test
    void errorForAMissingCredentialShowsTheLineToAdd() {
        String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/ledger";
        HttpLedgerSource anonymous =
                new HttpLedgerSource(url, base -> () -> HttpCredential.NONE, HttpLedgerSource.TIMEOUT);

        assertThatThrownBy(() -> LedgerReader.await(anonymous.read("secret", 0, 8)))
                .hasMessageContainingAll("HTTP status 401", "URL bearer TOKEN", "PBFT_LEDGER_CREDENTIALS_FILE");
    }

    @Test
    void errorsNeverContainCredentials() {
        assertThatThrownBy(() -> read("secret", 0, 8, HttpLedgerSource.TIMEOUT))
                .hasMessageEndingWith("HTTP status 401: \"bad: Basic *** ***\". Check the credentials for this URL");
        assertThat(requests).hasValue(1);
        for (String start : List.of("http://a:hunter2", "http://a:hunter2 ^", "htp://a:hunter2")) {
            assertThatThrownBy(() -> LedgerLocation.open(start + "@127.0.0.1/"))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageNotContaining("hunter2")
                    .hasNoCause();
        }
    }

    @Test
    void loginPageIsNotMistakenForAFile() {
        assertThatThrownBy(() -> read("login", 0, 100, HttpLedgerSource.TIMEOUT))
                .hasMessageContaining("web page");
    }
}
