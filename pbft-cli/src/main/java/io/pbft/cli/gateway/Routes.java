package io.pbft.cli.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the gateway's routes, each request on its own thread. {@code docs/reference/http-routes.md} specifies them. */
final class Routes implements HttpHandler {
    private static final Logger LOG = LoggerFactory.getLogger(Routes.class);

    /** A replica holds 64 event queries of a client, and a subscription can have two. */
    static final int STREAMS_MAX = 32;

    /** An unsent operation is rejected at its deadline, and that answer is more useful than "unknown". */
    private static final long DEADLINE_MARGIN_MILLIS = 500;

    private static final Pattern PATH = Pattern.compile("/v1(?:/services/([^/]+))?/(operations|queries|events)");
    private static final Pattern KEY = Pattern.compile("[ -~]{1,255}");
    private static final String JSON = "application/json";
    private static final String BINARY = "application/octet-stream";

    private final Access access;
    private final KeyedOperations operations;
    private final EraProofs eras;
    private final Duration timeout;
    private final Runnable onProgress;
    private final Semaphore streams = new Semaphore(STREAMS_MAX);
    private final AtomicInteger activeRequests = new AtomicInteger();

    /** @param onProgress restarts the timeout of the calling thread's request */
    Routes(Access access, KeyedOperations operations, EraProofs eras, Duration timeout, Runnable onProgress) {
        this.access = access;
        this.operations = operations;
        this.eras = eras;
        this.timeout = timeout;
        this.onProgress = onProgress;
    }

    boolean isIdle() {
        return activeRequests.get() == 0;
    }

    /** An I/O error must leave this method, because the server otherwise never releases the connection's slot. */
    @Override
    public void handle(HttpExchange exchange) throws IOException {
        Headers headers = exchange.getResponseHeaders();
        headers.set("Cache-Control", "no-store");
        headers.set("X-Content-Type-Options", "nosniff");
        headers.set("Cross-Origin-Resource-Policy", "same-origin");
        activeRequests.incrementAndGet();
        try {
            access.check(exchange.getRequestHeaders());
            route(exchange);
        } catch (RequestException e) {
            if (e.status == 401) {
                headers.set("WWW-Authenticate", "Bearer");
            }
            send(exchange, e.status, new Answer(Answer.Kind.REJECTED, String.valueOf(e.getMessage())).toJson(false));
        } catch (InterruptedException e) {
            throw new InterruptedIOException("the request was aborted");
        } catch (ExecutionException | RuntimeException e) {
            LOG.error("Cannot answer a request", e);
            send(exchange, 500, new Answer(Answer.Kind.LOST, "internal error; see the gateway's log").toJson(false));
        } finally {
            activeRequests.decrementAndGet();
        }
        // Closing the exchange would also discard an unread body, but would hide an error.
        exchange.getRequestBody().close();
        exchange.close();
    }

    private void route(HttpExchange exchange) throws IOException, InterruptedException, ExecutionException {
        Matcher path = PATH.matcher(exchange.getRequestURI().getRawPath());
        if (!path.matches()) {
            throw new RequestException(
                    404, "expected the path /v1/services/NAME/ followed by operations, queries or events");
        }
        String service = Objects.toString(path.group(1), "");
        Bytes prefix = parse(404, () -> Payloads.prefix(service));
        String method = path.group(2).equals("events") ? "GET" : "POST";
        if (!exchange.getRequestMethod().equals(method)) {
            exchange.getResponseHeaders().set("Allow", method);
            throw new RequestException(405, "this route requires " + method);
        }
        if (method.equals("GET")) {
            stream(exchange, service);
        } else {
            call(exchange, prefix, path.group(2).equals("queries"));
        }
    }

    private void call(HttpExchange exchange, Bytes prefix, boolean query)
            throws IOException, InterruptedException, ExecutionException {
        Map<String, String> parameters =
                parameters(exchange, Map.of("receipt", "true|false", "fromEra", "[0-9]{1,9}", "encoding", "hex"));
        boolean withReceipt = "true".equals(parameters.get("receipt"));
        boolean ordered = !query || withReceipt;
        List<String> keys = ordered ? exchange.getRequestHeaders().get("Idempotency-Key") : null;
        if (keys != null && (keys.size() != 1 || !KEY.matcher(keys.get(0)).matches())) {
            throw new RequestException(400, "expected one Idempotency-Key of 1 to 255 printable ASCII characters");
        }
        Bytes operation = prefix.concat(readBody(exchange, Payloads.bytesMax(prefix)));
        Answer answer = keys == null
                ? Answer.await(operations.client(), operation, ordered)
                : awaitKeyed(keys.get(0), operation);
        ObjectNode document = answer.toJson(parameters.containsKey("encoding"));
        Optional<Receipt> receipt = answer.receipt();
        if (withReceipt && receipt.isPresent()) {
            document.put("receipt", receipt.get().encode().toByteArray());
            eras.addTo(document, Long.parseLong(parameters.getOrDefault("fromEra", "0")), receipt.get());
        }
        send(exchange, answer.kind().status, document);
    }

    private Answer awaitKeyed(String key, Bytes operation) throws InterruptedException, ExecutionException {
        try {
            return operations
                    .submit(key, operation)
                    .get(timeout.toMillis() + DEADLINE_MARGIN_MILLIS, TimeUnit.MILLISECONDS);
        } catch (TimeoutException e) {
            return new Answer(
                    Answer.Kind.TIMED_OUT, "the operation is still in progress. Retry with the same Idempotency-Key");
        }
    }

    /** A web page cannot send either content type without the server's consent. */
    private static Bytes readBody(HttpExchange exchange, int bytesMax) throws IOException {
        String header = Objects.toString(exchange.getRequestHeaders().getFirst("Content-Type"), "");
        String type = header.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
        if (!type.equals(JSON) && !type.equals(BINARY)) {
            throw new RequestException(415, "set Content-Type to " + JSON + ", or to " + BINARY + " for other formats");
        }
        Bytes body = Bytes.wrap(exchange.getRequestBody().readNBytes(bytesMax + 1));
        if (body.size() > bytesMax) {
            exchange.getResponseHeaders().set("Connection", "close");
            throw new RequestException(413, "the body has more than " + bytesMax + " bytes");
        }
        return type.equals(JSON) ? parse(400, () -> Payloads.requireJson(body)) : body;
    }

    private void stream(HttpExchange exchange, String service) throws IOException, InterruptedException {
        Map<String, String> parameters =
                parameters(exchange, Map.of("after", ".*", "prefix", "(?s).*", "encoding", "hex"));
        String resumed = Objects.toString(exchange.getRequestHeaders().getFirst("Last-Event-ID"), "");
        Place after =
                parse(400, () -> Place.parse(resumed.isEmpty() ? parameters.getOrDefault("after", "now") : resumed));
        Bytes prefix = Bytes.wrap(parameters.getOrDefault("prefix", "").getBytes(StandardCharsets.ISO_8859_1));
        if (!streams.tryAcquire()) {
            throw new RequestException(
                    503, "the gateway already serves its limit of " + STREAMS_MAX + " event streams");
        }
        try {
            EventStream stream = new EventStream(parameters.containsKey("encoding"));
            stream.serve(
                    parse(400, () -> stream.subscribe(operations.client(), service, prefix, after)),
                    exchange,
                    timeout,
                    onProgress);
        } finally {
            streams.release();
        }
    }

    /**
     * Decodes the query string, with one character for each byte.
     *
     * @param allowed a pattern for the value of each parameter that the route has
     */
    private static Map<String, String> parameters(HttpExchange exchange, Map<String, String> allowed) {
        Map<String, String> found = new HashMap<>();
        for (String pair :
                Objects.toString(exchange.getRequestURI().getRawQuery(), "").split("&", -1)) {
            if (pair.isEmpty()) {
                continue;
            }
            String[] parts = pair.split("=", 2);
            String value = parts.length < 2 ? "" : URLDecoder.decode(parts[1], StandardCharsets.ISO_8859_1);
            String pattern = allowed.get(parts[0]);
            if (pattern == null || !value.matches(pattern) || found.put(parts[0], value) != null) {
                throw new RequestException(
                        400,
                        pattern == null
                                ? "this route has no parameter " + parts[0] + ", but only "
                                        + new TreeSet<>(allowed.keySet())
                                : "expected the parameter " + parts[0] + " once, with a value that matches " + pattern);
            }
        }
        return found;
    }

    private static <T> T parse(int status, Supplier<T> parser) {
        try {
            return parser.get();
        } catch (IllegalArgumentException e) {
            throw new RequestException(status, String.valueOf(e.getMessage()));
        }
    }

    static void send(HttpExchange exchange, int status, ObjectNode document) throws IOException {
        byte[] body = (Payloads.toLine(document) + "\n").getBytes(StandardCharsets.UTF_8);
        exchange.getResponseHeaders().set("Content-Type", JSON);
        if (exchange.getRequestMethod().equals("HEAD")) {
            exchange.getRequestBody().close();
            exchange.sendResponseHeaders(status, -1);
        } else {
            exchange.sendResponseHeaders(status, body.length);
            exchange.getResponseBody().write(body);
            exchange.getResponseBody().flush();
        }
    }
}
