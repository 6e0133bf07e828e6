package io.pbft.transport;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.EventLoop;
import io.netty.handler.ssl.SslHandler;
import io.pbft.protocol.NodeId;
import io.pbft.transport.dial.Backoff;
import io.pbft.transport.dial.ConnectedAddresses;
import io.pbft.transport.dial.DialLimiter;
import io.pbft.transport.dial.NameResolver;
import java.net.InetSocketAddress;
import java.util.SplittableRandom;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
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
    private final Predicate<InetSocketAddress> leadsToOtherReplica;
    private final Bootstrap bootstrap;
    private final Backoff backoff;
    private final TransportCounters counters;
    private final NameResolver resolver;
    private final ConnectedAddresses connectedAddresses;
    private final DialLimiter limiter;
    private final EventLoop eventLoop;
    private volatile boolean stopped;
    private volatile boolean singleAttempt;

    /** @param leadsToOtherReplica tests a resolved address; see {@link ConnectedAddresses} */
    Dialer(
            NodeId peer,
            InetSocketAddress address,
            Predicate<InetSocketAddress> leadsToOtherReplica,
            Bootstrap bootstrap,
            TransportConfig.Timing timing,
            TransportCounters counters,
            TransportThreads threads,
            EventLoop eventLoop) {
        this.peer = peer;
        this.address = address;
        this.leadsToOtherReplica = leadsToOtherReplica;
        this.bootstrap = bootstrap;
        this.counters = counters;
        this.resolver = threads.resolver();
        this.connectedAddresses = threads.connectedAddresses();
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
        limiter.acquire(address, () -> executeUnlessClosing(this::resolve));
    }

    /** Resolves the host name for every attempt, and only after its wait, because the node may have moved. */
    private void resolve() {
        if (stopped) {
            limiter.release(address);
            return;
        }
        var unused = resolver.resolve(address.getHostString())
                .whenComplete((found, failure) -> executeUnlessClosing(() -> {
                    if (failure == null) {
                        dial(new InetSocketAddress(found.get(0), address.getPort()));
                    } else {
                        failAttempt(Incident.DIAL_FAILED, address, String.valueOf(failure.getCause()));
                    }
                }));
    }

    private void executeUnlessClosing(Runnable task) {
        try {
            eventLoop.execute(task);
        } catch (RejectedExecutionException e) {
            LOG.debug("not dialling {} because the transport is closing", peer);
        }
    }

    private void dial(InetSocketAddress resolved) {
        if (stopped) {
            limiter.release(address);
            return;
        }
        if (leadsToOtherReplica.test(resolved)) {
            failAttempt(Incident.REFUSED_KEY, resolved, "a different replica listens there");
            return;
        }
        ChannelFuture connecting = bootstrap.connect(resolved);
        connecting.addListener(done -> {
            if (done.isSuccess()) {
                releaseAfterHandshake(connecting.channel(), resolved);
                onConnected(connecting.channel());
            } else {
                failAttempt(Incident.DIAL_FAILED, resolved, String.valueOf(done.cause()));
            }
        });
    }

    private void failAttempt(Incident incident, InetSocketAddress target, String cause) {
        limiter.release(address);
        counters.count(incident);
        LOG.debug("cannot dial {} at {}: {}", peer, target, cause);
        scheduleRedial();
    }

    private void releaseAfterHandshake(Channel channel, InetSocketAddress resolved) {
        SslHandler ssl = channel.pipeline().get(SslHandler.class);
        if (ssl == null) {
            limiter.release(address);
            return;
        }
        ssl.handshakeFuture().addListener(handshake -> {
            if (handshake.isSuccess()) {
                connectedAddresses.add(peer, resolved);
                channel.closeFuture().addListener(closed -> connectedAddresses.remove(peer, resolved));
            }
            limiter.release(address);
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
