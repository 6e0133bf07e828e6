package io.pbft.benchmarks.registry;

import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Sends small requests to the gateway, on one connection per caller. A single thread reads all responses, because
 * the load shares its CPUs with the servers. That thread and the connections end with the JVM.
 */
public final class HttpCallers {
    /** A connection is replaced well before the gateway would close it. */
    private static final long IDLE_NANOS_MAX = TimeUnit.SECONDS.toNanos(20);

    private record Call(SelectionKey key, long startNanos, StringBuilder response, CompletableFuture<Void> done) {}

    private final Map<Integer, Call> lastCalls = new ConcurrentHashMap<>();
    private final AtomicLong keys = new AtomicLong();
    private final ByteBuffer buffer = ByteBuffer.allocate(4_096);
    private final Selector selector = Selector.open();
    private final int port;
    private final String token;

    private HttpCallers(int port, String token) throws IOException {
        this.port = port;
        this.token = token;
    }

    public static HttpCallers start(int port, String token) throws IOException {
        HttpCallers callers = new HttpCallers(port, token);
        Thread thread = new Thread(callers::readResponses, "http-callers");
        thread.setDaemon(true);
        thread.start();
        return callers;
    }

    /** Returns a future that fails unless the status is 200. The caller's previous request must have completed. */
    public CompletableFuture<Void> post(int caller, String path, String type, Bytes body) {
        String key = "Idempotency-Key: benchmark-" + keys.incrementAndGet();
        return send(caller, postHead(path, type, body) + key + "\r\n\r\n", body);
    }

    /** Like {@link #post}, for a request without a body, token or key. */
    CompletableFuture<Void> get(int caller, String target) {
        return send(caller, "GET " + target + " HTTP/1.1\r\nHost: localhost\r\n\r\n", Bytes.EMPTY);
    }

    /** Like {@link #post}, for JSON without a key, so that the gateway writes nothing to its disk. */
    CompletableFuture<Void> postWithoutKey(int caller, String path, Bytes json) {
        return send(caller, postHead(path, "application/json", json) + "\r\n", json);
    }

    private String postHead(String path, String type, Bytes body) {
        return "POST " + path + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + token + "\r\nContent-Type: "
                + type + "\r\nContent-Length: " + body.size() + "\r\n";
    }

    private CompletableFuture<Void> send(int caller, String head, Bytes body) {
        try {
            Call call = new Call(connection(caller), System.nanoTime(), new StringBuilder(), new CompletableFuture<>());
            lastCalls.put(caller, call);
            call.key().attach(call);
            ByteBuffer request = Bytes.utf8(head).concat(body).asReadOnlyBuffer();
            while (request.hasRemaining()) {
                ((SocketChannel) call.key().channel()).write(request);
            }
            return call.done();
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private SelectionKey connection(int caller) throws IOException {
        Call last = lastCalls.get(caller);
        if (last != null) {
            if (last.key().isValid() && System.nanoTime() - last.startNanos() < IDLE_NANOS_MAX) {
                return last.key();
            }
            last.key().channel().close();
        }
        SelectionKey key = SocketChannel.open(new InetSocketAddress(InetAddress.getLoopbackAddress(), port))
                .configureBlocking(false)
                .register(selector, SelectionKey.OP_READ);
        selector.wakeup();
        return key;
    }

    private void readResponses() {
        try {
            while (true) {
                selector.select(this::read);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void read(SelectionKey key) {
        if (!(key.attachment() instanceof Call call)) {
            return;
        }
        try {
            if (((SocketChannel) key.channel()).read(buffer.clear()) < 0) {
                throw new IOException("The gateway closed the connection");
            }
            String text = call.response()
                    .append(new String(buffer.array(), 0, buffer.position(), StandardCharsets.ISO_8859_1))
                    .toString();
            // An answer is a single line of JSON.
            if (text.endsWith("}\n")) {
                if (!text.startsWith("HTTP/1.1 200")) {
                    throw new IOException(text);
                }
                call.done().complete(null);
            }
        } catch (IOException e) {
            key.cancel();
            call.done().completeExceptionally(e);
        }
    }
}
