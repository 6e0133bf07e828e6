package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.bootstrap.Bootstrap;
import io.netty.bootstrap.ServerBootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelInitializer;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoop;
import io.netty.channel.WriteBufferWaterMark;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.ChannelGroupFuture;
import io.netty.channel.group.DefaultChannelGroup;
import io.netty.channel.socket.SocketChannel;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.concurrent.GlobalEventExecutor;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.wire.Addresses;
import io.pbft.transport.dial.ReplicaAddressResolver;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.UnresolvedAddressException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * Manages a node's connections to its peers and exchanges opaque frames over them. Thread-safe.
 *
 * <p><b>Dialling.</b> In each pair, the node with the greater {@link NodeId} dials. For example, replica 3 dials
 * replicas 0, 1 and 2. Clients and joining replicas dial every replica. Each pair therefore has one bidirectional
 * connection and one side that restores it, and connection attempts never cross. Connections from a lesser node, or
 * between clients, are rejected.
 *
 * <p><b>Authentication.</b> Every connection uses TLS 1.3 with mutual authentication and pinned keys ({@link Tls}). An
 * unauthenticated peer can only occupy one of a limited number of handshake slots. The slot stays occupied until the
 * handshake timeout even if the handshake fails earlier, which limits the rate of failed handshakes. {@link
 * HandshakeLimiter#tolerateFailure} has the exception. Handshake cryptography runs on a separate thread, so a flood delays
 * only new connections.
 *
 * <p><b>Limits.</b> Frames are limited to {@link Limits#FRAME_BYTES_MAX}, or less if they come from a client. {@link
 * TransportConfig.QueueLimits} limits the send queues, and {@link TransportConfig.AdmissionLimits} limits connections and
 * handshakes. Netty buffers at most {@value #WRITE_WATERMARK_HIGH} bytes plus one frame per connection. A full lane drops
 * its oldest frame.
 */
public final class Transport implements AutoCloseable {
    private static final int WRITE_WATERMARK_LOW = 128 << 10;
    private static final int WRITE_WATERMARK_HIGH = 512 << 10;
    private static final int CONNECT_MILLIS_MAX = 5_000;
    private static final int CLOSE_NOTIFY_MILLIS_MAX = 500;
    private static final int ACCEPT_BACKLOG = 1_024;

    private enum State {
        NEW,
        STARTED,
        CLOSED
    }

    private volatile TransportConfig config;
    private final Tls tls;
    private final TransportCounters counters = new TransportCounters();
    private final SharedSendBudget clientSendBudget;
    private final ReplicaReplyGroups replyGroups = new ReplicaReplyGroups();
    private final ConnectionRegistry connections;
    private final HandshakeLimiter handshakeLimiter;
    private final ReplicaAddressResolver addressResolver;
    private final TransportThreads threads;
    private final boolean ownsThreads;
    private final EventLoop homeEventLoop;
    private final ChannelGroup channels = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE, true);

    private final Object lifecycleLock = new Object();

    @GuardedBy("lifecycleLock")
    private State state = State.NEW;

    /** The currently registered keys. */
    @GuardedBy("lifecycleLock")
    private Map<NodeId, PublicKey> registeredKeys;

    @GuardedBy("lifecycleLock")
    private final List<Dialer> dialers = new ArrayList<>();

    @GuardedBy("lifecycleLock")
    private @Nullable Channel serverChannel;

    /** Creates a transport with its own threads. It does not use the network until {@link #start}. */
    public Transport(TransportConfig config, FrameHandler handler) {
        this(config, handler, new TransportThreads(threadPrefix(config.self()), config.eventLoopCount()), true);
    }

    /** A replica's prefix is short, because Linux shows only the first 15 bytes of a thread's name. */
    private static String threadPrefix(NodeId self) {
        return "pbft-" + (self.isReplica() ? Integer.toString(self.index()) : self.toString());
    }

    /**
     * Creates a transport on shared threads, which the caller must close. {@link TransportConfig#eventLoopCount} is ignored.
     * If the node does not listen, all of its connections use the same event loop.
     */
    public Transport(TransportConfig config, FrameHandler handler, TransportThreads threads) {
        this(config, handler, threads, false);
    }

    private Transport(TransportConfig config, FrameHandler handler, TransportThreads threads, boolean ownsThreads) {
        this.config = config;
        this.tls = new Tls(config.self(), config.privateKey(), config.keys(), config.greeting(), config.dialledNodes());
        this.registeredKeys = config.keys();
        this.clientSendBudget = new SharedSendBudget(config.allClientsBytesMax());
        this.connections = new ConnectionRegistry(config.admission(), handler);
        this.handshakeLimiter = new HandshakeLimiter(config.admission());
        this.addressResolver = new ReplicaAddressResolver(threads.resolver(), handshakeLimiter::setReplicaAddresses);
        this.threads = threads;
        this.ownsThreads = ownsThreads;
        this.homeEventLoop = threads.eventLoops().next();
    }

    /**
     * Returns the single event loop that delivers the frames of a node that does not listen. Code that runs on it can
     * handle those frames without locks or thread switches. It stops with the transport's threads.
     */
    public ScheduledExecutorService executor() {
        return homeEventLoop;
    }

    /** Returns whether the calling thread is the thread of {@link #executor}. */
    public boolean isOnExecutor() {
        return homeEventLoop.inEventLoop();
    }

    /**
     * Starts listening, if configured, and dialling. The handler may be called before this method returns.
     *
     * @throws TransportException if the address cannot be bound, in which case the transport is closed
     */
    public void start() {
        synchronized (lifecycleLock) {
            if (state != State.NEW) {
                throw new IllegalStateException("a transport can be started only once, and this one is " + state);
            }
            state = State.STARTED;
            config.listenAddress().ifPresent(this::listen);
            startMissingDialers();
        }
    }

    /** Starts a dialer for each replica that needs one and has none. */
    @GuardedBy("lifecycleLock")
    private void startMissingDialers() {
        config.replicaAddresses().forEach((replica, address) -> {
            if (config.shouldDial(replica)
                    && dialers.stream().noneMatch(dialer -> dialer.hasTarget(replica, address))) {
                Dialer dialer = newDialer(replica, address);
                dialers.add(dialer);
                dialer.start();
            }
        });
    }

    /** Stops reconnecting to {@code peer}. An open connection stays open. */
    public void stopDialling(NodeId peer) {
        synchronized (lifecycleLock) {
            dialers.stream().filter(dialer -> dialer.peer.equals(peer)).forEach(Dialer::stop);
        }
    }

    /**
     * Dials, once, each disconnected replica that would normally dial this node. A replica that has retired this node's
     * key responds with the frames given to {@link #setRetiredKeyFrames}; any other replica rejects the connection.
     */
    public void probeUndialledReplicas() {
        synchronized (lifecycleLock) {
            config.replicaAddresses().forEach((replica, address) -> {
                boolean undialled = !replica.equals(config.self()) && !config.shouldDial(replica);
                if (state == State.STARTED && undialled && !isConnected(replica)) {
                    newDialer(replica, address).startOnce();
                }
            });
        }
    }

    /**
     * Sets the frames to send to a peer that connects with a retired key, so that a node that was offline learns about
     * the change. The connection is then closed, and the peer's frames are discarded.
     */
    public void setRetiredKeyFrames(Map<PublicKey, List<Bytes>> frames) {
        tls.setRetiredKeyFrames(frames);
    }

    /** Replaces the handler, and reports all connected peers to {@code next} before returning. */
    public void setHandler(FrameHandler next) {
        connections.setHandler(next);
    }

    /**
     * Switches to the replicas, key, greeting and connection limits in {@code next}. The listen address is
     * unchanged, and so are the clients until {@link #setClients} replaces them. A connection to a replica
     * stays open if neither side's key changes.
     *
     * @throws IllegalArgumentException if {@code next} is for a different node
     */
    public void reconfigure(TransportConfig next) {
        synchronized (lifecycleLock) {
            if (!next.self().equals(config.self())) {
                throw new IllegalArgumentException(config.self() + " cannot change its identity to " + next.self());
            }
            boolean newKey = !next.privateKey().equals(config.privateKey());
            Map<NodeId, PublicKey> clients = new TreeMap<>(registeredKeys);
            clients.keySet().removeIf(NodeId::isReplica);
            tls.setIdentity(next.privateKey(), next.greeting(), next.dialledNodes());
            config = next;
            connections.setLimits(next.admission());
            setClients(clients);
            dialers.removeIf(dialer -> {
                boolean keepDialer = next.shouldDial(dialer.peer)
                        && dialer.hasTarget(dialer.peer, next.replicaAddresses().get(dialer.peer));
                if (!keepDialer) {
                    dialer.stop();
                }
                return !keepDialer;
            });
            if (newKey) {
                next.replicaAddresses()
                        .keySet()
                        .forEach(replica -> connections
                                .of(replica)
                                .forEach(connection -> connection.closeAsync(Incident.CLOSED_KEY_RETIRED)));
            }
            startMissingDialers();
        }
    }

    /**
     * Queues a frame on every connection to {@code to} without blocking. Delivery is not guaranteed.
     *
     * @return false if there is no connection, in which case the frame is dropped and counted
     * @throws IllegalArgumentException if the frame is empty or larger than the peer accepts from this node
     */
    public boolean send(NodeId to, Lane lane, Bytes frame) {
        return send(to, lane, frame, connection -> true);
    }

    /**
     * Works like {@link #send}, but only on the connections that received the request. See
     * {@link InboundConnection#recordRequest}.
     */
    public boolean respond(NodeId to, long requestId, Lane lane, Bytes frame) {
        return send(to, lane, frame, connection -> connection.hasRequest(requestId));
    }

    /**
     * Works like {@link #send} for a reply on the bulk lane. Processes of different releases may share a key, so each
     * connection gets the encoding that it negotiated. Replies may overtake each other; see {@link ReplyGroupMember}.
     */
    public boolean sendReply(NodeId to, Supplier<Bytes> compact, Supplier<Bytes> original) {
        // Frames are immutable, so the connections share each encoding.
        Bytes[] frames = new Bytes[2];
        return sendOnEach(to, connection -> {
            int encoding = connection.allowsCompactReplies() ? 0 : 1;
            if (frames[encoding] == null) {
                frames[encoding] = (encoding == 0 ? compact : original).get();
                checkSize(to, frames[encoding]);
            }
            return connection.sendInGroup(frames[encoding]);
        });
    }

    /**
     * Works like {@link #send} for a client's only outstanding request, which may share a write with such requests of other
     * clients on this event loop. Later frames may overtake it. Retransmissions must use {@link #send}, so that they do not
     * depend on the connection of a different client.
     */
    public boolean sendSoleRequest(NodeId to, Bytes request) {
        checkSize(to, request);
        return sendOnEach(to, connection -> connection.sendInGroup(request));
    }

    /** Writes the queued frames now if the caller occupies their event loop. Any other event loop writes them by itself. */
    public void flush(NodeId to) {
        connections.of(to).forEach(PeerConnection::flushIfOnEventLoop);
    }

    private boolean send(NodeId to, Lane lane, Bytes frame, Predicate<PeerConnection> over) {
        checkSize(to, frame);
        return sendOnEach(to, connection -> over.test(connection) && connection.send(lane, frame));
    }

    private void checkSize(NodeId to, Bytes frame) {
        int most = TransportConfig.frameBytesMaxFrom(config.self());
        if (frame.isEmpty() || frame.size() > most) {
            throw new IllegalArgumentException(
                    "a frame to " + to + " has 1 to " + most + " bytes, not " + frame.size());
        }
    }

    private boolean sendOnEach(NodeId to, Predicate<PeerConnection> trySend) {
        boolean queued = false;
        for (PeerConnection connection : connections.of(to)) {
            queued |= trySend.test(connection);
        }
        if (!queued) {
            counters.count(Incident.DROPPED_NOT_CONNECTED);
        }
        return queued;
    }

    /**
     * Replaces the registered clients. If a client was removed or its key changed, its frames are discarded and its
     * connections are closed. Replica keys are not affected.
     */
    public void setClients(Map<NodeId, PublicKey> clients) {
        synchronized (lifecycleLock) {
            Map<NodeId, PublicKey> before = registeredKeys;
            Map<NodeId, PublicKey> all = new TreeMap<>(clients);
            config.keys().forEach((node, key) -> {
                if (node.isReplica()) {
                    // Until a replica has the state, its clients may include the former owner of a replica's key.
                    all.values().removeIf(key::equals);
                    all.put(node, key);
                }
            });
            tls.setRegisteredKeys(all);
            registeredKeys = all;
            before.forEach((node, key) -> {
                if (!key.equals(all.get(node))) {
                    connections.of(node).forEach(PeerConnection::onKeyRetired);
                    if (node.isReplica()) {
                        connections
                                .of(NodeId.client(LearnerIds.clientId(node.index())))
                                .forEach(PeerConnection::onKeyRetired);
                    }
                }
            });
        }
    }

    /** Returns the reason why the last attempt to dial {@code peer} failed, unless it is connected. */
    public Optional<String> dialFailure(NodeId peer) {
        synchronized (lifecycleLock) {
            return dialers.stream()
                    .filter(dialer -> dialer.peer.equals(peer) && !isConnected(peer))
                    .findFirst()
                    .map(Dialer::lastFailure);
        }
    }

    /** Returns whether {@code peer} is currently connected. */
    boolean isConnected(NodeId peer) {
        return !connections.of(peer).isEmpty();
    }

    /** Returns the bound address, with the actual port if port 0 was configured. */
    public InetSocketAddress listenAddress() {
        synchronized (lifecycleLock) {
            if (serverChannel == null) {
                throw new IllegalStateException(config.self() + " does not listen");
            }
            return (InetSocketAddress) serverChannel.localAddress();
        }
    }

    /**
     * Returns the last unregistered key that a peer presented in a handshake. The peer has not proven that it owns the
     * key.
     */
    public Optional<PublicKey> lastUnknownKey() {
        return tls.lastUnknownKey();
    }

    public TransportStats stats() {
        return counters.snapshot(connections.size(), handshakeLimiter.slotsInUse());
    }

    /**
     * Closes all connections and stops the threads, unless they are shared. Waits up to a few seconds for this, except
     * on an event loop. A repeated call waits again.
     */
    @Override
    public void close() {
        boolean first;
        synchronized (lifecycleLock) {
            first = state != State.CLOSED;
            state = State.CLOSED;
            dialers.forEach(Dialer::stop);
        }
        if (first) {
            connections.closeAll(Incident.CLOSED_HERE);
        }
        ChannelGroupFuture closed = channels.close();
        if (!threads.inEventLoop()) {
            closed.awaitUninterruptibly(2 * CLOSE_NOTIFY_MILLIS_MAX, TimeUnit.MILLISECONDS);
        }
        if (ownsThreads) {
            threads.close();
        }
    }

    // Accepting

    private void listen(InetSocketAddress address) {
        Supplier<SSLEngine> engines = tls.serverEngineFactory();
        ServerBootstrap bootstrap = new ServerBootstrap()
                .group(threads.eventLoops())
                .channelFactory(Sockets::newServerChannel)
                .option(ChannelOption.SO_BACKLOG, ACCEPT_BACKLOG)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childOption(
                        ChannelOption.WRITE_BUFFER_WATER_MARK,
                        new WriteBufferWaterMark(WRITE_WATERMARK_LOW, WRITE_WATERMARK_HIGH))
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        accept(channel, engines);
                    }
                });
        ChannelFuture bound = bootstrap.bind(address).awaitUninterruptibly();
        if (!bound.isSuccess()) {
            close();
            throw listenException(address, bound.cause());
        }
        synchronized (lifecycleLock) {
            serverChannel = bound.channel();
        }
        channels.add(bound.channel());
    }

    private TransportException listenException(InetSocketAddress address, Throwable cause) {
        String advice = ListenFailures.isPortTaken(address)
                ? "Another process, perhaps an earlier " + config.self() + ", holds this port: stop it, or give "
                        + config.self() + " another port in the cluster's configuration."
                : "The address must belong to this machine, and the port must be free and allowed for this user. Check"
                        + " the cluster's configuration. If peers reach this machine through NAT or a proxy, or the"
                        + " replica is moving, start it with --listen and a local address such as 0.0.0.0.";
        String reason = cause instanceof UnresolvedAddressException
                ? "the host name cannot be resolved"
                : String.valueOf(cause.getMessage());
        return new TransportException(
                config.self() + " cannot listen on " + Addresses.format(address) + ": " + reason + ". " + advice,
                cause);
    }

    private void accept(SocketChannel channel, Supplier<SSLEngine> engines) {
        InetAddress address = channel.remoteAddress().getAddress();
        Incident refused = handshakeLimiter.acquire(address);
        if (refused != null) {
            counters.count(refused);
            if (refused == Incident.REFUSED_HANDSHAKES_FULL) {
                addressResolver.lookUp(config.replicaAddresses().values());
            }
            channel.close();
            return;
        }
        AtomicBoolean inside = new AtomicBoolean(true);
        Runnable leave = () -> {
            if (inside.compareAndSet(true, false)) {
                handshakeLimiter.release(address);
            }
        };
        long refusedBefore = handshakeLimiter.rejectedCount();
        Runnable onTimeout = () -> {
            leave.run();
            if (handshakeLimiter.rejectedCount() > refusedBefore) {
                connections.handler().onHandshakeSlotAbuse(address);
            }
        };
        var timeoutTask =
                channel.eventLoop().schedule(onTimeout, config.timing().handshakeMillisMax(), TimeUnit.MILLISECONDS);
        channels.add(channel);
        Predicate<NodeId> admitPeer = peer -> {
            boolean mayDial = tls.mayDialUs(peer);
            if (mayDial) {
                handshakeLimiter.recordAuthenticated(address);
            }
            return mayDial;
        };
        Runnable leaveEarly = () -> {
            timeoutTask.cancel(false);
            leave.run();
        };
        channel.closeFuture().addListener(closed -> {
            if (inside.get() && handshakeLimiter.tolerateFailure(address)) {
                leaveEarly.run();
            }
        });
        installPipeline(channel, engines, admitPeer, false, leaveEarly);
    }

    // Dialling

    private Dialer newDialer(NodeId peer, InetSocketAddress address) {
        Supplier<SSLEngine> engines = tls.clientEngineFactory(peer, address.getHostString());
        EventLoop eventLoop =
                config.listenAddress().isPresent() ? threads.eventLoops().next() : homeEventLoop;
        Bootstrap bootstrap = new Bootstrap()
                .group(eventLoop)
                .channelFactory(Sockets::newClientChannel)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS_MAX)
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true)
                .option(
                        ChannelOption.WRITE_BUFFER_WATER_MARK,
                        new WriteBufferWaterMark(WRITE_WATERMARK_LOW, WRITE_WATERMARK_HIGH))
                .handler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        channels.add(channel);
                        installPipeline(channel, engines, peer::equals, true, () -> {});
                    }
                });
        Consumer<OutOfMemoryError> onFailure = cause -> connections.handler().onDialerFailed(cause);
        return new Dialer(peer, address, bootstrap, config.timing(), counters, threads, eventLoop, onFailure);
    }

    private void installPipeline(
            SocketChannel channel,
            Supplier<SSLEngine> engines,
            Predicate<NodeId> expected,
            boolean dialled,
            Runnable authenticated) {
        SslHandler ssl = new TlsHandler(engines.get(), ConnectionTasks.executor(threads.handshakeExecutor(), channel));
        ssl.setHandshakeTimeoutMillis(config.timing().handshakeMillisMax());
        ssl.setCloseNotifyFlushTimeoutMillis(CLOSE_NOTIFY_MILLIS_MAX);
        channel.pipeline()
                .addLast("tls", ssl)
                .addLast(
                        "authentication",
                        new AuthenticationHandler(
                                ssl,
                                tls,
                                counters,
                                expected,
                                (peer, greeting) -> new PeerConnection(
                                        peer,
                                        dialled,
                                        config,
                                        connections,
                                        counters,
                                        sendBudgetFor(peer),
                                        greeting,
                                        Tls.allowsCompactReplies(ssl.engine()),
                                        replyGroupMember(peer, channel, ssl.engine()),
                                        () -> peer.equals(tls.peer(ssl.engine().getSession()))),
                                authenticated));
    }

    private ReplyGroupMember replyGroupMember(NodeId peer, SocketChannel channel, SSLEngine engine) {
        if (!Tls.allowsCompactReplies(engine)) {
            return ReplyGroupMember.NONE;
        }
        if (peer.isClient()) {
            return replyGroups.newMember();
        }
        return config.self().isClient() && !ownsThreads
                ? threads.replyGroups().newMember(channel.eventLoop(), Tls.peerKey(engine.getSession()))
                : ReplyGroupMember.NONE;
    }

    private SharedSendBudget sendBudgetFor(NodeId peer) {
        return peer.isClient() ? clientSendBudget : SharedSendBudget.unlimited();
    }
}
