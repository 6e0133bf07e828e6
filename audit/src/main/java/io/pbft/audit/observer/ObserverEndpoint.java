package io.pbft.audit.observer;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.audit.history.KeyLookup;
import io.pbft.audit.history.ProvenKey;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.ledger.LedgerException;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerReader;
import io.pbft.replica.ledger.files.LedgerFiles;
import io.pbft.replica.ledger.proof.LedgerProof;
import io.pbft.replica.ledger.proof.LedgerProver;
import io.pbft.replica.ledger.proof.ProofException;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.BearerToken;
import io.pbft.replica.server.admin.RequestThreads;
import io.pbft.transport.HeapShares;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves an observer's page, files and proofs over HTTP, to callers with its token. {@code docs/reference/ledger.md} lists
 * the routes. Request threads never use a file that the observer has open, because aborting a request interrupts its
 * thread, which would close that channel. Thread-safe.
 */
public final class ObserverEndpoint implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ObserverEndpoint.class);

    /** The share for data is left to the replay, and to the few proofs and searches that {@link Lookups} runs at once. */
    private static final HeapShares SHARES =
            HeapShares.divide(Runtime.getRuntime().maxMemory(), 40, 0, 20, 30);

    /** The headers of a request, a chunk, and their copies. */
    private static final int REQUEST_BYTES = 384 << 10;

    /** The largest receipt or value, and its copies. */
    private static final int LARGE_LOOKUP_BYTES = 4 << 20;

    /** JSON contains a value as hexadecimal digits and as escaped text. */
    private static final int JSON_BYTES_PER_BYTE = 8;

    /** One reader of the ledger has up to 80 requests in flight. */
    private static final int CONCURRENT_REQUESTS_MAX = Math.clamp(SHARES.connectionBytes() / REQUEST_BYTES, 96, 256);

    private static final int DISK_THREADS = 4;
    private static final int WRITE_BYTES = 8 << 10;

    /** The amount of data that any request may hold while it waits for its client. */
    public static final int CHUNK_BYTES = 128 << 10;

    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(30);

    /** The number of lookups that may hold a receipt or value above {@link #CHUNK_BYTES}. Further ones get 503. */
    public static final int LARGE_LOOKUPS_MAX = Math.clamp(SHARES.callBytes() / LARGE_LOOKUP_BYTES, 1, 32);

    private static final Pattern RANGE = Pattern.compile("bytes=([0-9]{1,18})-([0-9]{0,18})");
    private static final String HEALTH = "health/live";
    private static final String BINARY = "application/octet-stream";
    private static final String POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self';"
            + " base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
    private static final Map<String, String> PAGE_TYPES =
            Map.of("page.html", "text/html", "page.js", "text/javascript", "page.css", "text/css");

    /** Ends a request with a status and a reason of one line. */
    public static final class RequestException extends RuntimeException {
        private static final long serialVersionUID = 1L;
        private final int status;

        RequestException(int status, String reason) {
            super(reason);
            this.status = status;
        }
    }

    /** Counts a lookup as large from the time that it holds much data until its response has been sent. */
    private final class Reservation implements AutoCloseable {
        private boolean large;

        void cover(int bytes) {
            if (bytes > CHUNK_BYTES && !large) {
                large = largeLookups.tryAcquire();
                if (!large) {
                    throw new RejectedExecutionException();
                }
            }
        }

        @Override
        public void close() {
            if (large) {
                largeLookups.release();
            }
        }
    }

    private final InetSocketAddress address;
    private final BearerToken token;
    private final Observer observer;
    private final LedgerFiles files;
    private final Lookups lookups;
    private final HttpServer server;
    private final RequestThreads requestThreads = new RequestThreads(CONCURRENT_REQUESTS_MAX, REQUEST_TIMEOUT);
    private final ExecutorService diskThreads = new ThreadPoolExecutor(
            DISK_THREADS, DISK_THREADS, 0, TimeUnit.SECONDS, new ArrayBlockingQueue<>(4 * CONCURRENT_REQUESTS_MAX));
    private final Semaphore largeLookups = new Semaphore(LARGE_LOOKUPS_MAX);

    public ObserverEndpoint(InetSocketAddress address, BearerToken token, Observer observer, LedgerFiles files)
            throws IOException {
        this.address = address;
        this.token = token;
        this.observer = observer;
        this.files = files;
        this.lookups = new Lookups(observer, this::read);
        this.server = HttpServer.create(address, CONCURRENT_REQUESTS_MAX);
        server.setExecutor(requestThreads);
        server.createContext("/", this::handle);
        server.start();
    }

    public int port() {
        return server.getAddress().getPort();
    }

    private CompletableFuture<Bytes> read(String file, long offset, int length) {
        return CompletableFuture.supplyAsync(() -> files.read(file, offset, length), diskThreads);
    }

    private void handle(HttpExchange exchange) throws IOException {
        try (exchange) {
            Headers headers = exchange.getResponseHeaders();
            headers.set("Cache-Control", "no-store");
            headers.set("X-Content-Type-Options", "nosniff");
            headers.set("Content-Security-Policy", POLICY);
            headers.set("Cross-Origin-Resource-Policy", "same-origin");
            try {
                route(exchange);
            } catch (RequestException e) {
                sendError(exchange, e.status, e.getMessage());
            } catch (ProofException | LedgerException e) {
                sendError(exchange, 409, e.getMessage());
            } catch (RejectedExecutionException e) {
                sendError(exchange, 503, "the observer is busy. Retry later");
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (RuntimeException e) {
                LOG.error(
                        "Cannot build the response to {}",
                        exchange.getRequestURI().getRawPath(),
                        e);
                sendError(exchange, 500, "internal error; see the observer's log");
            }
        }
    }

    private void route(HttpExchange exchange) throws IOException, InterruptedException {
        String path = exchange.getRequestURI().getRawPath();
        String name = path.equals("/") ? "page.html" : path.substring(1);
        if (!name.equals(HEALTH)) {
            checkCaller(exchange, name);
        }
        List<String> methods =
                name.equals("receipt") || name.equals("proof/inclusion") ? List.of("POST") : List.of("GET", "HEAD");
        if (!methods.contains(exchange.getRequestMethod())) {
            exchange.getResponseHeaders().set("Allow", String.join(", ", methods));
            throw new RequestException(405, "this route requires " + methods.get(0));
        }
        if (LedgerLayout.isFileName(name)) {
            sendFile(exchange, name);
        } else if (PAGE_TYPES.containsKey(name)) {
            try (InputStream in = Objects.requireNonNull(ObserverEndpoint.class.getResourceAsStream(name))) {
                send(exchange, 200, PAGE_TYPES.get(name) + "; charset=utf-8", in.readAllBytes());
            }
        } else if (name.equals(HEALTH)) {
            send(exchange, 200, "text/plain; charset=utf-8", "live\n".getBytes(StandardCharsets.UTF_8));
        } else if (name.equals("status")) {
            sendJson(exchange, observer.status());
        } else if (name.equals("metrics")) {
            byte[] metrics = ObserverMetrics.scrape(observer.status()).getBytes(StandardCharsets.UTF_8);
            send(exchange, 200, "text/plain; version=0.0.4; charset=utf-8", metrics);
        } else {
            lookUp(exchange, name);
        }
    }

    private void checkCaller(HttpExchange exchange, String name) {
        if (AdminEndpoint.hasForeignHost(exchange, address)) {
            throw new RequestException(403, AdminEndpoint.FOREIGN_HOST);
        }
        // The page's own files contain no data, and a browser cannot send a token when it opens a link.
        if (!PAGE_TYPES.containsKey(name)
                && !token.isIn(exchange.getRequestHeaders().getFirst("Authorization"))) {
            exchange.getResponseHeaders().set("WWW-Authenticate", "Bearer");
            throw new RequestException(
                    401, "send Authorization: Bearer TOKEN, by default with the observer's file DATA/token");
        }
    }

    private void lookUp(HttpExchange exchange, String name) throws IOException, InterruptedException {
        Map<String, String> query = new TreeMap<>();
        for (String pair :
                Objects.toString(exchange.getRequestURI().getRawQuery(), "").split("&", -1)) {
            String[] parts = pair.split("=", 2);
            query.put(parts[0], parts.length == 2 ? parts[1] : "");
        }
        try (Reservation reservation = new Reservation()) {
            switch (name) {
                case "key" ->
                    sendJson(
                            exchange,
                            key(query, reservation, JSON_BYTES_PER_BYTE).toJson());
                case "proof/key" ->
                    sendProof(exchange, key(query, reservation, 1).proof(), query);
                case "history" -> sendJson(exchange, lookups.history(query));
                case "receipt" -> sendJson(exchange, Lookups.describe(receipt(exchange, reservation)));
                case "proof/inclusion" -> sendProof(exchange, receipt(exchange, reservation), query);
                default -> throw new RequestException(404, "there is no such route");
            }
        }
    }

    private KeyLookup key(Map<String, String> query, Reservation reservation, int expansion)
            throws InterruptedException {
        KeyLookup found = lookups.key(query);
        ProvenKey.of(found.proof()).value().ifPresent(value -> reservation.cover(expansion * value.size()));
        return found;
    }

    private LedgerProof.Inclusion receipt(HttpExchange exchange, Reservation reservation)
            throws IOException, InterruptedException {
        InputStream body = exchange.getRequestBody();
        Bytes start = Bytes.wrap(body.readNBytes(CHUNK_BYTES + 1));
        reservation.cover(start.size());
        Bytes encoding = start.concat(Bytes.wrap(body.readNBytes(ProofFile.CONTENT_BYTES_MAX - CHUNK_BYTES)));
        if (encoding.size() > ProofFile.CONTENT_BYTES_MAX) {
            throw new RequestException(413, "the file is too large for a receipt");
        }
        return lookups.receipt(encoding);
    }

    private void sendProof(HttpExchange exchange, LedgerProof proof, Map<String, String> query) throws IOException {
        String fromEra = query.getOrDefault("fromEra", "0");
        if (!fromEra.matches("[0-9]{1,9}")) {
            throw new RequestException(400, "fromEra must be the number of an era");
        }
        DurableFiles.Content file = new LedgerProver(this::read).export(proof, Long.parseLong(fromEra), warning -> {
            if (!"true".equals(query.get("disclose"))) {
                throw new RequestException(409, warning + " Otherwise, add disclose=true or upgrade pbft ledger prove");
            }
        });
        exchange.getResponseHeaders().set("Content-Type", BINARY);
        if (sendHeaders(exchange, 200, 0)) {
            file.writeTo(body(exchange));
        }
    }

    private void sendFile(HttpExchange exchange, String name) throws IOException {
        long size = LedgerReader.await(CompletableFuture.supplyAsync(() -> files.size(name), diskThreads));
        if (size == 0) {
            throw new RequestException(404, "this copy has no such file");
        }
        Matcher range =
                RANGE.matcher(String.valueOf(exchange.getRequestHeaders().getFirst("Range")));
        boolean partial = range.matches();
        long start = partial ? Long.parseLong(range.group(1)) : 0;
        long limit = partial && !range.group(2).isEmpty() ? Long.parseLong(range.group(2)) + 1 : Long.MAX_VALUE;
        int wanted = (int) Math.max(0, Math.min(CHUNK_BYTES, limit - start));
        Bytes chunk = start < size && wanted > 0 ? LedgerReader.await(read(name, start, wanted)) : Bytes.EMPTY;
        if (chunk.isEmpty()) {
            exchange.getResponseHeaders().set("Content-Range", "bytes */" + size);
            throw new RequestException(416, "the range is outside the file");
        }
        // The head may have been replaced since its size was read, so a short chunk defines the end of the file.
        size = chunk.size() < wanted ? start + chunk.size() : Math.max(size, start + chunk.size());
        long end = Math.min(size, limit);
        exchange.getResponseHeaders().set("Content-Type", BINARY);
        if (partial) {
            exchange.getResponseHeaders().set("Content-Range", "bytes " + start + "-" + (end - 1) + "/" + size);
        }
        exchange.getResponseHeaders().set("Accept-Ranges", "bytes");
        if (!sendHeaders(exchange, partial ? 206 : 200, end - start)) {
            return;
        }
        for (long offset = start; !chunk.isEmpty(); ) {
            body(exchange).write(chunk.toByteArray());
            offset += chunk.size();
            int length = (int) Math.min(CHUNK_BYTES, end - offset);
            chunk = length == 0 ? Bytes.EMPTY : LedgerReader.await(read(name, offset, length));
        }
    }

    /**
     * Splits large writes, because the JDK's server keeps a buffer of twice the largest write for each connection. A
     * channel would split them too, but the thread that aborts a request would then close the stream, which can block.
     */
    private static OutputStream body(HttpExchange exchange) {
        return new FilterOutputStream(exchange.getResponseBody()) {
            @Override
            public void write(byte[] bytes, int offset, int length) throws IOException {
                for (int done = 0; done < length; done += WRITE_BYTES) {
                    out.write(bytes, offset + done, Math.min(WRITE_BYTES, length - done));
                }
            }
        };
    }

    private static void sendJson(HttpExchange exchange, ObjectNode document) throws IOException {
        send(exchange, 200, "application/json", (document + "\n").getBytes(StandardCharsets.UTF_8));
    }

    /** Does nothing if the response has begun. The reader then detects that the file or proof is truncated. */
    private static void sendError(HttpExchange exchange, int status, @Nullable String reason) throws IOException {
        if (exchange.getResponseCode() < 0) {
            send(exchange, status, "text/plain; charset=utf-8", (reason + "\n").getBytes(StandardCharsets.UTF_8));
            if (!exchange.getRequestMethod().equals("HEAD")) {
                AdminEndpoint.discardBody(exchange);
            }
        }
    }

    private static void send(HttpExchange exchange, int status, String type, byte[] body) throws IOException {
        exchange.getResponseHeaders().set("Content-Type", type);
        if (sendHeaders(exchange, status, body.length)) {
            body(exchange).write(body);
            exchange.getResponseBody().flush();
        }
    }

    /** Returns whether the body must follow, which it must not after HEAD. A length of 0 is unknown. */
    private static boolean sendHeaders(HttpExchange exchange, int status, long length) throws IOException {
        boolean headersOnly = exchange.getRequestMethod().equals("HEAD");
        if (headersOnly && length > 0) {
            exchange.getResponseHeaders().set("Content-Length", Long.toString(length));
        }
        exchange.sendResponseHeaders(status, headersOnly ? -1 : length);
        return !headersOnly;
    }

    @Override
    public void close() {
        server.stop(0);
        requestThreads.close();
        diskThreads.shutdown();
    }
}
