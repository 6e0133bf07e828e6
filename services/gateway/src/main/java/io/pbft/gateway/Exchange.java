package io.pbft.gateway;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.DefaultHttpResponse;
import io.netty.handler.codec.http.DefaultLastHttpContent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponse;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Place;
import io.pbft.transport.BufferLimit;
import io.pbft.transport.ConnectionTasks;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Date;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * One request and its response, which is either a document or a stream. Any thread may send a response. The first one
 * counts, and later ones are ignored. All other methods belong to the event loop.
 */
@SuppressWarnings("FutureReturnValueIgnored") // A failed write closes the connection, which finishes the exchange.
final class Exchange {
    static final String JSON = "application/json";
    static final String EVENTS = "text/event-stream";
    private static final Pattern NO_ENCODING = Pattern.compile("(?i)(identity)?");

    /** A body that a route has requested. Other bodies are discarded. The heap buffer needs no release. */
    private record Upload(ByteBuf content, Consumer<Bytes> receiver) {}

    final HttpRequest request;

    /** Completes on the event loop when the response starts. */
    final CompletableFuture<Integer> status = new CompletableFuture<>();

    /** Completes on the event loop when the response has been written or the connection has closed. */
    final CompletableFuture<Void> finished = new CompletableFuture<>();

    private final HttpResponse response = new DefaultHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK);
    private final SocketChannel channel;
    private final Budget budget;
    private final BufferLimit.Account account;
    private final Runnable onProgress;
    private @Nullable Upload upload;
    private @Nullable Place resumedAfter;
    private boolean keepAlive;
    private boolean malformed;
    private boolean received;
    private boolean stream;
    private boolean ended;

    /** @param onProgress runs after each completed write */
    Exchange(
            SocketChannel channel,
            Budget budget,
            BufferLimit.Account account,
            HttpRequest request,
            Runnable onProgress) {
        this.channel = channel;
        this.budget = budget;
        this.account = account;
        this.request = request;
        this.onProgress = onProgress;
        this.keepAlive = HttpUtil.isKeepAlive(request);
        responseHeaders()
                .set("Cache-Control", "no-store")
                .set("X-Content-Type-Options", "nosniff")
                .set("Cross-Origin-Resource-Policy", "same-origin");
    }

    HttpHeaders responseHeaders() {
        return response.headers();
    }

    String header(String name) {
        return Objects.toString(request.headers().get(name), "");
    }

    ScheduledExecutorService eventLoop() {
        return channel.eventLoop();
    }

    Executor whileConnected(ThreadPoolExecutor pool) {
        return ConnectionTasks.executor(pool, channel);
    }

    boolean isReceived() {
        return received;
    }

    boolean keepsConnection() {
        return keepAlive;
    }

    /** A caller may close its half of the connection and still wait for a document. The reader of a stream has left. */
    boolean outlivesInput() {
        return !finished.isDone() && !stream && upload == null;
    }

    /** @throws RequestException if the head of the request is invalid, or leaves the end of its body unclear */
    void start() {
        // Java 17's HttpClient hangs if a refusal replaces the 100. An oversized request line hides the Expect header.
        if (HttpUtil.is100ContinueExpected(request)
                || request.decoderResult().cause() instanceof TooLongHttpLineException) {
            channel.writeAndFlush(new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE));
        }
        if (request.decoderResult().isFailure()
                || !request.headers().getAll("Transfer-Encoding").stream().allMatch("chunked"::equalsIgnoreCase)) {
            throw malformed();
        }
        int hosts = request.headers().getAll("Host").size();
        if (hosts > 1 || (hosts == 0 && !request.protocolVersion().equals(HttpVersion.HTTP_1_0))) {
            throw new RequestException(400, "expected exactly one Host header, found " + hosts);
        }
    }

    private RequestException malformed() {
        malformed = true;
        keepAlive = false;
        return new RequestException(400, "the request is not valid HTTP/1.1, or its headers are too large");
    }

    /** Passes the body to {@code receiver} once it is complete, or refuses the request. */
    void readBody(int bytesMax, Consumer<Bytes> receiver) {
        if (HttpUtil.getContentLength(request, 0L) > bytesMax) {
            throw tooLarge(bytesMax);
        }
        if (!request.headers().getAll("Content-Encoding").stream().allMatch(NO_ENCODING.asMatchPredicate())) {
            responseHeaders().set("Accept-Encoding", "identity");
            throw new RequestException(
                    415,
                    "the gateway cannot decode this Content-Encoding. Send the body uncompressed, without that header");
        }
        upload = new Upload(Unpooled.buffer(0, bytesMax), receiver);
    }

    private RequestException tooLarge(int bytesMax) {
        keepAlive = false;
        return new RequestException(413, "the body has more than " + bytesMax + " bytes");
    }

    void receive(HttpContent part) {
        if (part.decoderResult().isFailure()) {
            endUpload();
            refuse(malformed());
            return;
        }
        received = !malformed && part instanceof LastHttpContent;
        Upload wanted = upload;
        if (wanted == null) {
            return;
        }
        ByteBuf body = wanted.content();
        if (part.content().readableBytes() > body.maxWritableBytes()) {
            endUpload();
            refuse(tooLarge(body.maxCapacity()));
        } else if (received) {
            // From here on, the client's limit of outstanding bytes counts the body.
            endUpload();
            wanted.receiver().accept(Bytes.wrap(ByteBufUtil.getBytes(body.writeBytes(part.content()))));
        } else {
            int before = body.capacity();
            budget.growUpload(this, account, body.writeBytes(part.content()).capacity() - before);
        }
    }

    /** Frees the memory of an incomplete body, whose remainder is then discarded. */
    void endUpload() {
        if (upload != null) {
            budget.endUpload(this, account, upload.content().capacity());
            upload = null;
        }
    }

    /** The status is not 503, which would promise that no earlier request with the same key has executed. */
    void refuseUpload() {
        endUpload();
        responseHeaders().set("Retry-After", "1");
        refuse(new RequestException(
                429,
                "the gateway has no memory for the rest of this body, and did not send the request. Retry it, or"
                        + " restart the gateway with a larger heap"));
    }

    void refuse(RequestException reason) {
        String error = String.valueOf(reason.getMessage());
        // A 409 or a 503 follows the lookup of the key, but all other refusals precede it.
        if (reason.status != 409 && reason.status != 503 && request.headers().contains("Idempotency-Key")) {
            error += ". An earlier request with this Idempotency-Key may have executed";
        }
        send(reason.status, new Answer(Answer.Kind.REJECTED, error).toJson(Payloads.Style.JSON));
    }

    /** Allows a web page to send a query with a body. */
    void sendPreflight() {
        responseHeaders()
                .set("Access-Control-Allow-Methods", "GET, POST")
                .set("Access-Control-Allow-Headers", "Content-Type")
                .set("Access-Control-Max-Age", "86400");
        send(204, JSON, "");
    }

    void send(int code, ObjectNode document) {
        String line = Payloads.toLine(document) + "\n";
        if (code == 503 && resumedAfter != null) {
            // An EventSource stops for good at this status, but reconnects after a stream. The ID keeps its position.
            send(200, EVENTS, "id: " + resumedAfter + "\nevent: end\ndata: " + line + "\n");
        } else {
            send(code, JSON, line);
        }
    }

    void send(int code, String type, String text) {
        ByteBuf body = encode(text);
        Consumer<CompletableFuture<Void>> respond = written -> {
            if (!status.isDone()) {
                HttpUtil.setContentLength(response, body.readableBytes());
                writeHead(code, type);
                write(new DefaultLastHttpContent(body), written);
            }
        };
        if (channel.eventLoop().inEventLoop() && received) {
            // The budget counts only written responses, so large ones must not accumulate in the loop's queue.
            respond.accept(new CompletableFuture<>());
        } else {
            onEventLoop(respond);
        }
    }

    /**
     * Announces a stream, which ends as soon as its reader disconnects.
     *
     * @param resumedAfter the position of an EventSource that reconnects, or null for any other reader
     */
    void expectStream(@Nullable Place resumedAfter) {
        this.stream = true;
        this.resumedAfter = resumedAfter;
    }

    /** Appends server-sent events, and returns a future that completes when they have been written or dropped. */
    CompletableFuture<Void> sendEvents(String text, boolean last) {
        ByteBuf events = encode(text);
        return onEventLoop(written -> {
            if (!status.isDone()) {
                // nginx would otherwise hold the events back until its buffer is full.
                responseHeaders().set("X-Accel-Buffering", "no");
                HttpUtil.setTransferEncodingChunked(
                        response, !request.protocolVersion().equals(HttpVersion.HTTP_1_0));
                keepAlive = false;
                writeHead(200, EVENTS);
            }
            if (ended) {
                written.complete(null);
            } else {
                write(last ? new DefaultLastHttpContent(events) : new DefaultHttpContent(events), written);
            }
        });
    }

    /** Runs an action once the writes that this thread has requested are done or count against the budget. */
    void afterRequestedWrites(Runnable action) {
        onEventLoop(reached -> reached.complete(null)).thenRun(action);
    }

    private static ByteBuf encode(String text) {
        return Unpooled.wrappedBuffer(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Defers the action even on the event loop, so that writes keep their order and never re-enter the connection. */
    private CompletableFuture<Void> onEventLoop(Consumer<CompletableFuture<Void>> action) {
        CompletableFuture<Void> written = new CompletableFuture<>();
        try {
            channel.eventLoop().execute(() -> action.accept(written));
        } catch (RejectedExecutionException stopped) {
            written.complete(null);
        }
        return written;
    }

    private void writeHead(int code, String type) {
        responseHeaders()
                .set("Content-Type", type)
                .set("Date", Date.from(Instant.now()))
                .set("Connection", keepAlive ? "keep-alive" : "close");
        if (code == 401) {
            responseHeaders().set("WWW-Authenticate", "Bearer");
        }
        status.complete(code);
        channel.write(response.setStatus(HttpResponseStatus.valueOf(code)));
    }

    private void write(HttpContent part, CompletableFuture<Void> written) {
        ended = part instanceof LastHttpContent;
        int size = part.content().readableBytes();
        ChannelFuture write = channel.writeAndFlush(part);
        int unsentBytes = write.isDone() ? 0 : size;
        budget.add(account, unsentBytes);
        write.addListener(result -> {
            account.add(-unsentBytes);
            onProgress.run();
            written.complete(null);
            if (!result.isSuccess()) {
                channel.close();
            } else if (part instanceof LastHttpContent) {
                if (malformed) {
                    // The request has no recognizable end, so the caller must close the connection.
                    channel.shutdownOutput();
                }
                finished.complete(null);
            }
        });
    }
}
