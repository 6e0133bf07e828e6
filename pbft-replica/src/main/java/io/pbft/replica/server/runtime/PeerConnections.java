package io.pbft.replica.server.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.NodeId;
import io.pbft.replica.core.Input;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.config.PeerConfigTracker;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks the connected replicas, and compares their greetings with this replica's configuration. Thread-safe. */
final class PeerConnections {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaServer.class);

    private final EraContext context;
    private final PeerConfigTracker peerConfigs;
    private final JarVersionCheck jarCheck;
    private final MissedEraFinder missedEras;
    private final Map<NodeId, Bytes> greetings = new ConcurrentHashMap<>();

    PeerConnections(
            EraContext context, PeerConfigTracker peerConfigs, JarVersionCheck jarCheck, MissedEraFinder missedEras) {
        this.context = context;
        this.peerConfigs = peerConfigs;
        this.jarCheck = jarCheck;
        this.missedEras = missedEras;
    }

    Bytes localGreeting() {
        return peerConfigs.greeting();
    }

    /** Returns the last greeting of each replica. */
    Map<NodeId, Bytes> greetings() {
        return greetings;
    }

    /** Also receives the greetings of the previous era, because open connections do not greet again. */
    void recordGreeting(NodeId peer, Bytes greeting) {
        if (peer.isReplica()) {
            greetings.put(peer, greeting);
        }
        if (isMember(peer)) {
            jarCheck.checkGreeting(peer.index(), greeting);
            missedEras.onGreeting(peer.index(), greeting);
        }
    }

    void onGreeting(NodeId peer, Bytes greeting) {
        recordGreeting(peer, greeting);
        // A learner gets its initial parameters from the replicated state, so its greeting is not comparable.
        if (!context.isLearner() && isMember(peer)) {
            peerConfigs.onGreeting(peer.index(), greeting);
            peerConfigs
                    .conflictReason()
                    .ifPresent(reason -> context.halt(new ConfigException("cluster configuration", "", reason)));
        }
    }

    void onPeer(NodeId peer, boolean up) {
        if (!isMember(peer)) {
            return;
        }
        boolean changed =
                up ? context.connectedMembers.add(peer.index()) : context.connectedMembers.remove(peer.index());
        if (changed) {
            context.recentEvents.add(
                    !up,
                    (up ? "Connected to replica " : "Disconnected from replica ") + peer.index(),
                    "This replica " + (up ? "connected to" : "lost its connection to") + " replica " + peer.index()
                            + ".");
        }
        LOG.debug("replica {}: the connection to {} is {}", context.id, peer, up ? "up" : "down");
        context.submit(new Input.ConnectionChanged(peer.index(), up));
    }

    void onHeard(NodeId peer, int roundTripMillis) {
        if (isMember(peer)) {
            context.roundTripMillis.put(peer.index(), roundTripMillis);
            context.submit(new Input.PeerHeard(peer.index(), roundTripMillis));
        }
    }

    /** A connection to a removed replica may briefly outlive its era. */
    private boolean isMember(NodeId peer) {
        return peer.isReplica() && context.cluster.era().members().has(peer.index());
    }
}
