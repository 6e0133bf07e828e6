package io.pbft.zookeeper;

import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MaxMessagesRecvByteBufAllocator;
import io.netty.channel.socket.SocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts client connections. If accepting fails, typically because the process has no free file descriptors, it backs
 * off while the existing connections continue to be served.
 */
final class Acceptor extends ChannelInboundHandlerAdapter {
    /**
     * The listen backlog; the operating system may cap it. It is large because all clients of a failed front end
     * reconnect at the same time, and a client that finds the backlog full retries only after one or two seconds.
     */
    private static final int BACKLOG = 4_096;

    static final long BACKOFF_MILLIS = 500;

    private static final long WARNING_INTERVAL_MILLIS = 60_000;

    private static final Logger LOG = LoggerFactory.getLogger(Acceptor.class);

    private boolean warned;

    /** Returns a listener that starts to accept connections when its auto-read option is enabled. */
    static Channel bind(EventLoopGroup group, InetSocketAddress address, Consumer<SocketChannel> onAccepted)
            throws IOException {
        Channel listener = new ServerBootstrap()
                .group(group)
                .channel(NioServerSocketChannel.class)
                .option(ChannelOption.SO_REUSEADDR, true)
                .option(ChannelOption.SO_BACKLOG, BACKLOG)
                .option(ChannelOption.AUTO_READ, false)
                .handler(new Acceptor())
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        onAccepted.accept(channel);
                    }
                })
                .bind(address)
                .syncUninterruptibly()
                .channel();
        // By default, Netty accepts only 16 connections before it serves all other sockets again.
        MaxMessagesRecvByteBufAllocator accepts = listener.config().getRecvByteBufAllocator();
        accepts.maxMessagesPerRead(BACKLOG);
        return listener;
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        Channel listener = context.channel();
        listener.config().setAutoRead(false);
        context.executor().schedule(() -> listener.config().setAutoRead(true), BACKOFF_MILLIS, TimeUnit.MILLISECONDS);
        if (!warned) {
            warned = true;
            context.executor().schedule(() -> warned = false, WARNING_INTERVAL_MILLIS, TimeUnit.MILLISECONDS);
            LOG.warn(
                    "Cannot accept new connections: {}. Raise the open file limit (ulimit -n) or start another"
                            + " front end.",
                    cause.getMessage());
        }
    }
}
