package io.pbft.transport;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.util.concurrent.Future;
import io.pbft.protocol.NodeId;
import io.pbft.transport.dial.Backoff;
import io.pbft.transport.dial.ConnectedAddresses;
import io.pbft.transport.dial.DialLimiter;
import io.pbft.transport.dial.NameResolver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains one outgoing connection to a peer, and redials with {@link Backoff} whenever it closes. Connections that
 * are rejected or break quickly do not reset the backoff. Runs on one event loop.
 *
 * <p>An attempt tries several addresses of the peer's host name, one at a time, and counts as failed only after the last
 * one. The next attempt then starts with a different address, so each address eventually gets the full timeout.
 */
final class Dialer {
    private static final Logger LOG = LoggerFactory.getLogger(Dialer.class);

    /** The timeout for an address that has an alternative, because a dead route often reports no error. */
    private static final int FALLBACK_MILLIS = 1_000;

    final NodeId peer;
    private final InetSocketAddress address;
    private final Bootstrap bootstrap;
    private final Backoff backoff;
    private final TransportCounters counters;
    private final NameResolver resolver;
    private final ConnectedAddresses connectedAddresses;
    private final DialLimiter limiter;
    private final EventLoop eventLoop;
    private final Consumer<OutOfMemoryError> onFailure;
    private volatile boolean stopped;
    private volatile boolean singleAttempt;
    private volatile @Nullable String lastFailure;
    private final AtomicInteger failedAttempts = new AtomicInteger();

    Dialer(
            NodeId peer,
            InetSocketAddress address,
            Bootstrap bootstrap,
            TransportConfig.Timing timing,
            TransportCounters counters,
            TransportThreads threads,
            EventLoop eventLoop,
            Consumer<OutOfMemoryError> onFailure) {
        this.peer = peer;
        this.address = address;
        this.bootstrap = bootstrap;
        this.counters = counters;
        this.resolver = threads.resolver();
        this.connectedAddresses = threads.connectedAddresses();
        this.limiter = threads.dialLimiter();
        this.eventLoop = eventLoop;
        this.onFailure = onFailure;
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

    /** Returns the reason why the last attempt failed, or null if none has failed since the last connection closed. */
    @Nullable
    String lastFailure() {
        return lastFailure;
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
                        dial(candidates(found), "");
                    } else {
                        failAttempt(
                                Incident.DIAL_FAILED,
                                "cannot look up " + address.getHostString() + ": " + failure.getCause());
                    }
                }));
    }

    private void executeUnlessClosing(Runnable task) {
        try {
            eventLoop.execute(guarded(task));
        } catch (RejectedExecutionException e) {
            LOG.debug("not dialling {} because the transport is closing", peer);
        }
    }

    /** Each step schedules the next one, so a step that fails would end the dialling unnoticed. */
    private Runnable guarded(Runnable step) {
        return () -> {
            try {
                step.run();
            } catch (OutOfMemoryError e) {
                onFailure.accept(e);
                throw e;
            }
        };
    }

    private void whenDone(Future<?> future, Runnable step) {
        Runnable guardedStep = guarded(step);
        future.addListener(done -> guardedStep.run());
    }

    /** Prefers an address at which a different transport has reached the peer. */
    private Iterator<InetSocketAddress> candidates(List<InetAddress> found) {
        List<InetAddress> rotated = new ArrayList<>(found);
        Collections.rotate(rotated, -failedAttempts.get());
        Map<Boolean, List<InetSocketAddress>> byConnection = rotated.stream()
                .map(host -> new InetSocketAddress(host, address.getPort()))
                .collect(Collectors.partitioningBy(target -> connectedAddresses.contains(peer, target)));
        return Stream.of(true, false)
                .flatMap(connected -> byConnection.getOrDefault(connected, List.of()).stream())
                .limit(NameResolver.ADDRESSES_PER_HOST_MAX)
                .toList()
                .iterator();
    }

    private void dial(Iterator<InetSocketAddress> candidates, String earlierCauses) {
        if (stopped) {
            limiter.release(address);
            return;
        }
        InetSocketAddress resolved = candidates.next();
        if (connectedAddresses.shouldSkipAttempt(peer, resolved)) {
            dialNext(candidates, Incident.REFUSED_KEY, earlierCauses + "a different replica listens at " + resolved);
            return;
        }
        ChannelFuture connecting = (candidates.hasNext()
                        ? bootstrap.clone().option(ChannelOption.CONNECT_TIMEOUT_MILLIS, FALLBACK_MILLIS)
                        : bootstrap)
                .connect(resolved);
        whenDone(connecting, () -> {
            if (connecting.isSuccess()) {
                releaseAfterHandshake(connecting.channel(), resolved);
                onConnected(connecting.channel());
            } else {
                dialNext(
                        candidates,
                        Incident.DIAL_FAILED,
                        earlierCauses + connecting.cause().getMessage());
            }
        });
    }

    private void dialNext(Iterator<InetSocketAddress> candidates, Incident incident, String cause) {
        if (candidates.hasNext()) {
            executeUnlessClosing(() -> dial(candidates, cause + "; "));
        } else {
            failAttempt(incident, cause);
        }
    }

    private void failAttempt(Incident incident, String cause) {
        recordFailure(cause);
        limiter.release(address);
        counters.count(incident);
        scheduleRedial();
    }

    private void recordFailure(String cause) {
        lastFailure = cause;
        failedAttempts.incrementAndGet();
        LOG.debug("cannot dial {} at {}: {}", peer, address, cause);
    }

    private void releaseAfterHandshake(Channel channel, InetSocketAddress resolved) {
        TlsHandler ssl = channel.pipeline().get(TlsHandler.class);
        if (ssl == null) {
            limiter.release(address);
            return;
        }
        Future<Channel> handshake = ssl.handshakeFuture();
        whenDone(handshake, () -> {
            if (handshake.isSuccess()) {
                connectedAddresses.add(peer, resolved);
                channel.closeFuture().addListener(closed -> {
                    connectedAddresses.remove(peer, resolved);
                    recordClose(channel, ssl);
                });
            } else {
                recordHandshakeFailure(resolved, handshake.cause());
            }
            limiter.release(address);
        });
    }

    private void recordHandshakeFailure(InetSocketAddress resolved, Throwable cause) {
        Tls.UnknownKeyException wrongKey = Tls.UnknownKeyException.in(cause);
        if (wrongKey == null) {
            recordFailure("the TLS handshake with " + resolved + " failed: " + cause);
        } else if (wrongKey.owner == null) {
            recordFailure(
                    "the server at the configured address has a key that is not in cluster.json, so it belongs to a"
                            + " different cluster, or the file is outdated. Correct the address, or use the running"
                            + " cluster's cluster.json");
        } else {
            connectedAddresses.recordMisdirection(peer, resolved, wrongKey.owner);
            recordFailure("a different replica listens at " + resolved);
        }
    }

    /** In TLS 1.3, the peer checks this node's certificate only after the handshake has succeeded on this side. */
    private void recordClose(Channel channel, TlsHandler ssl) {
        PeerConnection connection = channel.pipeline().get(PeerConnection.class);
        if (connection == null || connection.isEstablished()) {
            lastFailure = null;
            return;
        }
        lastFailure = "the replica did not accept the connection after the TLS handshake";
        // Netty closes the channel before it reports the alert.
        var unused = ssl.receivedAlert.thenAccept(alert -> lastFailure = "the replica rejected the TLS certificate ("
                + alert + "). "
                + (alert.equals(TlsHandler.UNKNOWN_KEY_ALERT)
                        ? "Check that the key is registered in this cluster"
                        : "Check that the security providers and jdk.tls properties of both JVMs allow Ed25519"));
    }

    private void onConnected(Channel channel) {
        if (stopped) {
            channel.close();
            return;
        }
        long since = System.nanoTime();
        whenDone(channel.closeFuture(), () -> {
            backoff.onConnectionClosed(TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - since));
            scheduleRedial();
        });
    }

    /** A failed attempt has no event loop of its own if its socket could not be created. */
    private void scheduleRedial() {
        if (stopped || singleAttempt || eventLoop.isShuttingDown()) {
            return;
        }
        eventLoop.schedule(guarded(this::resolveAndDial), backoff.nextMillis(), TimeUnit.MILLISECONDS);
    }
}
