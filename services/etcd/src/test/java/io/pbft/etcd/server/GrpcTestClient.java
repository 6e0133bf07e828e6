package io.pbft.etcd.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.handler.codec.http2.DefaultHttp2DataFrame;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersFrame;
import io.netty.handler.codec.http2.DefaultHttp2PingFrame;
import io.netty.handler.codec.http2.DefaultHttp2WindowUpdateFrame;
import io.netty.handler.codec.http2.Http2DataFrame;
import io.netty.handler.codec.http2.Http2FrameCodecBuilder;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersFrame;
import io.netty.handler.codec.http2.Http2MultiplexHandler;
import io.netty.handler.codec.http2.Http2PingFrame;
import io.netty.handler.codec.http2.Http2StreamChannelBootstrap;
import io.netty.handler.codec.http2.Http2StreamFrame;
import io.pbft.etcd.wire.Protobuf;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** A gRPC client on one connection that gives tests control over frames and flow control. */
final class GrpcTestClient implements AutoCloseable {
    static final long TIMEOUT_SECONDS = 60;

    private final EventLoopGroup loop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final BlockingQueue<Long> pongs = new LinkedBlockingQueue<>();
    private final Channel channel;

    GrpcTestClient(InetSocketAddress server) {
        channel = new Bootstrap()
                .group(loop)
                .channel(NioSocketChannel.class)
                .handler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel created) {
                        created.pipeline()
                                .addLast(Http2FrameCodecBuilder.forClient()
                                        .gracefulShutdownTimeoutMillis(0)
                                        .build())
                                .addLast(new Http2MultiplexHandler(new ChannelInboundHandlerAdapter()))
                                .addLast(new SimpleChannelInboundHandler<Http2PingFrame>() {
                                    @Override
                                    protected void channelRead0(ChannelHandlerContext context, Http2PingFrame ping) {
                                        pongs.add(ping.content());
                                    }
                                });
                    }
                })
                .connect(server)
                .syncUninterruptibly()
                .channel();
        // With a large connection window, a paused stream does not block the other streams.
        channel.writeAndFlush(new DefaultHttp2WindowUpdateFrame(1 << 30));
    }

    /** Starts a call with additional headers, given as names and values in turn. */
    Stream open(String method, String... metadata) {
        Http2Headers headers = new DefaultHttp2Headers()
                .method("POST")
                .scheme("http")
                .path("/" + method)
                .add("content-type", "application/grpc");
        for (int i = 0; i < metadata.length; i += 2) {
            headers.add(metadata[i], metadata[i + 1]);
        }
        Stream stream = new Stream();
        stream.channel = new Http2StreamChannelBootstrap(channel)
                .handler(stream)
                .open()
                .syncUninterruptibly()
                .getNow();
        stream.channel.writeAndFlush(new DefaultHttp2HeadersFrame(headers));
        return stream;
    }

    <T> T call(String method, Object request, Class<T> type) throws Exception {
        Stream stream = open(method).send(request).end();
        assertThat(stream.status()).isEqualTo("0");
        return stream.next(type);
    }

    long ping(long content) throws InterruptedException {
        channel.writeAndFlush(new DefaultHttp2PingFrame(content));
        return pongs.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    /** Returns whether the server closes the connection. */
    boolean awaitClosed() throws InterruptedException {
        return channel.closeFuture().await(TIMEOUT_SECONDS, TimeUnit.SECONDS);
    }

    @Override
    public void close() {
        loop.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
    }

    static byte[] frame(Object message) {
        byte[] frame = Protobuf.encode(message, 5);
        ByteBuffer.wrap(frame).putInt(1, frame.length - 5);
        return frame;
    }

    static final class Stream extends SimpleChannelInboundHandler<Http2StreamFrame> {
        private final BlockingQueue<byte[]> messages = new LinkedBlockingQueue<>();
        private final CompletableFuture<String> status = new CompletableFuture<>();
        private final ByteBuf input = Unpooled.buffer();
        private Channel channel;

        @Override
        protected void channelRead0(ChannelHandlerContext context, Http2StreamFrame frame) {
            if (frame instanceof Http2DataFrame data) {
                input.discardReadBytes().writeBytes(data.content());
                while (input.readableBytes() >= 5
                        && input.readableBytes() >= 5 + input.getInt(input.readerIndex() + 1)) {
                    messages.add(ByteBufUtil.getBytes(
                            input.readSlice(input.skipBytes(1).readInt())));
                }
            } else if (frame instanceof Http2HeadersFrame trailers && trailers.isEndStream()) {
                Http2Headers headers = trailers.headers();
                status.complete((headers.get("grpc-status") + " " + headers.get("grpc-message", "")).strip());
            }
        }

        Stream send(Object message) {
            return sendBytes(frame(message));
        }

        Stream sendBytes(byte... bytes) {
            channel.writeAndFlush(new DefaultHttp2DataFrame(Unpooled.wrappedBuffer(bytes)));
            return this;
        }

        Stream end() {
            channel.writeAndFlush(new DefaultHttp2DataFrame(true));
            return this;
        }

        void cancel() {
            channel.close().syncUninterruptibly();
        }

        /** While a stream does not read, it does not extend the server's flow-control window. */
        void setReading(boolean reading) {
            channel.config().setAutoRead(reading);
        }

        <T> T next(Class<T> type) throws InterruptedException {
            byte[] message = messages.poll(TIMEOUT_SECONDS, TimeUnit.SECONDS);
            assertThat(message)
                    .as("a response; the status is %s", status.getNow("open"))
                    .isNotNull();
            return Protobuf.decode(type, message, 0, message.length);
        }

        /** Waits for the end of the call, and returns its status code and message. */
        String status() throws Exception {
            return status.get(TIMEOUT_SECONDS, TimeUnit.SECONDS);
        }
    }
}
