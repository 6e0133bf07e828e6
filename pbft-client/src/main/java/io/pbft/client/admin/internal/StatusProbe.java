package io.pbft.client.admin.internal;

import io.pbft.client.ClientConfig;
import io.pbft.client.admin.AdminException;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.ReplicaSummary;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Queries the status of one replica. Each probe has its own transport, so a failed connection identifies the replica. */
final class StatusProbe implements FrameHandler {
    /** Applies once a quorum has replied. Until then, the delay may be this machine's, so the request timeout applies. */
    private static final Duration STRAGGLER_TIMEOUT = Duration.ofSeconds(5);

    private final int replicaId;
    private final Map<Integer, ReplicaSummary> replies;
    private final Transport transport;
    private final long nonce = System.nanoTime();

    private StatusProbe(
            ReplicaInfo replica,
            ClientConfig identity,
            TransportThreads threads,
            Map<Integer, ReplicaSummary> replies) {
        this.replicaId = replica.id();
        this.replies = replies;
        NodeId self = NodeId.client(identity.clientId());
        TransportConfig config = TransportConfig.clientOfOne(replica, replica.publicKey(), self, identity.privateKey());
        this.transport = new Transport(config, this, threads);
    }

    /** @throws AdminException if the thread is interrupted */
    static Map<Integer, ReplicaSummary> queryAll(ClusterConfig cluster, ClientConfig identity) {
        Map<Integer, ReplicaSummary> replies = new ConcurrentHashMap<>();
        List<StatusProbe> probes = new ArrayList<>();
        try (TransportThreads threads = new TransportThreads("pbft-admin-status", 1)) {
            try {
                cluster.replicas().forEach(replica -> probes.add(new StatusProbe(replica, identity, threads, replies)));
                probes.forEach(probe -> probe.transport.start());
                PollingBackoff poll = new PollingBackoff("interrupted while waiting for the replicas");
                boolean waiting = true;
                while (waiting && !probes.stream().allMatch(StatusProbe::isFinished)) {
                    boolean quorum = replies.size() >= cluster.quorum().quorum();
                    waiting = poll.awaitNextAttempt(quorum ? STRAGGLER_TIMEOUT : identity.deadline());
                }
                return Map.copyOf(replies);
            } finally {
                probes.forEach(probe -> probe.transport.close());
            }
        }
    }

    private boolean isFinished() {
        return replies.containsKey(replicaId) || transport.stats().count(Incident.DIAL_FAILED) > 0;
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        if (up) {
            transport.send(peer, Lane.BULK, ReplicaSummary.encodeQuery(nonce));
        }
    }

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        ReplicaSummary.decode(frame, nonce).ifPresent(summary -> replies.put(replicaId, summary));
    }
}
