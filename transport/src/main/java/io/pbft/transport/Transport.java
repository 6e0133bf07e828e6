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
import io.pbft.protocol.wire.Addresses;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.UnresolvedAddressException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.SSLEngine;
import org.jspecify.annotations.Nullable;

/**
 * A node's connections with all others: moves frames, knows nothing of what is in them. Thread-safe.
 *
 * <p><b>Who dials.</b> Of two nodes the greater in the order of {@link NodeId} dials the lesser: replica 3 dials
 * 0, 1 and 2, and a client dials every replica, as does a replica that is to join. So there is one connection for
 * each pair, used in both directions, no race between two that cross, and one side whose duty it is to restore it.
 * A connection from a lesser node is refused, as is one from a client to a client.
 *
 * <p><b>Who gets in.</b> TLS 1.3 on every connection, both sides authenticated, keys pinned ({@link Tls}). A stranger
 * can hold one of a bounded number of places for the time of a handshake, and gets no byte beyond it. It keeps that place
 * for all of this time, also where it fails or breaks off earlier: so strangers in a hurry cost no more handshakes than
 * patient ones. The costly part of handshakes runs on a thread of its own, so that a flood of strangers slows newcomers
 * down and not those who are in.
 *
 * <p><b>What is bounded.</b> Frames by {@link Limits#FRAME_BYTES_MAX}, from clients by less; queues by
 * {@link TransportConfig.Queue}; connections and handshakes by {@link TransportConfig.Admission}; what the network
 * layer buffers for one connection by {@value #WRITE_BYTES_HIGH} bytes and one frame. A full lane drops its oldest
 * frame.
 */
public final class Transport implements AutoCloseable {
    private static final int WRITE_BYTES_LOW = 128 << 10;
    private static final int WRITE_BYTES_HIGH = 512 << 10;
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
    private final SharedRoom toClients = new SharedRoom(TransportConfig.TO_CLIENTS_BYTES_MAX);
    private final Connections connections;
    private final Handshakes handshakes;
    private final ReplicaAddresses replicaAddresses;
    private final TransportThreads threads;
    private final boolean ownThreads;
    private final EventLoop home;
    private final ChannelGroup channels = new DefaultChannelGroup(GlobalEventExecutor.INSTANCE, true);

    private final Object lifecycle = new Object();

    @GuardedBy("lifecycle")
    private State state = State.NEW;

    /** The keys that are registered now. */
    @GuardedBy("lifecycle")
    private Map<NodeId, PublicKey> served;

    @GuardedBy("lifecycle")
    private final List<Dialer> dialers = new ArrayList<>();

    @GuardedBy("lifecycle")
    private @Nullable Channel listener;

    /** With threads of its own. Touches no network: {@link #start} does. */
    public Transport(TransportConfig config, FrameHandler handler) {
        this(config, handler, new TransportThreads("pbft-" + config.self(), config.threads()), true);
    }

    /**
     * On threads that are shared and closed by whoever made them; {@link TransportConfig#threads} does not matter then. All
     * connections that this node dials live on one of the event loops.
     */
    public Transport(TransportConfig config, FrameHandler handler, TransportThreads threads) {
        this(config, handler, threads, false);
    }

    private Transport(TransportConfig config, FrameHandler handler, TransportThreads threads, boolean ownThreads) {
        this.config = config;
        this.tls = new Tls(config.self(), config.privateKey(), config.keys(), config.greeting(), config.dialled());
        this.served = config.keys();
        this.connections = new Connections(config.admission(), handler);
        this.handshakes = new Handshakes(config.admission());
        this.replicaAddresses = new ReplicaAddresses(threads.resolver(), handshakes::replicasAreAt);
        this.threads = threads;
        this.ownThreads = ownThreads;
        this.home = threads.eventLoops().next();
    }

    /**
     * The event loop that dialled peers' frames are handed over on: one thread. Whoever handles frames there as well needs no
     * lock and no switch of threads for it. It ends with the threads of this transport.
     */
    public ScheduledExecutorService executor() {
        return home;
    }

    /** Whether the caller is the thread of {@link #executor}. */
    public boolean isOnExecutor() {
        return home.inEventLoop();
    }

    /**
     * Listens, when configured to, and begins to dial. Frames and peers may be reported before this returns.
     *
     * @throws TransportException when the address cannot be listened on; the transport is closed then
     */
    public void start() {
        synchronized (lifecycle) {
            if (state != State.NEW) {
                throw new IllegalStateException("a transport starts once; this one is " + state);
            }
            state = State.STARTED;
            config.listen().ifPresent(this::listen);
            dial();
        }
    }

    /** Begins to dial whoever is to be dialled and is not yet. */
    @GuardedBy("lifecycle")
    private void dial() {
        config.replicas().forEach((replica, address) -> {
            if (config.dials(replica) && dialers.stream().noneMatch(dialer -> dialer.isFor(replica, address))) {
                Dialer dialer = dialer(replica, address);
                dialers.add(dialer);
                dialer.start();
            }
        });
    }

    /** Stops reconnecting to {@code peer}. An open connection stays open. */
    public void stopDialling(NodeId peer) {
        synchronized (lifecycle) {
            dialers.stream().filter(dialer -> dialer.peer.equals(peer)).forEach(Dialer::stop);
        }
    }

    /**
     * Dials, once, each disconnected replica that would normally dial this node. A replica that has retired this node's
     * key responds with the frames given to {@link #tellFormer}; any other replica rejects the connection.
     */
    public void probeUndialledReplicas() {
        synchronized (lifecycle) {
            config.replicas().forEach((replica, address) -> {
                boolean undialled = !replica.equals(config.self()) && !config.dials(replica);
                if (state == State.STARTED && undialled && !isUp(replica)) {
                    dialer(replica, address).startOnce();
                }
            });
        }
    }

    /**
     * Whoever comes with one of these keys, which nobody has any more, is told these frames, and the connection ends. Nothing
     * that it says is heard. So one that was away learns what has changed.
     */
    public void tellFormer(Map<PublicKey, List<Bytes>> frames) {
        tls.tellFormer(frames);
    }

    /** From now on {@code next} is told of frames and peers, and first of all, before this returns, who is connected now. */
    public void handle(FrameHandler next) {
        connections.handle(next);
    }

    /**
     * Goes on among other replicas, which know this node by the key in {@code next} and hear the greeting there. Clients are the
     * same until {@link #serve} names others, and so is the address that it listens on. Connections with replicas that keep their
     * key stay, unless this node has another.
     *
     * @throws IllegalArgumentException where that is another node
     */
    public void goOn(TransportConfig next) {
        synchronized (lifecycle) {
            if (!next.self().equals(config.self())) {
                throw new IllegalArgumentException(config.self() + " cannot go on as " + next.self());
            }
            boolean newKey = !next.privateKey().equals(config.privateKey());
            Map<NodeId, PublicKey> clients = new TreeMap<>(served);
            clients.keySet().removeIf(NodeId::isReplica);
            tls.present(next.privateKey(), next.greeting(), next.dialled());
            config = next;
            serve(clients);
            dialers.removeIf(dialer -> {
                boolean stays = next.dials(dialer.peer)
                        && dialer.isFor(dialer.peer, next.replicas().get(dialer.peer));
                if (!stays) {
                    dialer.stop();
                }
                return !stays;
            });
            if (newKey) {
                next.replicas()
                        .keySet()
                        .forEach(replica -> connections
                                .of(replica)
                                .forEach(connection -> connection.closeSoon(Incident.CLOSED_KEY_RETIRED)));
            }
            dial();
        }
    }

    /**
     * Queues {@code frame} on every connection with {@code to}; never blocks. That it was queued does not say that it
     * arrives.
     *
     * @return false when there is no connection with {@code to}: the frame is dropped and counted
     * @throws IllegalArgumentException when the frame is empty, or larger than the peer accepts from this node
     */
    public boolean send(NodeId to, Lane lane, Bytes frame) {
        return send(to, lane, frame, connection -> true);
    }

    /** The same over those connections alone that the question came over: see {@link Inbound#asked}. */
    public boolean answer(NodeId to, long question, Lane lane, Bytes frame) {
        return send(to, lane, frame, connection -> connection.hasAsked(question));
    }

    private boolean send(NodeId to, Lane lane, Bytes frame, Predicate<PeerConnection> over) {
        int most = TransportConfig.frameBytesMaxFrom(config.self());
        if (frame.isEmpty() || frame.size() > most) {
            throw new IllegalArgumentException(
                    "a frame to " + to + " has 1 to " + most + " bytes, not " + frame.size());
        }
        boolean queued = false;
        for (PeerConnection connection : connections.of(to)) {
            queued |= over.test(connection) && connection.send(lane, frame);
        }
        if (!queued) {
            counters.count(Incident.DROPPED_NOT_CONNECTED);
        }
        return queued;
    }

    /**
     * From now on these are the clients. Of all that are not among them any more, or have another key now, nothing is heard, and
     * their connections are closed; the keys of replicas stay.
     */
    public void serve(Map<NodeId, PublicKey> clients) {
        synchronized (lifecycle) {
            Map<NodeId, PublicKey> before = served;
            Map<NodeId, PublicKey> all = new TreeMap<>(clients);
            config.keys().forEach((node, key) -> {
                if (node.isReplica()) {
                    all.put(node, key);
                }
            });
            tls.register(all);
            served = all;
            before.forEach((node, key) -> {
                if (!key.equals(all.get(node))) {
                    connections.of(node).forEach(PeerConnection::retire);
                }
            });
        }
    }

    /** Whether there is a connection with {@code peer} right now. */
    public boolean isUp(NodeId peer) {
        return !connections.of(peer).isEmpty();
    }

    /** The address that is listened on, with the port that was chosen where 0 was configured. */
    public InetSocketAddress listenAddress() {
        synchronized (lifecycle) {
            if (listener == null) {
                throw new IllegalStateException(config.self() + " does not listen");
            }
            return (InetSocketAddress) listener.localAddress();
        }
    }

    public TransportStats stats() {
        return counters.snapshot(connections.size(), handshakes.size());
    }

    /**
     * Closes all connections and ends the threads that are its own; waits for that, not longer than a few seconds, unless an
     * event loop calls. To call it again is to wait again.
     */
    @Override
    public void close() {
        boolean first;
        synchronized (lifecycle) {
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
        if (ownThreads) {
            threads.close();
        }
    }

    // Accepting

    private void listen(InetSocketAddress address) {
        Supplier<SSLEngine> engines = tls.server();
        ServerBootstrap bootstrap = new ServerBootstrap()
                .group(threads.eventLoops())
                .channelFactory(Sockets::server)
                .option(ChannelOption.SO_BACKLOG, ACCEPT_BACKLOG)
                .option(ChannelOption.SO_REUSEADDR, true)
                .childOption(ChannelOption.TCP_NODELAY, true)
                .childOption(ChannelOption.SO_KEEPALIVE, true)
                .childOption(
                        ChannelOption.WRITE_BUFFER_WATER_MARK,
                        new WriteBufferWaterMark(WRITE_BYTES_LOW, WRITE_BYTES_HIGH))
                .childHandler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        accept(channel, engines);
                    }
                });
        ChannelFuture bound = bootstrap.bind(address).awaitUninterruptibly();
        if (!bound.isSuccess()) {
            close();
            throw cannotListen(address, bound.cause());
        }
        synchronized (lifecycle) {
            listener = bound.channel();
        }
        channels.add(bound.channel());
    }

    private TransportException cannotListen(InetSocketAddress address, Throwable cause) {
        // By its text: the JDK's sockets and epoll's throw different types.
        String advice = String.valueOf(cause.getMessage()).contains("in use")
                ? "Another process, perhaps an earlier " + config.self() + ", holds this port: stop it, or give "
                        + config.self() + " another port in the cluster's configuration."
                : "The address must be one of this machine, and the port one that this user may open: correct it in the"
                        + " cluster's configuration.";
        String reason = cause instanceof UnresolvedAddressException
                ? "the host name cannot be resolved"
                : String.valueOf(cause.getMessage());
        return new TransportException(
                config.self() + " cannot listen on " + Addresses.format(address) + ": " + reason + ". " + advice,
                cause);
    }

    private void accept(SocketChannel channel, Supplier<SSLEngine> engines) {
        InetAddress address = channel.remoteAddress().getAddress();
        Incident refused = handshakes.enter(address);
        if (refused != null) {
            counters.count(refused);
            if (refused == Incident.REFUSED_HANDSHAKES_FULL) {
                replicaAddresses.lookUp(config.replicas().values());
            }
            channel.close();
            return;
        }
        AtomicBoolean inside = new AtomicBoolean(true);
        Runnable leave = () -> {
            if (inside.compareAndSet(true, false)) {
                handshakes.leave(address);
            }
        };
        long refusedBefore = handshakes.refused();
        Runnable inVain = () -> {
            leave.run();
            if (handshakes.refused() > refusedBefore) {
                connections.handler().onStranger(address);
            }
        };
        var timeIsUp =
                channel.eventLoop().schedule(inVain, config.timing().handshakeMillisMax(), TimeUnit.MILLISECONDS);
        channels.add(channel);
        Predicate<NodeId> welcome = peer -> {
            boolean may = tls.mayDialUs(peer);
            if (may) {
                handshakes.authenticated(address);
            }
            return may;
        };
        install(channel, engines, welcome, false, () -> {
            timeIsUp.cancel(false);
            leave.run();
        });
    }

    // Dialling

    private Dialer dialer(NodeId peer, InetSocketAddress address) {
        Supplier<SSLEngine> engines = tls.client(peer);
        EventLoop eventLoop = config.listen().isPresent() ? threads.eventLoops().next() : home;
        Bootstrap bootstrap = new Bootstrap()
                .group(eventLoop)
                .channelFactory(Sockets::client)
                .option(ChannelOption.CONNECT_TIMEOUT_MILLIS, CONNECT_MILLIS_MAX)
                .option(ChannelOption.TCP_NODELAY, true)
                .option(ChannelOption.SO_KEEPALIVE, true)
                .option(
                        ChannelOption.WRITE_BUFFER_WATER_MARK,
                        new WriteBufferWaterMark(WRITE_BYTES_LOW, WRITE_BYTES_HIGH))
                .handler(new ChannelInitializer<SocketChannel>() {
                    @Override
                    protected void initChannel(SocketChannel channel) {
                        channels.add(channel);
                        install(channel, engines, peer::equals, true, () -> {});
                    }
                });
        return new Dialer(peer, address, bootstrap, config.timing(), counters, threads.resolver(), eventLoop);
    }

    private void install(
            SocketChannel channel,
            Supplier<SSLEngine> engines,
            Predicate<NodeId> expected,
            boolean dialled,
            Runnable authenticated) {
        SslHandler ssl = new TlsHandler(engines.get(), threads.handshaker());
        ssl.setHandshakeTimeoutMillis(config.timing().handshakeMillisMax());
        ssl.setCloseNotifyFlushTimeoutMillis(CLOSE_NOTIFY_MILLIS_MAX);
        channel.pipeline()
                .addLast("tls", ssl)
                .addLast(
                        "authentication",
                        new Authentication(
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
                                        roomTo(peer),
                                        greeting,
                                        () -> peer.equals(tls.peer(ssl.engine().getSession()))),
                                authenticated));
    }

    private SharedRoom roomTo(NodeId peer) {
        return peer.isClient() ? toClients : SharedRoom.unlimited();
    }
}
