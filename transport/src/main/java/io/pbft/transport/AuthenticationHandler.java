package io.pbft.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslHandshakeCompletionEvent;
import io.netty.handler.ssl.SslHandshakeTimeoutException;
import io.netty.util.ReferenceCountUtil;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Waits for the TLS handshake and then replaces itself with a {@link PeerConnection}, so that an unauthenticated peer
 * cannot reach any handler behind TLS. Confined to its channel's event loop.
 */
final class AuthenticationHandler extends ChannelInboundHandlerAdapter {
    private static final Logger LOG = LoggerFactory.getLogger(AuthenticationHandler.class);

    private final SslHandler ssl;
    private final Tls tls;
    private final TransportCounters counters;
    private final Predicate<NodeId> isExpectedPeer;
    private final BiFunction<NodeId, Bytes, PeerConnection> connectionFactory;
    private final Runnable onHandshakeFinished;
    private boolean rejected;

    /**
     * @param isExpectedPeer tests whether a node may be the peer
     * @param connectionFactory creates the replacement handler from the peer and its greeting
     * @param onHandshakeFinished releases the handshake slot, after a successful handshake or after a peer with a retired key has
     *     been sent its farewell frames
     */
    AuthenticationHandler(
            SslHandler ssl,
            Tls tls,
            TransportCounters counters,
            Predicate<NodeId> isExpectedPeer,
            BiFunction<NodeId, Bytes, PeerConnection> connectionFactory,
            Runnable onHandshakeFinished) {
        this.ssl = ssl;
        this.tls = tls;
        this.counters = counters;
        this.isExpectedPeer = isExpectedPeer;
        this.connectionFactory = connectionFactory;
        this.onHandshakeFinished = onHandshakeFinished;
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (!(event instanceof SslHandshakeCompletionEvent completion)) {
            return;
        }
        if (!completion.isSuccess()) {
            Incident incident = incidentOf(completion.cause());
            counters.count(incident);
            LOG.debug(
                    "{} with {}: {}", incident, context.channel().remoteAddress(), String.valueOf(completion.cause()));
            // Netty writes the TLS alert after this event. The alert tells the peer that its key was rejected.
            context.executor().execute(context::close);
            return;
        }
        // Read the identity from the session, because a resumed session bypasses the trust manager.
        SSLSession session = ssl.engine().getSession();
        NodeId peer = tls.peer(session);
        if (peer == null || !isExpectedPeer.test(peer)) {
            counters.count(Incident.REFUSED_KEY);
            reject(context, peer == null ? tls.framesForRetiredKey(session) : List.of());
            return;
        }
        onHandshakeFinished.run();
        context.pipeline().replace(this, "peer", connectionFactory.apply(peer, Tls.greeting(session)));
    }

    private void reject(ChannelHandlerContext context, List<Bytes> farewellFrames) {
        rejected = true;
        if (farewellFrames.isEmpty()) {
            context.close();
            return;
        }
        ByteBuf buffer = context.alloc().buffer();
        for (Bytes frame : farewellFrames) {
            buffer.writeInt(frame.size());
            buffer.writeBytes(frame.asReadOnlyBuffer());
        }
        context.channel().closeFuture().addListener(closed -> onHandshakeFinished.run());
        context.writeAndFlush(buffer).addListener(ChannelFutureListener.CLOSE);
        // A peer that does not read the frames gets no more time than a handshake.
        var unused = context.executor()
                .schedule(() -> context.close(), ssl.getHandshakeTimeoutMillis(), TimeUnit.MILLISECONDS);
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ReferenceCountUtil.release(message);
        if (!rejected) {
            throw new IllegalStateException("data before the end of the handshake");
        }
    }

    /** Closes the connection. The TLS handler reports the failed handshake separately as an event. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        // A server process detects an OutOfMemoryError only if it is logged.
        LOG.debug("the handshake with {} failed", context.channel().remoteAddress(), cause);
        context.close();
    }

    private static Incident incidentOf(@Nullable Throwable failure) {
        for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
            if (cause instanceof Tls.UnknownKeyException) {
                return Incident.REFUSED_KEY;
            }
            if (cause instanceof SslHandshakeTimeoutException) {
                return Incident.HANDSHAKE_TIMEOUT;
            }
        }
        return Incident.HANDSHAKE_FAILED;
    }
}
