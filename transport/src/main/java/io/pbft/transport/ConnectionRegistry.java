package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.protocol.NodeId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * The registry of authenticated connections by node. It is thread-safe: senders read a concurrent map of immutable
 * lists, and a lock serializes changes so that the handler sees them in order.
 *
 * <p>Only the newest connection to a replica is retained, because a replica that redials has lost the old one. Several
 * processes may share a client identity, each with its own connection. A frame for that client goes to all of them,
 * because only they know which one sent the request. If a client is at its connection limit, a new connection replaces
 * the one that has been silent for longest.
 */
final class ConnectionRegistry {
    /** The limit for {@link PeerConnection#bufferedBytes} over all connections of a client, however many it may have. */
    static final long CLIENT_BUFFER_BYTES_MAX = 32L << 20;

    private static final long WARNING_PAUSE_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final Logger LOG = LoggerFactory.getLogger(ConnectionRegistry.class);

    /** The limit for all clients together. Their buffers use direct memory, which has the heap's size by default. */
    final BufferLimit clientBuffers;

    private final Map<NodeId, List<PeerConnection>> byNode = new ConcurrentHashMap<>();
    private volatile TransportConfig.AdmissionLimits admissionLimits;
    private volatile FrameHandler handler;
    private final Object lock = new Object();

    @GuardedBy("lock")
    private int clientConnectionCount;

    @GuardedBy("lock")
    private int connectionCount;

    @GuardedBy("lock")
    private long nextWarningNanos = System.nanoTime();

    @GuardedBy("lock")
    private long nextBufferWarningNanos = System.nanoTime();

    ConnectionRegistry(TransportConfig.AdmissionLimits admissionLimits, FrameHandler handler) {
        this(admissionLimits, handler, new BufferLimit(Runtime.getRuntime().maxMemory() / 2));
    }

    ConnectionRegistry(
            TransportConfig.AdmissionLimits admissionLimits, FrameHandler handler, BufferLimit clientBuffers) {
        this.clientBuffers = clientBuffers;
        this.admissionLimits = admissionLimits;
        this.handler = handler;
    }

    /** Sets the limits for new connections. */
    void setLimits(TransportConfig.AdmissionLimits next) {
        admissionLimits = next;
    }

    /** Closes the client's connection that buffers the most, if its connections together exceed their limit. */
    void limitBuffers(NodeId client) {
        List<PeerConnection> present = of(client);
        if (present.size() > TransportConfig.AdmissionLimits.SPARE_CONNECTIONS
                && present.stream().mapToLong(PeerConnection::bufferedBytes).sum() > CLIENT_BUFFER_BYTES_MAX) {
            Collections.max(present, Comparator.comparingLong(PeerConnection::bufferedBytes))
                    .closeAsync(Incident.CLOSED_BUFFERS_FULL);
            warnAboutBuffers(client);
        }
    }

    private void warnAboutBuffers(NodeId client) {
        synchronized (lock) {
            if (System.nanoTime() - nextBufferWarningNanos >= 0) {
                nextBufferWarningNanos = System.nanoTime() + WARNING_PAUSE_NANOS;
                LOG.warn(
                        "the connections of {} together buffer more than {} MiB, so the fullest one is closed. Give"
                                + " each process its own key",
                        client,
                        CLIENT_BUFFER_BYTES_MAX >> 20);
            }
        }
    }

    /** Returns the current handler. */
    FrameHandler handler() {
        return handler;
    }

    /** Replaces the handler and reports all connected peers to it, atomically with respect to connection changes. */
    void setHandler(FrameHandler next) {
        synchronized (lock) {
            handler = next;
            byNode.keySet().forEach(peer -> notifyHandler(peer, true));
        }
    }

    List<PeerConnection> of(NodeId node) {
        return byNode.getOrDefault(node, List.of());
    }

    int size() {
        synchronized (lock) {
            return connectionCount;
        }
    }

    /** Closes all current connections. */
    void closeAll(Incident incident) {
        byNode.values().forEach(present -> present.forEach(connection -> connection.closeAsync(incident)));
    }

    /** Registers a connection and reports its peer as up. Returns false if the limit for clients is reached. */
    boolean add(PeerConnection connection) {
        NodeId peer = connection.peer();
        PeerConnection replaced = null;
        synchronized (lock) {
            List<PeerConnection> present = new ArrayList<>(of(peer));
            int most = peer.isReplica() ? 1 : admissionLimits.connectionsPerClientMax();
            if (present.size() >= most) {
                replaced = present.stream()
                        .min(Comparator.comparingLong(PeerConnection::lastReadNanos))
                        .orElseThrow();
                present.remove(replaced);
                adjustCounts(peer, -1);
                warnIfClient(peer, most);
            } else if (peer.isClient() && clientConnectionCount >= admissionLimits.connectionsMax()) {
                return false;
            }
            present.add(connection);
            byNode.put(peer, List.copyOf(present));
            adjustCounts(peer, 1);
            logAndNotify(peer, true);
        }
        if (replaced != null) {
            replaced.closeAsync(Incident.CLOSED_REPLACED);
        }
        return true;
    }

    @GuardedBy("lock")
    private void warnIfClient(NodeId peer, int limit) {
        if (peer.isClient() && System.nanoTime() - nextWarningNanos >= 0) {
            nextWarningNanos = System.nanoTime() + WARNING_PAUSE_NANOS;
            LOG.warn(
                    "{} exceeds its limit of {} connections, so its processes disconnect each other and their requests"
                            + " are slow. Give each process its own key, or raise the parameter sessionsPerClient",
                    peer,
                    limit);
        }
    }

    /** Unregisters a connection, if registered, and reports its peer as down if it has no other connection. */
    void remove(PeerConnection connection) {
        NodeId peer = connection.peer();
        synchronized (lock) {
            List<PeerConnection> present = new ArrayList<>(of(peer));
            if (!present.remove(connection)) {
                return;
            }
            adjustCounts(peer, -1);
            if (present.isEmpty()) {
                byNode.remove(peer);
                logAndNotify(peer, false);
            } else {
                byNode.put(peer, List.copyOf(present));
            }
        }
    }

    /** Notifies the handler. Its exceptions are only logged, so that a connection is never left half registered. */
    @GuardedBy("lock")
    private void logAndNotify(NodeId peer, boolean up) {
        LOG.atLevel(peer.isReplica() ? Level.INFO : Level.DEBUG).log("{} is {}", peer, up ? "up" : "down");
        notifyHandler(peer, up);
    }

    private void notifyHandler(NodeId peer, boolean up) {
        try {
            handler.onPeerConnection(peer, up);
        } catch (RuntimeException e) {
            LOG.error("the handler failed when notified that {} is {}", peer, up ? "up" : "down", e);
        }
    }

    @GuardedBy("lock")
    private void adjustCounts(NodeId peer, int change) {
        connectionCount += change;
        clientConnectionCount += peer.isClient() ? change : 0;
    }
}
