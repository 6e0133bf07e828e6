package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.RecoveryAgentIds;
import java.net.InetSocketAddress;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The configuration of a {@link Transport}.
 *
 * @param self this node's ID
 * @param privateKey its Ed25519 private key (seed)
 * @param listenAddress the address to listen on, with port 0 for any free port; empty for a client
 * @param replicaAddresses the replicas' addresses. Host names are resolved for every connection attempt. {@link Transport}
 *     describes which side dials
 * @param keys the public keys of all nodes, including {@code self}
 * @param allClientsBytesMax the limit on the bytes queued for all clients together. See {@link SharedSendBudget}
 * @param eventLoopCount the number of event loop threads
 * @param greeting up to {@link #GREETING_BYTES_MAX} bytes to send in every handshake, or empty for none. See {@link
 *     FrameHandler#onGreeting}
 */
public record TransportConfig(
        NodeId self,
        Bytes privateKey,
        Optional<InetSocketAddress> listenAddress,
        Map<NodeId, InetSocketAddress> replicaAddresses,
        Map<NodeId, PublicKey> keys,
        Timing timing,
        AdmissionLimits admission,
        QueueLimits replicaQueue,
        QueueLimits clientQueue,
        long allClientsBytesMax,
        int eventLoopCount,
        Bytes greeting) {

    /**
     * The maximum greeting size in bytes. The greeting is part of the certificate, and TLS limits the handshake size.
     */
    static final int GREETING_BYTES_MAX = 16 << 10;

    /**
     * The start of the greeting with which a replica connects only to fetch era transition proofs. Its peer treats such a
     * connection as one from the client {@link LearnerIds#clientId}, so that either replica of a pair may dial it and it does not
     * replace their regular connection.
     */
    public static final Bytes PROOFS_ONLY_PREFIX = Bytes.utf8("purpose=proofs\n");

    /** The largest frame that a client may send, in bytes. It fits a request of the maximum size and its envelope. */
    static final int CLIENT_FRAME_BYTES_MAX = 2 * Limits.REQUEST_BYTES_MAX;

    /** A recovery agent has a small heap, and its largest message is a page of about 2 MiB of transition proofs. */
    static final int TO_AGENT_FRAME_BYTES_MAX = 4 << 20;

    /** The default for {@link #allClientsBytesMax}. */
    static final long CLIENT_QUEUES_BYTES_MAX = 32L << 20;

    /**
     * Timeouts and intervals, in milliseconds.
     *
     * @param handshakeMillisMax the time allowed from the TCP connection to the end of the handshake
     * @param pingMillis the idle time after which an empty keep-alive frame is sent
     * @param readIdleMillisMax the time without incoming data after which a connection is closed
     * @param reconnectMillisMin the initial reconnection delay, which doubles with jitter
     * @param reconnectMillisMax the maximum reconnection delay, and the connection lifetime that resets the backoff
     */
    public record Timing(
            int handshakeMillisMax,
            int pingMillis,
            int readIdleMillisMax,
            int reconnectMillisMin,
            int reconnectMillisMax) {
        static final Timing DEFAULT = new Timing(5_000, 2_000, 10_000, 50, 2_000);

        public Timing {
            require(handshakeMillisMax > 0, "timing.handshakeMillisMax", "positive");
            require(pingMillis > 0, "timing.pingMillis", "positive");
            require(readIdleMillisMax >= 2 * pingMillis, "timing.readIdleMillisMax", "at least twice pingMillis");
            require(reconnectMillisMin > 0, "timing.reconnectMillisMin", "positive");
            require(reconnectMillisMax >= reconnectMillisMin, "timing.reconnectMillisMax", "at least the minimum");
        }
    }

    /**
     * Limits on incoming connections.
     *
     * @param handshakesMax the total number of unauthenticated connections. It is doubled for an address that has
     *     authenticated before, and does not apply to replica addresses
     * @param handshakesPerAddressMax the number of unauthenticated connections from one remote address
     * @param connectionsPerClientMax the number of connections per client, and thus of processes that can share a key
     * @param connectionsMax the total number of authenticated client connections, excluding replicas
     */
    public record AdmissionLimits(
            int handshakesMax, int handshakesPerAddressMax, int connectionsPerClientMax, int connectionsMax) {
        /** The connections of a client in addition to one per session, for status queries, proofs and reconnections. */
        public static final int SPARE_CONNECTIONS = 4;

        public static final AdmissionLimits DEFAULT = new AdmissionLimits(256, 64, SPARE_CONNECTIONS, 16_384);

        public AdmissionLimits {
            require(handshakesMax > 0, "admission.handshakesMax", "positive");
            require(handshakesPerAddressMax > 0, "admission.handshakesPerAddressMax", "positive");
            require(connectionsPerClientMax > 0, "admission.connectionsPerClientMax", "positive");
            require(connectionsMax > 0, "admission.connectionsMax", "positive");
        }
    }

    /**
     * The limits of one lane of one connection.
     *
     * @param bytesMax the total size of the queued frames. A larger frame displaces all others
     * @param framesMax the number of queued frames
     */
    public record QueueLimits(int bytesMax, int framesMax) {
        static final QueueLimits REPLICA_DEFAULT = new QueueLimits(2 * Limits.FRAME_BYTES_MAX, 65_536);
        static final QueueLimits CLIENT_DEFAULT = new QueueLimits(4 << 20, 8_192);

        /** The default from a client to a replica, which exceeds the size of the requests in flight. */
        static final QueueLimits FROM_CLIENT_DEFAULT = new QueueLimits(16 << 20, 8_192);

        public QueueLimits {
            require(bytesMax > 0, "queue.bytesMax", "positive");
            require(framesMax > 0, "queue.framesMax", "positive");
        }
    }

    public TransportConfig {
        replicaAddresses = Collections.unmodifiableMap(new TreeMap<>(replicaAddresses));
        keys = Collections.unmodifiableMap(new TreeMap<>(keys));
        require(eventLoopCount > 0, "threads", "positive");
        require(greeting.size() <= GREETING_BYTES_MAX, "greeting", "at most " + GREETING_BYTES_MAX + " bytes");
        for (NodeId replica : replicaAddresses.keySet()) {
            require(replica.isReplica(), "replicas", "addresses of replicas only, not of " + replica);
            require(keys.containsKey(replica), "keys", "with a key for " + replica);
        }
        Map<PublicKey, NodeId> owners = new TreeMap<>((a, b) -> a.encoded().compareTo(b.encoded()));
        keys.forEach((node, key) -> {
            NodeId other = owners.putIfAbsent(key, node);
            require(other == null, "keys", "different for every node; " + other + " and " + node + " share one");
        });
        PublicKey derivedKey = new Ed25519().signer(privateKey).publicKey();
        require(
                derivedKey.equals(keys.get(self)),
                "privateKey",
                "the one that belongs to the public key registered for " + self);
    }

    private static void require(boolean holds, String field, String expected) {
        if (!holds) {
            throw new IllegalArgumentException(field + " must be " + expected);
        }
    }

    /** Creates a replica's configuration with the default limits. */
    public static TransportConfig replica(
            NodeId self,
            Bytes privateKey,
            InetSocketAddress listen,
            Map<NodeId, InetSocketAddress> replicas,
            Map<NodeId, PublicKey> keys) {
        return withDefaults(self, privateKey, Optional.of(listen), replicas, keys);
    }

    /** Creates a client's configuration with the default limits. */
    public static TransportConfig client(
            NodeId self, Bytes privateKey, Map<NodeId, InetSocketAddress> replicas, Map<NodeId, PublicKey> keys) {
        return withDefaults(self, privateKey, Optional.empty(), replicas, keys)
                .withQueues(QueueLimits.FROM_CLIENT_DEFAULT, QueueLimits.CLIENT_DEFAULT);
    }

    /**
     * Creates the configuration for a client of the given cluster, with the default limits.
     *
     * @param publicKey the key that is registered for {@code self}
     */
    public static TransportConfig client(ClusterConfig cluster, NodeId self, PublicKey publicKey, Bytes privateKey) {
        Map<NodeId, PublicKey> keys = keys(cluster);
        keys.put(self, publicKey);
        return client(self, privateKey, addresses(cluster), keys);
    }

    /** Creates the configuration for a client that connects to only one replica, which must present {@code replicaKey}. */
    public static TransportConfig clientOfOne(
            ClusterConfig.ReplicaInfo replica, PublicKey replicaKey, NodeId self, Bytes privateKey) {
        NodeId peer = NodeId.replica(replica.id());
        return client(
                self,
                privateKey,
                Map.of(peer, InetSocketAddress.createUnresolved(replica.host(), replica.port())),
                Map.of(self, new Ed25519().signer(privateKey).publicKey(), peer, replicaKey));
    }

    /** Returns the unresolved addresses of a cluster's replicas. */
    public static Map<NodeId, InetSocketAddress> addresses(ClusterConfig cluster) {
        Map<NodeId, InetSocketAddress> addresses = new TreeMap<>();
        for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
            addresses.put(
                    NodeId.replica(replica.id()), InetSocketAddress.createUnresolved(replica.host(), replica.port()));
        }
        return addresses;
    }

    /** Returns the keys of a cluster's replicas in a mutable map. */
    public static Map<NodeId, PublicKey> keys(ClusterConfig cluster) {
        Map<NodeId, PublicKey> keys = new TreeMap<>();
        cluster.replicas().forEach(replica -> keys.put(NodeId.replica(replica.id()), replica.publicKey()));
        return keys;
    }

    private static TransportConfig withDefaults(
            NodeId self,
            Bytes privateKey,
            Optional<InetSocketAddress> listen,
            Map<NodeId, InetSocketAddress> replicas,
            Map<NodeId, PublicKey> keys) {
        return new TransportConfig(
                self,
                privateKey,
                listen,
                replicas,
                keys,
                Timing.DEFAULT,
                AdmissionLimits.DEFAULT,
                QueueLimits.REPLICA_DEFAULT,
                QueueLimits.CLIENT_DEFAULT,
                CLIENT_QUEUES_BYTES_MAX,
                1,
                Bytes.EMPTY);
    }

    TransportConfig withTiming(Timing other) {
        return with(copy -> copy.timing = other);
    }

    /** Returns a copy that lets this many processes share a client's key. */
    public TransportConfig withSessionsPerClient(int sessions) {
        return withAdmission(new AdmissionLimits(
                admission.handshakesMax(),
                admission.handshakesPerAddressMax(),
                sessions + AdmissionLimits.SPARE_CONNECTIONS,
                admission.connectionsMax()));
    }

    TransportConfig withAdmission(AdmissionLimits other) {
        return with(copy -> copy.admission = other);
    }

    TransportConfig withQueues(QueueLimits otherReplicaQueue, QueueLimits otherClientQueue) {
        return with(copy -> {
            copy.replicaQueue = otherReplicaQueue;
            copy.clientQueue = otherClientQueue;
        });
    }

    /** Returns a copy with these limits for each lane to a replica, and for the lanes to all clients together. */
    public TransportConfig withQueuedBytesMax(long perReplica, long allClients) {
        return with(copy -> {
            copy.replicaQueue = new QueueLimits(Math.toIntExact(perReplica), replicaQueue.framesMax());
            copy.allClientsBytesMax = allClients;
        });
    }

    public TransportConfig withThreads(int other) {
        return with(copy -> copy.eventLoopCount = other);
    }

    public TransportConfig withGreeting(Bytes other) {
        return with(copy -> copy.greeting = other);
    }

    private TransportConfig with(Consumer<Copy> change) {
        Copy copy = new Copy();
        change.accept(copy);
        return new TransportConfig(
                self,
                privateKey,
                listenAddress,
                replicaAddresses,
                keys,
                copy.timing,
                copy.admission,
                copy.replicaQueue,
                copy.clientQueue,
                copy.allClientsBytesMax,
                copy.eventLoopCount,
                copy.greeting);
    }

    /** A mutable copy of the components that the {@code with} methods change. */
    private final class Copy {
        Timing timing = timing();
        AdmissionLimits admission = admission();
        QueueLimits replicaQueue = replicaQueue();
        QueueLimits clientQueue = clientQueue();
        long allClientsBytesMax = allClientsBytesMax();
        int eventLoopCount = eventLoopCount();
        Bytes greeting = greeting();
    }

    /** Returns whether this node dials {@code peer}. A member dials lesser replicas, and a non-member dials all. */
    boolean shouldDial(NodeId peer) {
        return replicaAddresses.containsKey(peer) && (!replicaAddresses.containsKey(self) || peer.compareTo(self) < 0);
    }

    /**
     * Returns the nodes that must not dial this one. The set is empty for a joining replica, because greater replicas
     * may already consider it a member and dial it.
     */
    Set<NodeId> dialledNodes() {
        return !replicaAddresses.containsKey(self)
                ? Set.of()
                : replicaAddresses.keySet().stream().filter(this::shouldDial).collect(Collectors.toUnmodifiableSet());
    }

    /** Returns the lane limits for {@code peer}. */
    QueueLimits queueLimitsFor(NodeId peer) {
        return peer.isReplica() ? replicaQueue : clientQueue;
    }

    /** Returns the largest frame that {@code peer} may send, in bytes. */
    static int frameBytesMaxFrom(NodeId peer) {
        return peer.isReplica() ? Limits.FRAME_BYTES_MAX : CLIENT_FRAME_BYTES_MAX;
    }

    /** Returns the largest frame that this node accepts from {@code peer}, in bytes. */
    int acceptedFrameBytesMax(NodeId peer) {
        return self.isClient() && RecoveryAgentIds.isAgent(self.index())
                ? TO_AGENT_FRAME_BYTES_MAX
                : frameBytesMaxFrom(peer);
    }

    /** Describes the configuration. The private key is deliberately omitted. */
    @Override
    public String toString() {
        return "TransportConfig[" + self + ", listen=" + listenAddress + ", replicas=" + replicaAddresses + ", keys of "
                + keys.size() + " nodes, " + timing + ", " + admission + ", " + replicaQueue + ", " + clientQueue
                + ", threads=" + eventLoopCount + "]";
    }
}
