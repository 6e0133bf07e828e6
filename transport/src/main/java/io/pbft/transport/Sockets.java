package io.pbft.transport;

import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.util.concurrent.ThreadFactory;

/**
 * Creates sockets and event loops with Netty's epoll transport if it is usable, and with NIO otherwise.
 *
 * <p>The application's build decides which Netty is on the class path, so this module uses only the API that Netty 4.1
 * and 4.2 share.
 */
final class Sockets {
    private static final boolean USE_EPOLL = epollMatchesNetty() && Epoll.isAvailable();

    private Sockets() {}

    /**
     * Build tools choose a version for each Netty jar separately, so the epoll jar may be excluded or belong to the
     * other release line. Only Netty 4.2 has the IoHandler types.
     */
    private static boolean epollMatchesNetty() {
        return hasClass("io.netty.channel.epoll.Epoll")
                && hasClass("io.netty.channel.IoHandler") == hasClass("io.netty.channel.epoll.EpollIoHandler");
    }

    /** Looks for the class file, because a class from a mismatched jar cannot be loaded. */
    private static boolean hasClass(String name) {
        return Sockets.class.getClassLoader().getResource(name.replace('.', '/') + ".class") != null;
    }

    @SuppressWarnings("deprecation") // Their replacement, MultiThreadIoEventLoopGroup, is missing from Netty 4.1.
    static EventLoopGroup newEventLoopGroup(int count, ThreadFactory threads) {
        return USE_EPOLL
                ? new io.netty.channel.epoll.EpollEventLoopGroup(count, threads)
                : new io.netty.channel.nio.NioEventLoopGroup(count, threads);
    }

    static ServerChannel newServerChannel() {
        return USE_EPOLL ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }

    static Channel newClientChannel() {
        return USE_EPOLL ? new EpollSocketChannel() : new NioSocketChannel();
    }
}
