package io.pbft.etcd.server;

import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.DefaultHttp2Connection;
import io.netty.handler.codec.http2.DefaultHttp2LocalFlowController;
import io.netty.handler.codec.http2.DefaultHttp2RemoteFlowController;
import io.netty.handler.codec.http2.Http2Connection;
import io.netty.handler.codec.http2.Http2ConnectionHandler;
import io.netty.handler.codec.http2.Http2ConnectionHandlerBuilder;
import io.netty.handler.codec.http2.Http2EventAdapter;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2Settings;
import io.netty.handler.codec.http2.Http2Stream;
import io.netty.handler.codec.http2.UniformStreamByteDistributor;
import io.netty.util.AsciiString;
import io.pbft.etcd.rpc.Method;
import io.pbft.etcd.rpc.RpcException;
import io.pbft.transport.BufferLimit;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Maps the HTTP/2 streams of one connection to gRPC calls. Netty answers pings and applies flow control. All methods run
 * on the connection's event loop.
 */
final class GrpcConnection extends Http2EventAdapter {
    private static final int WINDOW_BYTES = 1 << 20;
    private static final int STREAMS_MAX = 100_000;

    /** The objects of a stream and its call, which for a watch or a lock include a watch stream. */
    private static final int STREAM_BYTES = 2 << 10;

    private static final AsciiString TIMEOUT_HEADER = AsciiString.cached("grpc-timeout");
    private static final AsciiString HAS_LEADER_HEADER = AsciiString.cached("hasleader");

    private final ServerContext endpoint;
    private final BufferLimit.Account account;
    private final Channel channel;
    private final Http2Connection connection = new DefaultHttp2Connection(true);
    private final Http2Connection.PropertyKey callKey = connection.newKey();
    private final Http2ConnectionHandler handler;
    private @Nullable ChannelHandlerContext context;
    private boolean flushScheduled;

    private GrpcConnection(ServerContext endpoint, BufferLimit.Account account) {
        this.endpoint = endpoint;
        this.account = account;
        this.channel = account.channel;
        // The connection's window refills automatically, so that one paused stream cannot block the others.
        connection.local().flowController(new DefaultHttp2LocalFlowController(connection, 0.5f, true));
        connection
                .remote()
                .flowController(
                        new DefaultHttp2RemoteFlowController(connection, new UniformStreamByteDistributor(connection)));
        connection.addListener(this);
        handler = new Http2ConnectionHandlerBuilder()
                .connection(connection)
                .frameListener(this)
                .initialSettings(Http2Settings.defaultSettings()
                        .initialWindowSize(WINDOW_BYTES)
                        .maxConcurrentStreams(STREAMS_MAX))
                // Clients cancel many calls at once when their deadlines expire, and must keep their connection.
                .decoderEnforceMaxRstFramesPerWindow(0, 0)
                .encoderEnforceMaxRstFramesPerWindow(0, 0)
                .gracefulShutdownTimeoutMillis(0)
                .build();
    }

    static ChannelHandler newHandler(ServerContext endpoint, BufferLimit.Account account) {
        return new GrpcConnection(endpoint, account).handler;
    }

    @Override
    public void onSettingsRead(ChannelHandlerContext ctx, Http2Settings settings) throws Http2Exception {
        if (context == null) {
            context = ctx;
            connection.local().flowController().incrementWindowSize(connection.connectionStream(), WINDOW_BYTES);
        }
    }

    @Override
    public void onHeadersRead(
            ChannelHandlerContext ctx,
            int id,
            Http2Headers headers,
            int dependency,
            short weight,
            boolean exclusive,
            int padding,
            boolean endOfStream) {
        onHeadersRead(ctx, id, headers, padding, endOfStream);
    }

    @Override
    public void onHeadersRead(ChannelHandlerContext ctx, int id, Http2Headers headers, int padding, boolean end) {
        Http2Stream stream = connection.stream(id);
        if (!stream.isHeadersSent() && stream.getProperty(callKey) == null) {
            startCall(stream, headers);
        }
        GrpcCall call = stream.getProperty(callKey);
        if (call != null && end) {
            call.endRequests();
        }
    }

    private void startCall(Http2Stream stream, Http2Headers headers) {
        CharSequence type = headers.get(HttpHeaderNames.CONTENT_TYPE);
        if (type == null || !AsciiString.of(type).startsWith(GrpcCall.CONTENT_TYPE)) {
            Http2Headers status =
                    GrpcCall.statusTrailers(RpcException.unsupported("the JSON gateway over HTTP/2"), true);
            writeHeaders(stream, status.status(HttpResponseStatus.UNSUPPORTED_MEDIA_TYPE.codeAsText()), true);
            return;
        }
        String path = String.valueOf(headers.path());
        Method method = endpoint.methods().findByGrpcPath(path);
        if (method == null) {
            writeHeaders(stream, GrpcCall.statusTrailers(RpcException.unsupported("the method " + path), true), true);
            return;
        }
        GrpcCall call = new GrpcCall(endpoint, account, method, this, stream);
        stream.setProperty(callKey, call);
        CharSequence timeout = headers.get(TIMEOUT_HEADER);
        if (timeout != null) {
            call.applyTimeout(timeout);
        }
        if (headers.contains(HAS_LEADER_HEADER, "true") && !call.hasEnded()) {
            call.requireLeader();
        }
    }

    @Override
    public int onDataRead(ChannelHandlerContext ctx, int id, ByteBuf data, int padding, boolean endOfStream) {
        GrpcCall call = connection.stream(id).getProperty(callKey);
        if (call == null || call.hasEnded()) {
            return data.readableBytes() + padding;
        }
        call.receive(data, endOfStream);
        return padding;
    }

    @Override
    public void onStreamActive(Http2Stream stream) {
        account.add(STREAM_BYTES);
    }

    @Override
    public void onStreamClosed(Http2Stream stream) {
        account.add(-STREAM_BYTES);
        GrpcCall call = stream.getProperty(callKey);
        if (call != null) {
            call.endWithoutStatus();
            call.trimInput();
        }
    }

    /** Allows the client to send this many further bytes on a stream. */
    void releaseWindowBytes(Http2Stream stream, int bytes) {
        try {
            if (connection.local().flowController().consumeBytes(stream, bytes)) {
                scheduleFlush();
            }
        } catch (Http2Exception e) {
            handler.onError(context(), false, e);
        }
    }

    void writeHeaders(Http2Stream stream, Http2Headers headers, boolean end) {
        scheduleFlush();
        handler.encoder().writeHeaders(context(), stream.id(), headers, 0, end, channel.newPromise());
    }

    /** The future completes when flow control has allowed the data and the socket has accepted it. */
    ChannelFuture writeData(Http2Stream stream, ByteBuf data) {
        scheduleFlush();
        int size = data.readableBytes();
        return account.addUntilDone(
                size, handler.encoder().writeData(context(), stream.id(), data, 0, false, channel.newPromise()));
    }

    /** Flushes after the tasks that are already queued, so that the responses of a batch share one system call. */
    private void scheduleFlush() {
        if (!flushScheduled) {
            flushScheduled = true;
            channel.eventLoop().execute(() -> {
                flushScheduled = false;
                channel.flush();
            });
        }
    }

    private ChannelHandlerContext context() {
        return Objects.requireNonNull(context, "HTTP/2 starts with a SETTINGS frame");
    }
}
