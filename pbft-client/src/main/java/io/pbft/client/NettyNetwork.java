package io.pbft.client;

import io.pbft.client.discovery.EraDiscovery;
import io.pbft.client.runtime.Network;
import io.pbft.client.runtime.TickTimer;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportStats;
import io.pbft.transport.TransportThreads;
import io.pbft.transport.discovery.AnnouncedEra;
import java.util.Optional;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/** The production {@link Network}, backed by a {@link Transport} that dials every replica. Thread-safe. */
final class NettyNetwork implements Network, FrameHandler {
    private static final long DISCOVERY_CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long DISCOVERY_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ClientConfig config;
    private final TransportThreads threads;
    private final boolean ownsThreads;
    private final Transport transport;
    private final TickTimer tickTimer;

    /** The connection that delivered each replica's most recent frame. */
    private final AtomicReferenceArray<@Nullable InboundConnection> latestConnections =
            new AtomicReferenceArray<>(Limits.REPLICAS_MAX);

    private final AtomicIntegerArray roundTrips = new AtomicIntegerArray(Limits.REPLICAS_MAX);

    private volatile Listener listener = new NoOpListener();

    private volatile boolean discovering;
    private volatile @Nullable Thread discoveryThread;
    private volatile long nextDiscoveryNanos = System.nanoTime();

    /** The number of unknown replica keys that the transport had counted when the last discovery ended. */
    private volatile long unknownKeyCount;

    /** @param shared the shared thread pool, or empty to create dedicated threads */
    NettyNetwork(ClientConfig config, Optional<ClientThreads> shared) {
        this.config = config;
        TransportConfig wanted = transportConfig(config.cluster());
        this.ownsThreads = shared.isEmpty();
        this.threads = shared.map(ClientThreads::transportThreads)
                .orElseGet(() -> new TransportThreads("pbft-" + wanted.self(), wanted.eventLoopCount()));
        this.transport = new Transport(wanted, this, threads);
        this.tickTimer = ownsThreads ? new TickTimer(executor()) : shared.get().tickTimer(executor());
    }

    private TransportConfig transportConfig(ClusterConfig cluster) {
        NodeId self = NodeId.client(config.clientId());
        try {
            return TransportConfig.client(cluster, self, config.publicKey(), config.privateKey());
        } catch (IllegalArgumentException e) {
            throw new ConfigException(String.valueOf(e.getMessage()), e);
        }
    }

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        latestConnections.lazySet(from.peer().index(), from);
        listener.onFrame(from.peer().index(), frame);
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        listener.onConnection(peer.index(), up);
    }

    @Override
    public void onGreeting(NodeId peer, Bytes greeting) {
        listener.onEraAnnounced(peer.index(), AnnouncedEra.of(greeting));
        listener.onCertificationAnnounced(
                peer.index(), greeting.toUtf8().lines().anyMatch("certifies=reads"::equals));
        listener.onHandshake();
    }

    @Override
    public void onReplicaHeard(NodeId replica, int roundTripMillis) {
        if (roundTrips.getAndSet(replica.index(), roundTripMillis) != roundTripMillis) {
            listener.onRoundTrip(replica.index(), roundTripMillis);
        }
    }

    @Override
    public void onKeyRejected(NodeId peer) {
        listener.onKeyRejected(peer.index());
    }

    @Override
    public void start(Listener to) {
        listener = to;
        transport.start();
    }

    @Override
    public void switchMembership(ClusterConfig next) {
        transport.reconfigure(transportConfig(next));
        // Registering the handler again reports the replicas that are already connected.
        transport.setHandler(this);
    }

    @Override
    public void discoverLaterEra(ClusterConfig known) {
        if (discovering || System.nanoTime() - nextDiscoveryNanos < 0) {
            return;
        }
        nextDiscoveryNanos = System.nanoTime() + DISCOVERY_CHECK_NANOS;
        TransportStats stats = transport.stats();
        // A connected quorum reports later eras by itself, so faulty replicas cannot cause these extra handshakes.
        if (stats.count(Incident.REFUSED_KEY) == unknownKeyCount
                || stats.connections() >= known.quorum().quorum()) {
            return;
        }
        discovering = true;
        Thread thread = DaemonThreads.create("pbft-discovery", () -> {
            try {
                listener.onConfigDiscovered(EraDiscovery.newestConfig(known, config.clientId(), config.privateKey()));
            } finally {
                unknownKeyCount = transport.stats().count(Incident.REFUSED_KEY);
                nextDiscoveryNanos = System.nanoTime() + DISCOVERY_PAUSE_NANOS;
                discovering = false;
            }
        });
        discoveryThread = thread;
        thread.start();
    }

    @Override
    public boolean send(int replica, Bytes frame) {
        return transport.send(NodeId.replica(replica), Lane.BULK, frame);
    }

    @Override
    public boolean sendSoleRequest(int replica, Bytes frame) {
        return transport.sendSoleRequest(NodeId.replica(replica), frame);
    }

    @Override
    public void pauseReading(int replica) {
        InboundConnection connection = latestConnections.get(replica);
        if (connection != null) {
            connection.pauseReading();
        }
    }

    @Override
    public void resumeReading(int replica) {
        InboundConnection connection = latestConnections.get(replica);
        if (connection != null) {
            connection.resumeReading();
        }
    }

    @Override
    public Optional<String> connectFailure(int replica) {
        return transport.dialFailure(NodeId.replica(replica));
    }

    @Override
    public ScheduledExecutorService executor() {
        return transport.executor();
    }

    @Override
    public TickTimer tickTimer() {
        return tickTimer;
    }

    @Override
    public boolean isOnExecutor() {
        return transport.isOnExecutor();
    }

    @Override
    public void close() {
        listener = new NoOpListener();
        Optional.ofNullable(discoveryThread).ifPresent(Thread::interrupt);
        transport.close();
        if (ownsThreads) {
            threads.close();
        }
    }

    /** The no-op listener that is used before start and after close. */
    private static final class NoOpListener implements Listener {
        @Override
        public void onFrame(int replica, Bytes frame) {}

        @Override
        public void onConnection(int replica, boolean up) {}
    }
}
