package io.pbft.cli.governance;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.cli.TestToken;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * A proxy that demands a password, and answers 403 for a missing file like a bucket. The first attempt of every second
 * read fails, in turn with a status and with a truncated body.
 */
final class UnreliableProxy implements AutoCloseable {
    static final String LOGIN = "auditor:correct horse";

    final AtomicInteger failures = new AtomicInteger();

    /** The path and the range of each authorized request. */
    final Set<String> reads = ConcurrentHashMap.newKeySet();

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final HttpServer server;
    private final String target;

    UnreliableProxy(String target) throws IOException {
        this.target = target;
        this.server = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 100);
        server.createContext("/", this::forward);
        server.start();
    }

    String url() {
        return "http://127.0.0.1:" + server.getAddress().getPort();
    }

    private void forward(HttpExchange exchange) throws IOException {
        try (exchange) {
            String expected = "Basic " + Base64.getEncoder().encodeToString(LOGIN.getBytes(StandardCharsets.UTF_8));
            if (!expected.equals(exchange.getRequestHeaders().getFirst("Authorization"))) {
                exchange.getResponseHeaders().add("WWW-Authenticate", "Basic realm=\"ledger\"");
                exchange.sendResponseHeaders(401, -1);
                return;
            }
            String range = exchange.getRequestHeaders().getFirst("Range");
            boolean fails = reads.add(exchange.getRequestURI() + " " + range) && reads.size() % 2 == 0;
            HttpResponse<byte[]> response = client.sendAsync(
                            TestToken.request(URI.create(target + exchange.getRequestURI()))
                                    .header("Range", range)
                                    .build(),
                            HttpResponse.BodyHandlers.ofByteArray())
                    .join();
            byte[] body = response.body();
            if (fails && failures.incrementAndGet() % 2 == 0) {
                exchange.getResponseHeaders().add("Retry-After", "1");
                exchange.sendResponseHeaders(503, -1);
                return;
            }
            exchange.sendResponseHeaders(response.statusCode() == 404 ? 403 : response.statusCode(), body.length);
            exchange.getResponseBody().write(body, 0, fails ? body.length / 2 : body.length);
            exchange.getResponseBody().flush();
        }
    }

    @Override
    public void close() {
        server.stop(0);
    }
}
