package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.transport.NameResolver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Reads a ledger from an observer or a static file server with range requests. It follows no redirects, and it bounds
 * the size and the total time of each response. Thread-safe.
 */
final class HttpLedgerSource implements LedgerSource {
    static final Duration TIMEOUT = Duration.ofSeconds(30);

    private final URI base;
    private final Duration timeout;
    private final HttpClient client;

    HttpLedgerSource(String url, Duration timeout) {
        this.base = URI.create(url.endsWith("/") ? url : url + "/");
        if (base.getHost() == null || base.getUserInfo() != null || base.getQuery() != null) {
            throw new IllegalArgumentException("a ledger URL needs a host, and cannot have a user name or a query");
        }
        this.timeout = timeout;
        this.client = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .followRedirects(HttpClient.Redirect.NEVER)
                .connectTimeout(timeout)
                .build();
    }

    @Override
    public CompletableFuture<Bytes> read(String file, long offset, int length) {
        URI uri = base.resolve(file);
        return lookUpHost(uri).thenCompose(done -> request(uri, offset, length));
    }

    /**
     * Fails if the name server is silent, because the HTTP client would block one more thread for every read. The client
     * finds any other outcome in the JVM's cache.
     */
    private static CompletableFuture<Void> lookUpHost(URI uri) {
        ProxySelector proxies = ProxySelector.getDefault();
        if (proxies != null && proxies.select(uri).stream().anyMatch(proxy -> proxy.type() == Proxy.Type.HTTP)) {
            return CompletableFuture.completedFuture(null);
        }
        return NameResolver.SYSTEM.resolve(uri.getHost()).handle((found, failure) -> {
            if (failure != null && failure.getCause() instanceof TimeoutException) {
                throw unreadable(uri, "the name server does not respond");
            }
            return null;
        });
    }

    private CompletableFuture<Bytes> request(URI uri, long offset, int length) {
        HttpRequest request = HttpRequest.newBuilder(uri)
                .header("Range", "bytes=" + offset + "-" + (offset + length - 1))
                .header("Cache-Control", "no-cache")
                .build();
        CompletableFuture<HttpResponse<Bytes>> exchange = client.sendAsync(request, info -> new BoundedBody(length));
        // The client's own request timeout ends with the headers, so it would not detect a stalled body.
        return exchange.copy()
                .orTimeout(timeout.toMillis(), TimeUnit.MILLISECONDS)
                .handle((response, failure) -> {
                    if (failure != null) {
                        exchange.cancel(true);
                        throw unreadable(
                                uri,
                                failure instanceof TimeoutException
                                        ? "no complete response within " + timeout.toSeconds() + " s"
                                        : String.valueOf(failure.getCause()));
                    }
                    int status = response.statusCode();
                    if (status == 404 || status == 416) {
                        return Bytes.EMPTY;
                    }
                    if (status == 206 || (status == 200 && offset == 0)) {
                        return response.body();
                    }
                    throw unreadable(
                            uri,
                            status == 200 ? "the server does not support range requests" : "HTTP status " + status);
                });
    }

    private static UncheckedIOException unreadable(URI uri, String reason) {
        String message = "cannot read " + uri + ": " + reason;
        return new UncheckedIOException(message, new IOException(message));
    }

    /** Collects the start of a response, and closes the connection if the response is longer. */
    private static final class BoundedBody implements HttpResponse.BodySubscriber<Bytes> {
        private final CompletableFuture<Bytes> body = new CompletableFuture<>();
        private final ByteBuffer received;
        private Flow.@Nullable Subscription subscription;

        BoundedBody(int length) {
            this.received = ByteBuffer.allocate(length);
        }

        @Override
        public void onSubscribe(Flow.Subscription started) {
            subscription = started;
            started.request(Long.MAX_VALUE);
        }

        @Override
        public void onNext(List<ByteBuffer> parts) {
            for (ByteBuffer part : parts) {
                if (part.remaining() > received.remaining()) {
                    received.put(part.slice(part.position(), received.remaining()));
                    onComplete();
                    Objects.requireNonNull(subscription).cancel();
                    return;
                }
                received.put(part);
            }
        }

        @Override
        public void onError(Throwable failure) {
            body.completeExceptionally(failure);
        }

        @Override
        public void onComplete() {
            body.complete(Bytes.wrap(received.array()).view(0, received.position()));
        }

        @Override
        public CompletionStage<Bytes> getBody() {
            return body;
        }
    }

    @Override
    public String toString() {
        return base.toString();
    }
}
