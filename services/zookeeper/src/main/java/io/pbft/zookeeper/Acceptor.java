package io.pbft.zookeeper;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Accepts client connections. If accepting fails, typically because the process has no free file descriptors, it backs
 * off while the existing connections continue to be served. Not thread-safe.
 */
final class Acceptor {
    /**
     * The listen backlog; the operating system may cap it. It is large because all clients of a failed front end
     * reconnect at the same time, and a client that finds the backlog full retries only after one or two seconds.
     */
    static final int BACKLOG = 4_096;

    static final long BACKOFF_MILLIS = 500;

    private static final long WARNING_INTERVAL_MILLIS = 60_000;

    private static final Logger LOG = LoggerFactory.getLogger(Acceptor.class);

    /** The listening socket. Tests replace it to inject failures. */
    interface Listener {
        /** Returns the next pending connection, or null if there is none. */
        @Nullable
        SocketChannel next() throws IOException;

        /** Enables or disables readiness notifications. */
        void watch(boolean on);
    }

    private final Listener source;
    private boolean paused;
    private long pausedUntilMillis;
    private boolean warned;
    private long warnedMillis;

    Acceptor(Listener source) {
        this.source = source;
    }

    /** Binds the channel and registers it with {@code selector}. */
    static Acceptor of(ServerSocketChannel listener, InetSocketAddress address, Selector selector) throws IOException {
        listener.setOption(StandardSocketOptions.SO_REUSEADDR, true);
        listener.bind(address, BACKLOG);
        listener.configureBlocking(false);
        SelectionKey key = listener.register(selector, SelectionKey.OP_ACCEPT);
        return new Acceptor(new Listener() {
            @Override
            public @Nullable SocketChannel next() throws IOException {
                return listener.accept();
            }

            @Override
            public void watch(boolean on) {
                key.interestOps(on ? SelectionKey.OP_ACCEPT : 0);
            }
        });
    }

    /** Accepts the pending connections, but at most one full backlog, so that connected clients do not starve. */
    void acceptAll(Consumer<SocketChannel> to, long nowMillis) {
        for (int accepted = 0; accepted < BACKLOG && !paused; accepted++) {
            SocketChannel channel = accept(nowMillis);
            if (channel == null) {
                return;
            }
            to.accept(channel);
        }
    }

    private @Nullable SocketChannel accept(long nowMillis) {
        try {
            return source.next();
        } catch (IOException e) {
            paused = true;
            pausedUntilMillis = nowMillis + BACKOFF_MILLIS;
            source.watch(false);
            if (!warned || nowMillis - warnedMillis >= WARNING_INTERVAL_MILLIS) {
                warned = true;
                warnedMillis = nowMillis;
                LOG.warn(
                        "Cannot accept new connections: {}. Raise the open file limit (ulimit -n) or start another"
                                + " front end.",
                        e.getMessage());
            }
            return null;
        }
    }

    /** Resumes accepting if the backoff has elapsed. */
    void tick(long nowMillis) {
        if (paused && nowMillis >= pausedUntilMillis) {
            paused = false;
            source.watch(true);
        }
    }
}
