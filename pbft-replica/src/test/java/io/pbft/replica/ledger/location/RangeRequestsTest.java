package io.pbft.replica.ledger.location;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.LedgerSource;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the HTTP source against the responses that RFC 9110 allows for a range request, and some that it forbids. */
class RangeRequestsTest {
    private static final String FILE = "0123456789abcdefghijklmnopqrstuvwxyz";
    private static final int SIZE = FILE.length();

    private record Response(int status, String body, Map<String, String> headers) {}

    private interface Responder {
        Response respond(int from, int to);
    }

    private final List<Headers> requests = new CopyOnWriteArrayList<>();
    private volatile Responder responder;
    private HttpServer server;
    private LedgerSource source;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
        server.createContext("/", exchange -> {
            try (exchange) {
                requests.add(exchange.getRequestHeaders());
                String[] range = exchange.getRequestHeaders().getFirst("Range").split("[=-]", -1);
                Response response = responder.respond(Integer.parseInt(range[1]), Integer.parseInt(range[2]) + 1);
                response.headers().forEach(exchange.getResponseHeaders()::add);
                // On a reused connection, each response would wait for a delayed acknowledgment.
                exchange.getResponseHeaders().add("Connection", "close");
                // The chunked coding leaves Content-Range as the only indication of the length.
                exchange.sendResponseHeaders(response.status(), 0);
                exchange.getResponseBody().write(Bytes.utf8(response.body()).toByteArray());
            }
        });
        server.start();
        source = LedgerLocation.open("http://127.0.0.1:" + server.getAddress().getPort());
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private static Response part(int from, int to, String format) {
        int end = Math.min(to, SIZE);
        String range = String.format(Locale.ROOT, format, from, end - 1, SIZE);
        return from >= SIZE
                ? new Response(416, "no such range", Map.of())
                : new Response(206, FILE.substring(from, end), Map.of("Content-Range", range));
    }

    private static Response part(int from, int to) {
        return part(from, to, "bytes %d-%d/%d");
    }

    private static Response unsatisfiable() {
        return new Response(416, "no such range", Map.of("Content-Range", "bytes */" + SIZE));
    }

    private String read(int offset, int length) {
        return LedgerReader.await(source.read("head", offset, length)).toUtf8();
    }

    private void assertReadsTheFile(Responder behavior) {
        responder = behavior;
        assertThat(read(0, 100)).isEqualTo(FILE);
        assertThat(read(5, 20)).isEqualTo(FILE.substring(5, 25));
        assertThat(read(30, 20)).isEqualTo(FILE.substring(30));
        assertThat(read(SIZE, 20)).isEmpty();
    }

    private void assertRejected(Response response, String reason) {
        responder = (from, to) -> response;
        assertThatThrownBy(() -> read(5, 20)).hasMessageContaining(reason);
    }

    @Test
    void exactResponseNeedsOneRequest() {
        assertReadsTheFile((from, to) -> from >= SIZE ? unsatisfiable() : part(from, to));
        assertThat(requests).hasSize(4);
    }

    @Test
    void serverMayIgnoreTheRange() {
        assertReadsTheFile((from, to) -> new Response(200, FILE, Map.of("Accept-Ranges", "none")));
    }

    @Test
    void status200WithAContentRangeIsAPart() {
        assertReadsTheFile((from, to) -> {
            Response part = part(from, to);
            return part.status() == 206 ? new Response(200, part.body(), part.headers()) : part;
        });
    }

    @Test
    void shortPartsAreContinuedWithoutUsingUpTheAttempts() {
        assertReadsTheFile((from, to) -> part(from, Math.min(to, from + 4)));
    }

    @Test
    void completeLengthMayBeUnknown() {
        assertReadsTheFile((from, to) -> part(from, Math.min(to, from + 16), "bytes %d-%d/*"));
    }

    @Test
    void unitIsCaseInsensitiveAndNumbersMayHaveLeadingZeros() {
        assertReadsTheFile((from, to) -> part(from, Math.min(to, from + 16), "Bytes %030d-%03d/%03d"));
    }

    @Test
    void partMayStartEarlierAndEndLater() {
        assertReadsTheFile((from, to) -> part(from / 16 * 16, from / 16 * 16 + 16));
    }

    @Test
    void rejectedRangeWithinTheFileIsNotItsEnd() {
        responder = (from, to) -> requests.size() == 1 ? unsatisfiable() : part(from, to);
        assertThat(read(30, 20)).isEqualTo(FILE.substring(30));
    }

    @Test
    void partsOfDifferentVersionsAreNotCombined() {
        responder = (from, to) -> {
            Response part = part(from, from + 20);
            boolean old = requests.size() == 1;
            return new Response(
                    206,
                    old ? "-".repeat(20) : part.body(),
                    Map.of("Content-Range", part.headers().get("Content-Range"), "ETag", old ? "\"1\"" : "\"2\""));
        };
        assertThat(read(0, 100)).isEqualTo(FILE);
    }

    @Test
    void contentCodingsAreDeclined() {
        assertRejected(new Response(200, FILE, Map.of("Content-Encoding", "GZIP")), "compressed");
        assertThat(requests.get(0).getFirst("Accept-Encoding")).isEqualTo("identity");
        assertReadsTheFile((from, to) -> new Response(200, FILE, Map.of("Content-Encoding", "identity")));
    }

    @Test
    void otherContentIsNotMistakenForTheRange() {
        assertRejected(part(6, 25), "different range");
        for (String range : List.of("items 5-24/36", "bytes 5-24/" + "9".repeat(30), "bytes */36")) {
            assertRejected(new Response(206, FILE, Map.of("Content-Range", range)), "different range");
        }
        assertRejected(
                new Response(206, "--x", Map.of("Content-Type", "Multipart/Byteranges; boundary=x")),
                "different range");
        assertRejected(new Response(200, "<form>", Map.of("Content-Type", "Text/HTML")), "web page");
        assertRejected(new Response(203, FILE, Map.of()), "HTTP status 203");
    }
}
