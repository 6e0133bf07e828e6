package io.pbft.cli.probe;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.StatusCodec;
import io.pbft.support.cluster.ClientKey;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportStats;
import io.pbft.transport.TransportThreads;
import io.pbft.transport.dial.NameResolver;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;

/** Queries one replica over a dedicated connection, so that connection errors can be attributed to it. Thread-safe. */
final class ReplicaQuery implements FrameHandler, AutoCloseable {
    private static final int CONNECT_TIMEOUT_MILLIS = 1_000;

    /** A healthy replica responds within this time. Afterwards, the connection is checked for a permanent failure. */
    private static final long HEALTHY_RESPONSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Failures that further waiting will not resolve. */
    private static final Set<String> PERMANENT_FAILURES =
            Set.of(ProbeResult.CONNECTION_REFUSED, ProbeResult.NO_SUCH_HOST);

    private final ClusterConfig.ReplicaInfo replica;
    private final Transport transport;
    private final CompletableFuture<ProbeResult> pendingStatus = new CompletableFuture<>();
    private final CompletableFuture<Long> respondedNanos = pendingStatus.thenApply(status -> System.nanoTime());

    /** The unread response. Additional, unsolicited responses are dropped. */
    private final BlockingQueue<EraProofChain.ProofResponse> proofResponses = new ArrayBlockingQueue<>(1);

    private final ClusterConfig knownConfig;
    private volatile Optional<Bytes> firstFrame = Optional.empty();
    private volatile boolean connected;
    private volatile boolean keyRejected;
    private volatile long sentNanos;

    ReplicaQuery(ClusterConfig cluster, ClientKey client, int id, TransportThreads threads) {
        this.replica = cluster.replica(id).orElseThrow();
        this.knownConfig = cluster;
        NodeId self = NodeId.client(client.id());
        TransportConfig config = TransportConfig.clientOfOne(replica, replica.publicKey(), self, client.privateKey());
        this.transport = new Transport(config, this, threads);
    }

    int replicaId() {
        return replica.id();
    }

    /** Starts the query, and sends {@code first} before it if that is present. */
    void start(Optional<Bytes> first) {
        firstFrame = first;
        transport.start();
    }

    /** Returns the replica's status, or the reason why it did not arrive by {@code deadlineNanos}. */
    ProbeResult await(long deadlineNanos) {
        try {
            long left = deadlineNanos - System.nanoTime();
            return pendingStatus.get(Math.max(1, Math.min(left, HEALTHY_RESPONSE_NANOS)), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            String problem = connected ? "" : diagnoseFailure();
            if (System.nanoTime() < deadlineNanos && !PERMANENT_FAILURES.contains(problem)) {
                return await(deadlineNanos);
            }
            return connected
                    ? ProbeResult.silent(replica.id(), replica.address())
                    : ProbeResult.unreachable(replica.id(), replica.address(), problem);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return ProbeResult.unreachable(replica.id(), replica.address(), "interrupted");
        } catch (ExecutionException e) {
            throw new IllegalStateException("nothing fails this future", e);
        }
    }

    /** Returns empty if the replica's status has not arrived. */
    Optional<Duration> timeSinceResponse() {
        return pendingStatus.isDone()
                ? Optional.of(Duration.ofNanos(System.nanoTime() - respondedNanos.join()))
                : Optional.empty();
    }

    /**
     * Follows this replica's era transition proofs until {@code deadlineNanos}, and returns the newest proven
     * configuration.
     */
    ClusterConfig followProofs(long deadlineNanos) {
        ProbeResult seen = await(deadlineNanos);
        ClusterConfig newest = knownConfig;
        ClusterConfig from = knownConfig;
        boolean more = seen.isOfLaterEra(knownConfig.era().number());
        while (more) {
            EraProofChain.ChainProgress reached =
                    EraProofChain.verifyChain(from, nextProofResponse(deadlineNanos), new Ed25519());
            if (reached.provenConfig().era().number() > newest.era().number()) {
                newest = reached.provenConfig();
            }
            more = reached.isAheadOf(from) && seen.isOfLaterEra(newest.era().number());
            from = reached.cursor();
            if (more) {
                transport.send(NodeId.replica(replica.id()), Lane.BULK, EraProofChain.encodeRequest(from));
            }
        }
        return newest;
    }

    private EraProofChain.ProofResponse nextProofResponse(long deadlineNanos) {
        try {
            long left = deadlineNanos - System.nanoTime();
            EraProofChain.ProofResponse next = left <= 0 ? null : proofResponses.poll(left, TimeUnit.NANOSECONDS);
            return next == null ? EraProofChain.ProofResponse.NONE : next;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return EraProofChain.ProofResponse.NONE;
        }
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        if (up) {
            connected = true;
            firstFrame.ifPresent(frame -> transport.send(peer, Lane.BULK, frame));
            sentNanos = System.nanoTime();
            transport.send(peer, Lane.BULK, StatusCodec.encodeRequest(sentNanos));
        }
    }

    @Override
    public void onKeyRejected(NodeId peer) {
        keyRejected = true;
    }

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        long now = System.nanoTime();
        if (EraProofChain.isResponse(frame)) {
            try {
                proofResponses.offer(EraProofChain.decodeResponse(frame));
            } catch (MalformedMessage e) {
                proofResponses.offer(EraProofChain.ProofResponse.NONE);
            }
            return;
        }
        StatusCodec.decodeResponse(frame)
                .filter(read -> read.nonce() == sentNanos)
                .ifPresent(read -> {
                    long roundTrip = TimeUnit.NANOSECONDS.toMillis(now - sentNanos);
                    long ahead = read.report().timeMillis() - (System.currentTimeMillis() - roundTrip / 2);
                    ProbeResult seen = ProbeResult.of(replica.id(), replica.address(), read.report(), ahead, roundTrip);
                    if (seen.isOfLaterEra(knownConfig.era().number())) {
                        transport.send(from.peer(), Lane.BULK, EraProofChain.encodeRequest(knownConfig));
                    }
                    pendingStatus.complete(seen);
                });
    }

    /** Returns whether the replica presented a different key than the known one. */
    boolean hasKeyMismatch() {
        return transport.stats().count(Incident.REFUSED_KEY) > 0;
    }

    private String diagnoseFailure() {
        TransportStats stats = transport.stats();
        if (hasKeyMismatch()) {
            return ProbeResult.KEY_MISMATCH;
        }
        if (keyRejected) {
            return ProbeResult.CLIENT_KEY_REJECTED;
        }
        if (stats.count(Incident.CLOSED_BEFORE_ACCEPTED) > 0) {
            return ProbeResult.CLOSED_BEFORE_ACCEPTED;
        }
        if (stats.count(Incident.HANDSHAKE_FAILED) > 0) {
            return ProbeResult.HANDSHAKE_ABORTED;
        }
        return diagnoseTcpConnect();
    }

    /** Opens a plain connection to find the cause of the failure, because the transport only counts failures. */
    private String diagnoseTcpConnect() {
        try {
            return diagnoseTcpConnect(
                    NameResolver.SYSTEM.resolve(replica.host()).get(CONNECT_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS),
                    replica.port());
        } catch (TimeoutException e) {
            return ProbeResult.LOOKUP_TIMED_OUT;
        } catch (ExecutionException e) {
            return e.getCause() instanceof TimeoutException ? ProbeResult.LOOKUP_TIMED_OUT : ProbeResult.NO_SUCH_HOST;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return "interrupted";
        }
    }

    /** Returns the most hopeful result among a host's addresses, because one working address is enough. */
    static String diagnoseTcpConnect(List<InetAddress> hosts, int port) {
        List<String> results = hosts.stream()
                .limit(NameResolver.ADDRESSES_PER_HOST_MAX)
                .map(host -> diagnoseTcpConnect(new InetSocketAddress(host, port)))
                .toList();
        return Stream.of(ProbeResult.UNRESPONSIVE, ProbeResult.CONNECT_TIMED_OUT, ProbeResult.CONNECTION_REFUSED)
                .filter(results::contains)
                .findFirst()
                .orElse(results.get(0));
    }

    private static String diagnoseTcpConnect(InetSocketAddress address) {
        try (Socket socket = new Socket()) {
            socket.connect(address, CONNECT_TIMEOUT_MILLIS);
            return ProbeResult.UNRESPONSIVE;
        } catch (SocketTimeoutException e) {
            return ProbeResult.CONNECT_TIMED_OUT;
        } catch (BindException e) {
            return ProbeResult.NO_LOCAL_PORT;
        } catch (ConnectException e) {
            return ProbeResult.CONNECTION_REFUSED;
        } catch (IOException e) {
            return "the connection fails: " + e.getMessage();
        }
    }

    @Override
    public void close() {
        transport.close();
    }
}
