package io.pbft.etcd.server;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.CompositeByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.handler.codec.DecoderResult;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpMessage;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpObjectAggregator;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpServerKeepAliveHandler;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.pbft.etcd.rpc.GrpcStatusCode;
import io.pbft.etcd.rpc.Method;
import io.pbft.etcd.rpc.RpcException;
import io.pbft.transport.BufferLimit;
import io.pbft.transport.HttpDecoderMeter;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Serves the JSON gateway and the health routes on one HTTP/1.1 connection, one request at a time. */
final class GatewayConnection extends SimpleChannelInboundHandler<FullHttpRequest> {
    /** Enough for the largest message in base64. */
    private static final int BODY_BYTES_MAX = 4 << 20;

    /** The connection keeps reading during a call to notice when the client closes it, so the queue needs a limit. */
    private static final int PIPELINED_MAX = 16;

    private static final int HEADER_BYTES_MAX = 8 << 10;

    private static final Pattern API_PATH = Pattern.compile("/v3(?:beta)?/(?<method>.*)");
    private static final Pattern ADMIN_PATH = Pattern.compile("(auth|cluster|maintenance)/.*");

    /** A complete request. It retains no header fields, because the account no longer counts them. */
    @SuppressWarnings("ArrayRecordComponent") // Requests are never compared.
    private record Request(
            HttpMethod method,
            String path,
            String query,
            boolean fromWebPage,
            boolean hasOwnHost,
            boolean requiresLeader,
            byte[] body,
            @Nullable Throwable failure) {
        int bytes() {
            return method.name().length() + path.length() + query.length() + body.length;
        }
    }

    private final ServerContext endpoint;
    private final BufferLimit.Account account;
    private final Queue<Request> pipelinedRequests = new ArrayDeque<>();
    private @Nullable GatewayCall call;
    private boolean requestInFlight;

    private GatewayConnection(ServerContext endpoint, BufferLimit.Account account) {
        this.endpoint = endpoint;
        this.account = account;
    }

    static List<ChannelHandler> newHandlers(ServerContext endpoint, BufferLimit.Account account) {
        HttpDecoderMeter meter = new HttpDecoderMeter(HEADER_BYTES_MAX, account::add);
        return List.of(
                meter,
                meter.newCodec(),
                new HttpServerKeepAliveHandler(),
                new BoundedBodyAggregator(account, meter),
                new GatewayConnection(endpoint, account));
    }

    @Override
    protected void channelRead0(ChannelHandlerContext context, FullHttpRequest request) {
        if (pipelinedRequests.size() == PIPELINED_MAX) {
            context.close();
            return;
        }
        String[] uri = request.uri().split("\\?", 2);
        Request complete = new Request(
                request.method(),
                uri[0],
                uri.length > 1 ? uri[1] : "",
                request.headers().contains(HttpHeaderNames.ORIGIN),
                endpoint.acceptsHost(request.headers().get(HttpHeaderNames.HOST)),
                request.headers().contains("grpc-metadata-hasleader", "true", true),
                ByteBufUtil.getBytes(request.content()),
                request.decoderResult().cause());
        account.add(complete.bytes());
        pipelinedRequests.add(complete);
        serveNext(context.channel());
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        pipelinedRequests.clear();
        if (call != null) {
            call.endWithoutStatus();
        }
        context.fireChannelInactive();
    }

    private void serveNext(Channel channel) {
        if (requestInFlight || pipelinedRequests.isEmpty()) {
            return;
        }
        requestInFlight = true;
        Request request = pipelinedRequests.remove();
        // A call counts its body itself.
        account.add(-request.bytes());
        Runnable done = () -> {
            requestInFlight = false;
            call = null;
            channel.eventLoop().execute(() -> serveNext(channel));
        };
        FullHttpResponse immediate;
        try {
            immediate = route(request, done);
        } catch (RuntimeException e) {
            immediate = GatewayCall.errorResponse(RpcException.of(e));
        }
        if (immediate != null) {
            channel.writeAndFlush(immediate).addListener(written -> done.run());
        }
    }

    /** Returns the response, or null if a call has started that will write it. */
    private @Nullable FullHttpResponse route(Request request, Runnable done) {
        if (request.failure() instanceof RpcException oversized) {
            throw oversized;
        } else if (request.failure() != null) {
            FullHttpResponse response = GatewayCall.errorResponse(new RpcException(
                    GrpcStatusCode.INVALID_ARGUMENT, "malformed HTTP request, or its headers exceed 8 KiB"));
            HttpUtil.setKeepAlive(response, false);
            return response;
        }
        if (request.fromWebPage()) {
            // Otherwise any web page that a local browser opens could write to the loopback address.
            throw new RpcException(GrpcStatusCode.PERMISSION_DENIED, "pbft: requests from web pages are not allowed");
        }
        Matcher api = API_PATH.matcher(request.path());
        if (!api.matches()) {
            return StatusRoutes.respond(
                    request.path(), request.query(), endpoint.etcd().hasLeader());
        }
        if (!request.hasOwnHost()) {
            throw new RpcException(
                    GrpcStatusCode.PERMISSION_DENIED,
                    "pbft: the Host header must be 127.0.0.1, localhost, [::1] or the host in --advertise-url");
        }
        Method method = endpoint.methods().findByGatewayPath(api.group("method"));
        if (method == null) {
            throw ADMIN_PATH.matcher(api.group("method")).matches()
                    ? RpcException.unsupported(request.path())
                    : new RpcException(GrpcStatusCode.NOT_FOUND, "Not Found");
        }
        if (!request.method().equals(HttpMethod.POST)) {
            throw new RpcException(GrpcStatusCode.UNIMPLEMENTED, "Method Not Allowed");
        }
        GatewayCall started = new GatewayCall(endpoint, account, method, request.body(), done);
        call = started;
        if (request.requiresLeader()) {
            started.requireLeader();
        }
        started.advance();
        return null;
    }

    /** Collects a request's body. An oversized body is discarded, and gets the status of an oversized gRPC message. */
    private static final class BoundedBodyAggregator extends HttpObjectAggregator {
        /** The objects of one chunk, without its content. */
        private static final int CHUNK_BYTES = 160;

        private final BufferLimit.Account account;
        private final HttpDecoderMeter meter;

        // The bytes of the incomplete request that count against the account.
        private int headBytes;
        private int accountedBytes;

        BoundedBodyAggregator(BufferLimit.Account account, HttpDecoderMeter meter) {
            super(BODY_BYTES_MAX);
            this.account = account;
            this.meter = meter;
        }

        @Override
        public void channelRead(ChannelHandlerContext context, Object part) throws Exception {
            boolean ends = part instanceof LastHttpContent
                    || ((HttpObject) part).decoderResult().isFailure();
            super.channelRead(context, !ends && part instanceof HttpContent chunk ? detach(chunk) : part);
            // This must come last, because the aggregator may add a Content-Length, which the meter counts.
            int bytes = meter.takePart();
            if (ends) {
                account.add(-headBytes);
                headBytes = 0;
            } else if (part instanceof HttpRequest) {
                headBytes = bytes;
                account.add(bytes);
            }
        }

        /** Copies a chunk, because even a small one would retain the whole buffer into which it was read. */
        private static HttpContent detach(HttpContent chunk) {
            try {
                return chunk.copy();
            } finally {
                chunk.release();
            }
        }

        @Override
        protected void aggregate(FullHttpMessage request, HttpContent chunk) throws Exception {
            super.aggregate(request, chunk);
            CompositeByteBuf body = (CompositeByteBuf) request.content();
            setAccounted(body.readableBytes() + CHUNK_BYTES * body.numComponents());
        }

        @Override
        protected void finishAggregation(FullHttpMessage request) throws Exception {
            setAccounted(0);
            super.finishAggregation(request);
        }

        private void setAccounted(int bytes) {
            account.add((long) bytes - accountedBytes);
            accountedBytes = bytes;
        }

        @Override
        protected @Nullable Object newContinueResponse(HttpMessage start, int limit, ChannelPipeline pipeline) {
            // Java 17's HttpClient hangs if the refusal of an oversized body replaces the 100.
            return HttpUtil.is100ContinueExpected(start)
                    ? new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE)
                    : super.newContinueResponse(start, limit, pipeline);
        }

        @Override
        protected void handleOversizedMessage(ChannelHandlerContext context, HttpMessage oversized) {
            setAccounted(0);
            // The error must not overtake the responses to earlier requests.
            FullHttpRequest failed = new DefaultFullHttpRequest(oversized.protocolVersion(), HttpMethod.POST, "/");
            failed.setDecoderResult(DecoderResult.failure(tooLargeException(oversized)));
            context.fireChannelRead(failed);
        }

        private static RpcException tooLargeException(HttpMessage request) {
            return ServerCall.tooLargeException(HttpUtil.getContentLength(request, (long) BODY_BYTES_MAX));
        }
    }
}
