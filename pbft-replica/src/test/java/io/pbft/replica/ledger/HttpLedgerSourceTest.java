package io.pbft.replica.ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the HTTP source against a local server that misbehaves in a different way for each file. */
class HttpLedgerSourceTest {
    private HttpServer server;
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
                exchange.getResponseHeaders().add("Location", "/ledger/target");
                exchange.sendResponseHeaders(302, -1);
            }
            case "target" -> redirected.incrementAndGet();
            default -> exchange.sendResponseHeaders(404, -1);
        }
        exchange.close();
    }

    private Bytes read(String file, long offset, int length, Duration timeout) {
        String url = "http://127.0.0.1:" + server.getAddress().getPort() + "/ledger";
        return LedgerReader.await(new HttpLedgerSource(url, timeout).read(file, offset, length));
    }

    @Test
    void requestsARangeAndTreatsAMissingFileAsEmpty() {
        assertThat(read("range", 10, 100, HttpLedgerSource.TIMEOUT).toUtf8()).isEqualTo("bytes=10-109");
        assertThat(read("missing", 0, 100, HttpLedgerSource.TIMEOUT)).isEqualTo(Bytes.EMPTY);
    }

    @Test
    void readsNoMoreThanItRequested() {
        assertThat(read("enormous", 0, 100, HttpLedgerSource.TIMEOUT).size()).isEqualTo(100);
        assertThatThrownBy(() -> read("enormous", 5, 100, HttpLedgerSource.TIMEOUT))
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
                .hasMessageContaining("HTTP status 302");
        assertThat(redirected).hasValue(0);
    }
}
