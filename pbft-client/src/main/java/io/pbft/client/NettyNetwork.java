package io.pbft.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.util.Optional;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The production {@link Network}, backed by a {@link Transport} that dials every replica. Thread-safe. */
final class NettyNetwork implements Network, FrameHandler {
    private static final Pattern ERA_LINE = Pattern.compile("^era=([0-9]{1,18})$", Pattern.MULTILINE);

    private final ClientConfig config;
    private final TransportThreads threads;
    private final boolean ownThreads;
    private final Transport transport;

    /** The connection that delivered each replica's most recent frame. */
    private final AtomicReferenceArray<@Nullable Inbound> heard = new AtomicReferenceArray<>(Limits.REPLICAS_MAX);

    private volatile Listener listener = new Nobody();

    /** @param shared the shared thread pool, or empty to create dedicated threads */
    NettyNetwork(ClientConfig config, Optional<ClientThreads> shared) {
        this.config = config;
        TransportConfig wanted = wanted(config.cluster());
        this.ownThreads = shared.isEmpty();
        this.threads = shared.map(ClientThreads::transport)
                .orElseGet(() -> new TransportThreads("pbft-" + wanted.self(), wanted.threads()));
        this.transport = new Transport(wanted, this, threads);
    }

    private TransportConfig wanted(ClusterConfig cluster) {
        NodeId self = NodeId.client(config.clientId());
        try {
            return TransportConfig.client(cluster, self, config.cluster().key(self), config.privateKey());
        } catch (IllegalArgumentException e) {
            throw new ConfigException(String.valueOf(e.getMessage()), e);
        }
    }

    @Override
    public void onFrame(Inbound from, Bytes frame) {
        heard.lazySet(from.peer().index(), from);
        listener.onFrame(from.peer().index(), frame);
    }

    @Override
    public void onPeer(NodeId peer, boolean up) {
        listener.onConnection(peer.index(), up);
    }

    @Override
    public void onGreeting(NodeId peer, Bytes greeting) {
        // Replicas omit the line in era 0.
        Matcher era = ERA_LINE.matcher(greeting.toUtf8());
        listener.onEra(peer.index(), era.find() ? Long.parseLong(era.group(1)) : 0);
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
    public void regroup(ClusterConfig next) {
        transport.goOn(wanted(next));
        // Registering the handler again reports the replicas that are already connected.
        transport.handle(this);
    }

    @Override
    public boolean send(int replica, Bytes frame) {
        return transport.send(NodeId.replica(replica), Lane.BULK, frame);
    }

    @Override
    public void pause(int replica) {
        Inbound connection = heard.get(replica);
        if (connection != null) {
            connection.pauseReading();
        }
    }

    @Override
    public void resume(int replica) {
        Inbound connection = heard.get(replica);
        if (connection != null) {
            connection.resumeReading();
        }
    }

    @Override
    public ScheduledExecutorService executor() {
        return transport.executor();
    }

    @Override
    public boolean isOnExecutor() {
        return transport.isOnExecutor();
    }

    @Override
    public void close() {
        listener = new Nobody();
        transport.close();
        if (ownThreads) {
            threads.close();
        }
    }

    /** The no-op listener that is used before start and after close. */
    private static final class Nobody implements Listener {
        @Override
        public void onFrame(int replica, Bytes frame) {}

        @Override
        public void onConnection(int replica, boolean up) {}
    }
}
