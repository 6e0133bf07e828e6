package io.pbft.replica.ledger.location;

import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.ledger.LedgerLayout;
import io.pbft.replica.ledger.LedgerSource;
import io.pbft.transport.dial.NameResolver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLHandshakeException;
import org.jspecify.annotations.Nullable;

/**
 * Reads a ledger from an observer, a file server or a bucket with range requests. It repeats a request after a temporary
 * error, and bounds the size and the total time of each read. It follows no redirects, so an untrusted copy can direct
 * neither requests nor credentials to a different server. Thread-safe.
 */
final class HttpLedgerSource implements LedgerSource {
    /** The time for one request. */
    static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** A read ends after this many timeouts, even if its bytes keep arriving. */
    private static final int TIMEOUTS_PER_READ = 4;

    static final int ATTEMPTS_MAX = 8;

    /** The first pause between two attempts, as a fraction of the timeout. It doubles with each attempt. */
    private static final int FIRST_PAUSE_DIVISOR = 300;

    /** The limit for the reads that share the link. Further reads wait, and their time does not run yet. */
    static final int ACTIVE_BYTES_MAX = 8 << 20;

    /** The size that each read counts at least, which limits the number of connections. */
    private static final int READ_BYTES_MIN = 256 << 10;

    private static final Set<Integer> TEMPORARY_STATUSES = Set.of(408, 429, 500, 502, 503, 504);

    /** A bucket that forbids listing answers 403 for a missing file. No audit passes because one of these is absent. */
    private static final Pattern OPTIONAL_FILES = Pattern.compile("pruned|ranges|genesis\\.json|heads/.*");

    private final URI base;
    private final Supplier<HttpCredential> credentials;
    private final Duration timeout;
    private final HttpClient client;

    /** The monitor of this queue also guards {@link #activeBytes}. */
    private final Deque<Read> waiting = new ArrayDeque<>();

    private int activeBytes;

    /** Until the server has responded once, a failure to connect means a wrong address, and is not retried. */
    private volatile boolean hasResponded;

    HttpLedgerSource(String url, Function<URI, Supplier<HttpCredential>> credentials, Duration timeout) {
        String query = Objects.toString(parse(url).getRawQuery(), "");
        this.base = parse(url.replaceFirst("/?([?#].*)?$", "/"));
        this.credentials = query.isEmpty() ? credentials.apply(base) : () -> new HttpCredential.SignedQuery(query);
        this.timeout = timeout;
        this.client = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .followRedirects(HttpClient.Redirect.NEVER)
                .connectTimeout(timeout)
                .build();
    }

    /** The error does not quote the URL, because it may contain a password or a signature. */
    private static URI parse(String url) {
        String rule =
                "a ledger URL must be well-formed, needs a host, and cannot have a user name. Supply a password or"
                        + " token in PBFT_LEDGER_CREDENTIALS_FILE";
        try {
            URI uri = new URI(url);
            if (uri.getHost() == null || uri.getUserInfo() != null) {
                throw new IllegalArgumentException(rule);
            } else if (url.matches("(?i).*[?&]x-(amz|goog)-signature=.*")) {
                throw new IllegalArgumentException(
                        "a presigned URL covers only one object, but a ledger has many. Supply a"
                                + " key or token in PBFT_LEDGER_CREDENTIALS_FILE");
            }
            return uri;
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException(rule);
        }
    }

    @Override
    public CompletableFuture<Bytes> read(String file, long offset, int length) {
        Read read = new Read(file, offset, length);
        synchronized (waiting) {
            waiting.add(read);
        }
        startWaitingReads();
        // Expired credentials also cause status 403, so the file counts as missing only if the head is still readable.
        return read.result.thenCompose(content -> read.isForbidden
                ? read(LedgerLayout.HEAD, 0, 1).thenApply(readable -> content)
                : CompletableFuture.completedFuture(content));
    }

    private void startWaitingReads() {
        List<Read> started = new ArrayList<>();
        synchronized (waiting) {
            while (!waiting.isEmpty() && activeBytes + waiting.element().countedBytes() <= ACTIVE_BYTES_MAX) {
                activeBytes += waiting.element().countedBytes();
                started.add(waiting.remove());
            }
        }
        started.forEach(Read::start);
    }

    /**
     * Completes with false if the name server is silent, because the HTTP client would block one more thread for every
     * read. The client finds any other outcome in the JVM's cache.
     */
    private static CompletableFuture<Boolean> lookUpHost(URI uri) {
        ProxySelector proxies = ProxySelector.getDefault();
        if (proxies != null && proxies.select(uri).stream().anyMatch(proxy -> proxy.type() == Proxy.Type.HTTP)) {
            return CompletableFuture.completedFuture(true);
        }
        return NameResolver.SYSTEM
                .resolve(uri.getHost())
                .handle((found, failure) -> failure == null || !(failure.getCause() instanceof TimeoutException));
    }

    /** The attempts to read one range. They run one at a time. */
    private final class Read {
        private final CompletableFuture<Bytes> result = new CompletableFuture<>();
        private final String file;
        private final URI uri;
        private final long offset;
        private final int length;

        /** The start of the range, from responses that were short or broke off. */
        private Bytes received = Bytes.EMPTY;

        private String receivedVersion = "";

        private HttpCredential credential = HttpCredential.NONE;
        private boolean isForbidden;
        private int attempts;
        private boolean hasStalled;
        private long deadlineNanos;

        Read(String file, long offset, int length) {
            this.file = file;
            this.uri = base.resolve(file);
            this.offset = offset;
            this.length = length;
        }

        int countedBytes() {
            return Math.max(READ_BYTES_MIN, length);
        }

        private long position() {
            return offset + received.size();
        }

        void start() {
            deadlineNanos = System.nanoTime() + TIMEOUTS_PER_READ * timeout.toNanos();
            failOnError(lookUpHost(uri).thenAccept(responded -> {
                if (!responded) {
                    throw unreadable("the name server does not respond");
                }
                attempt();
            }));
        }

        private void attempt() {
            attempts++;
            credential = credentials.get();
            URI address = credential.address(uri);
            String range = "bytes=" + position() + "-" + (offset + length - 1);
            HttpRequest.Builder request = HttpRequest.newBuilder(address)
                    .header("Range", range)
                    .header("Accept-Encoding", "identity")
                    .header("Cache-Control", "no-cache, no-transform");
            credential.headers(address, range, Instant.now()).forEach(request::header);
            RangeResponse response = new RangeResponse(position(), length - received.size(), credential);
            CompletableFuture<HttpResponse<Void>> exchange = client.sendAsync(request.build(), response);
            // The client's own request timeout ends with the headers, so it would not detect a stalled body.
            failOnError(exchange.copy()
                    .orTimeout(Math.min(timeout.toNanos(), deadlineNanos - System.nanoTime()), TimeUnit.NANOSECONDS)
                    .handle((done, failure) -> {
                        exchange.cancel(true);
                        onResponse(response, failure);
                        return true;
                    }));
        }

        private void onResponse(RangeResponse response, @Nullable Throwable failure) {
            int status = response.status();
            if (status > 0) {
                hasResponded = true;
            }
            if (response.hasContent() && response.problem().isPresent()) {
                throw unreadable(response.problem().orElseThrow());
            } else if (failure != null && status < 300) {
                onInterruption(response, Objects.requireNonNullElse(failure.getCause(), failure));
            } else if (response.hasContent()) {
                onContent(response);
            } else if (status == 416 && response.fileSize() > position()) {
                // The range starts within the file, so this status must not look like its end.
                retry(response.describe(), Duration.ZERO);
            } else if (status == 404 || status == 416) {
                complete(received);
            } else if (TEMPORARY_STATUSES.contains(status) || !credential.equals(credentials.get())) {
                retry(response.describe(), response.retryAfter());
            } else if (status == 403
                    && received.isEmpty()
                    && OPTIONAL_FILES.matcher(file).matches()) {
                isForbidden = true;
                complete(received);
            } else {
                throw unreadable(response.describe());
            }
        }

        private void onContent(RangeResponse response) {
            // Parts of two heads would look forged. Larger files grow, so their version changes with each entry.
            if (!received.isEmpty()
                    && received.size() <= HeadFrames.BYTES_MAX
                    && !receivedVersion.equals(response.fileVersion())) {
                received = Bytes.EMPTY;
                retry("the file changed between two parts", Duration.ZERO);
                return;
            }
            received = received.isEmpty() ? response.body() : received.concat(response.body());
            receivedVersion = response.fileVersion();
            if (received.size() == length || !response.isPartial()) {
                complete(received);
            } else if (response.body().isEmpty()) {
                retry("the server sent no byte of the requested range", Duration.ZERO);
            } else if (deadlineNanos - System.nanoTime() <= 0) {
                throw unreadable("the server sends the file in parts that are too small");
            } else {
                // A short part is no failure, so only the deadline limits the number of parts.
                attempts--;
                attempt();
            }
        }

        private void onInterruption(RangeResponse response, Throwable cause) {
            boolean timedOut = cause instanceof TimeoutException;
            String reason = timedOut
                    ? "no complete response within " + timeout.toSeconds() + " s"
                    : response.printable(cause.toString());
            boolean unconnected = cause instanceof ConnectException
                    || cause instanceof HttpConnectTimeoutException
                    || cause instanceof SSLHandshakeException;
            Bytes part = response.body();
            // A shorter part is discarded, because the next response may come from a newer version of the file "head".
            if (response.status() == 206 && part.size() > HeadFrames.BYTES_MAX) {
                received = received.concat(part);
            } else if ((unconnected && !hasResponded) || (timedOut && hasStalled)) {
                throw unreadable(reason);
            } else {
                hasStalled |= timedOut;
            }
            if (received.size() == length) {
                complete(received);
            } else {
                retry(reason, Duration.ZERO);
            }
        }

        private void retry(String reason, Duration requestedPause) {
            long pauseNanos =
                    Math.max(requestedPause.toNanos(), (timeout.toNanos() / FIRST_PAUSE_DIVISOR) << (attempts - 1));
            if (attempts == ATTEMPTS_MAX || pauseNanos >= deadlineNanos - System.nanoTime()) {
                throw unreadable(reason + " (attempt " + attempts
                        + (requestedPause.isZero() ? ")" : ", Retry-After " + requestedPause.toSeconds() + " s)"));
            }
            failOnError(CompletableFuture.runAsync(
                    this::attempt, CompletableFuture.delayedExecutor(pauseNanos, TimeUnit.NANOSECONDS, Runnable::run)));
        }

        private UncheckedIOException unreadable(String reason) {
            String message = "cannot read " + uri + ": " + reason;
            return new UncheckedIOException(message, new IOException(message));
        }

        private void complete(Bytes content) {
            synchronized (waiting) {
                activeBytes -= countedBytes();
            }
            startWaitingReads();
            result.complete(content);
        }

        /** The waiting reads fail too, because they would otherwise repeat the same attempts a few at a time. */
        private void failOnError(CompletableFuture<?> step) {
            CompletableFuture<?> unused = step.whenComplete((done, failure) -> {
                if (failure != null) {
                    List<Read> failed = new ArrayList<>(List.of(this));
                    synchronized (waiting) {
                        activeBytes -= countedBytes();
                        failed.addAll(waiting);
                        waiting.clear();
                    }
                    failed.forEach(read -> read.result.completeExceptionally(failure));
                }
            });
        }
    }

    @Override
    public String toString() {
        return base.toString();
    }
}
