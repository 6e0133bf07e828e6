package io.pbft.transport;

import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.ServerChannel;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.epoll.EpollServerSocketChannel;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.socket.nio.NioServerSocketChannel;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.channel.unix.RawUnixChannelOption;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.concurrent.ThreadFactory;
import org.slf4j.LoggerFactory;

/**
 * Creates sockets and event loops with Netty's epoll transport if it is usable, and with NIO otherwise.
 *
 * <p>The application's build decides which Netty is on the class path, so this module uses only the API that Netty 4.1
 * and 4.2 share.
 */
final class Sockets {
    private static final String JFR_PROPERTY = "io.netty.jfr.enabled";

    static {
        disableJfrIfUnloadable();
    }

    private static final boolean USE_EPOLL = epollMatchesNetty() && Epoll.isAvailable();

    /** Early releases of Netty 4.1 cannot read arbitrary socket options. */
    private static final boolean HAS_RAW_OPTIONS = USE_EPOLL && hasClass("io.netty.channel.unix.RawUnixChannelOption");

    private static final int IPPROTO_TCP = 6;
    private static final int TCP_INFO = 11;

    /** The position of {@code tcpi_min_rtt}, in microseconds, in Linux's {@code struct tcp_info}. */
    private static final int MIN_RTT_OFFSET = 148;

    private Sockets() {}

    /**
     * Netty's allocators register a listener with the JDK's flight recorder, which then retains their class loader. Netty
     * reads the property once, so setting it briefly affects only this copy of Netty, and only if it is still unused.
     */
    private static void disableJfrIfUnloadable() {
        ClassLoader netty = Channel.class.getClassLoader();
        if (ClassLoader.getSystemClassLoader().equals(netty)
                || System.getProperties().putIfAbsent(JFR_PROPERTY, "false") != null) {
            return;
        }
        try {
            Class.forName("io.netty.util.internal.PlatformDependent", true, netty);
        } catch (ClassNotFoundException e) {
            LoggerFactory.getLogger(Sockets.class).debug("Cannot disable Netty's flight recorder events", e);
        } finally {
            System.clearProperty(JFR_PROPERTY);
        }
    }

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
    static EventLoopGroup newEventLoopGroup(int count, String name) {
        ThreadFactory threads = new DefaultThreadFactory(name, true);
        // For a conditional expression, javac would name their common superclass, which the verifier then loads.
        if (USE_EPOLL) {
            return new io.netty.channel.epoll.EpollEventLoopGroup(count, threads);
        }
        return new io.netty.channel.nio.NioEventLoopGroup(count, threads);
    }

    /**
     * Returns the shortest round trip that TCP has measured, or 0 if it is unavailable. Unlike a ping, it excludes the
     * peer's work. Netty's own TCP_INFO has only the average, which delayed acknowledgements inflate even on loopback.
     */
    static int roundTripMillis(Channel channel) {
        if (!HAS_RAW_OPTIONS || !(channel instanceof EpollSocketChannel) || !channel.isOpen()) {
            return 0;
        }
        ByteBuffer info = channel.config()
                .getOption(new RawUnixChannelOption("TCP_INFO", IPPROTO_TCP, TCP_INFO, MIN_RTT_OFFSET + Integer.BYTES));
        // Linux reports -1 until it has a sample.
        return Math.max(0, info.order(ByteOrder.nativeOrder()).getInt(MIN_RTT_OFFSET) / 1_000);
    }

    static ServerChannel newServerChannel() {
        return USE_EPOLL ? new EpollServerSocketChannel() : new NioServerSocketChannel();
    }

    static Channel newClientChannel() {
        return USE_EPOLL ? new EpollSocketChannel() : new NioSocketChannel();
    }
}
