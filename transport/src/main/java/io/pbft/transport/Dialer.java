package io.pbft.transport;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslHandler;
import io.pbft.protocol.NodeId;
import java.net.InetSocketAddress;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains one outgoing connection to a peer, and redials with {@link Backoff} whenever it closes. Connections that
 * are rejected or break quickly do not reset the backoff. Runs on one event loop.
 */
final class Dialer {
    private static final Logger LOG = LoggerFactory.getLogger(Dialer.class);

    final NodeId peer;
    private final InetSocketAddress address;
    private final Bootstrap bootstrap;
    private final Backoff backoff;
    private final TransportCounters counters;
    private final Executor resolver;
    private final DialLimiter limiter;
    private final EventLoop eventLoop;
    private volatile boolean stopped;
    private volatile boolean singleAttempt;

    Dialer(
            NodeId peer,
            InetSocketAddress address,
            Bootstrap bootstrap,
            TransportConfig.Timing timing,
            TransportCounters counters,
            TransportThreads threads,
            EventLoop eventLoop) {
        this.peer = peer;
        this.address = address;
        this.bootstrap = bootstrap;
        this.counters = counters;
        this.resolver = threads.dnsExecutor();
        this.limiter = threads.dialLimiter();
        this.eventLoop = eventLoop;
        this.backoff = new Backoff(timing.reconnectMillisMin(), timing.reconnectMillisMax(), new SplittableRandom());
    }

    void start() {
        resolveAndDial();
    }

    /** Dials a single time, without reconnecting. */
    void startOnce() {
        singleAttempt = true;
        resolveAndDial();
    }

    void stop() {
        stopped = true;
    }

    /** Returns whether this dialer connects to the given replica at the given address. */
    boolean hasTarget(NodeId replica, @Nullable InetSocketAddress where) {
        return peer.equals(replica) && address.equals(where);
    }

    private void resolveAndDial() {
        limiter.acquire(address, () -> executeUnlessClosing(resolver, this::resolve));
    }

    /** Resolves the host name for every attempt, and only after its wait, because the node may have moved. */
    private void resolve() {
        InetSocketAddress resolved = new InetSocketAddress(address.getHostString(), address.getPort());
        executeUnlessClosing(eventLoop, () -> dial(resolved));
    }

    private void executeUnlessClosing(Executor executor, Runnable task) {
        try {
            executor.execute(task);
        } catch (RejectedExecutionException e) {
            LOG.debug("not dialling {} because the transport is closing", peer);
        }
    }

    private void dial(InetSocketAddress resolved) {
        if (stopped) {
            limiter.release(address);
            return;
        }
        ChannelFuture connecting = bootstrap.connect(resolved);
        connecting.addListener(done -> {
            SslHandler ssl = done.isSuccess() ? connecting.channel().pipeline().get(SslHandler.class) : null;
            if (ssl == null) {
                limiter.release(address);
            } else {
                ssl.handshakeFuture().addListener(ended -> limiter.release(address));
            }
            if (done.isSuccess()) {
                onConnected(connecting.channel());
            } else {
                counters.count(Incident.DIAL_FAILED);
                LOG.debug("cannot dial {} at {}: {}", peer, resolved, String.valueOf(done.cause()));
                scheduleRedial();
            }
        });
    }

    private void onConnected(Channel channel) {
        if (stopped) {
            channel.close();
            return;
        }
        long since = System.nanoTime();
        channel.closeFuture().addListener(closed -> {
            backoff.onConnectionClosed(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - since));
            scheduleRedial();
        });
    }

    /** A failed attempt has no event loop of its own if its socket could not be created. */
    private void scheduleRedial() {
        if (stopped || singleAttempt || eventLoop.isShuttingDown()) {
            return;
        }
        eventLoop.schedule(this::resolveAndDial, backoff.nextMillis(), TimeUnit.MILLISECONDS);
    }
}
