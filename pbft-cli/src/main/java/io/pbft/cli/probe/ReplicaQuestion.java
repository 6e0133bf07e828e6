package io.pbft.cli.probe;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.status.Inquiry;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportStats;
import io.pbft.transport.TransportThreads;
import java.io.IOException;
import java.net.BindException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.UnknownHostException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Queries one replica over a dedicated connection, so that connection errors can be attributed to it. Thread-safe. */
final class ReplicaQuestion implements FrameHandler, AutoCloseable {
    private static final int CONNECT_MILLIS = 1_000;

    /** A healthy replica responds within this time. Afterwards, the connection is checked for a permanent failure. */
    private static final long USUAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Failures that further waiting will not resolve. */
    private static final Set<String> FINAL = Set.of(ProbeResult.NOBODY_LISTENS, ProbeResult.NO_SUCH_HOST);

    private final ClusterConfig.ReplicaInfo replica;
    private final Transport transport;
    private final CompletableFuture<ProbeResult> answer = new CompletableFuture<>();

    /** The unread response. Additional, unsolicited responses are dropped. */
    private final BlockingQueue<EraProofChain.Answer> chain = new ArrayBlockingQueue<>(1);

    private final ClusterConfig known;
    private volatile boolean connected;
    private volatile long askedNanos;

    ReplicaQuestion(ClusterConfig cluster, ClientKey client, int id, TransportThreads threads) {
        this.replica = cluster.replica(id).orElseThrow();
        this.known = cluster;
        NodeId self = NodeId.client(client.id());
        NodeId peer = NodeId.replica(id);
        Map<NodeId, PublicKey> keys =
                Map.of(self, new Ed25519().signer(client.privateKey()).publicKey(), peer, replica.publicKey());
        Map<NodeId, InetSocketAddress> address =
                Map.of(peer, InetSocketAddress.createUnresolved(replica.host(), replica.port()));
        this.transport = new Transport(TransportConfig.client(self, client.privateKey(), address, keys), this, threads);
    }

    void ask() {
        transport.start();
    }

    /** Returns the replica's status, or the reason why it did not arrive by {@code deadlineNanos}. */
    ProbeResult await(long deadlineNanos) {
        try {
            long left = deadlineNanos - System.nanoTime();
            return answer.get(Math.max(1, Math.min(left, USUAL_NANOS)), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
            String problem = connected ? "" : problem();
            if (System.nanoTime() < deadlineNanos && !FINAL.contains(problem)) {
                return await(deadlineNanos);
            }
            return connected
                    ? ProbeResult.silent(replica.id(), replica.address())
                    : ProbeResult.none(replica.id(), replica.address(), problem);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return ProbeResult.none(replica.id(), replica.address(), "interrupted");
        } catch (ExecutionException e) {
            throw new IllegalStateException("nothing fails this future", e);
        }
    }

    /**
     * Follows this replica's era transition proofs until {@code deadlineNanos}, and returns the newest proven
     * configuration.
     */
    ClusterConfig follow(long deadlineNanos) {
        ProbeResult seen = await(deadlineNanos);
        ClusterConfig newest = known;
        ClusterConfig from = known;
        boolean more = seen.isOfLaterEra(known.era().number());
        while (more) {
            EraProofChain.Reached reached = EraProofChain.follow(from, nextAnswer(deadlineNanos), new Ed25519());
            if (reached.proven().era().number() > newest.era().number()) {
                newest = reached.proven();
            }
            more = reached.isBehind(from) && seen.isOfLaterEra(newest.era().number());
            from = reached.next();
            if (more) {
                transport.send(NodeId.replica(replica.id()), Lane.BULK, EraProofChain.question(from));
            }
        }
        return newest;
    }

    private EraProofChain.Answer nextAnswer(long deadlineNanos) {
        try {
            long left = deadlineNanos - System.nanoTime();
            EraProofChain.Answer next = left <= 0 ? null : chain.poll(left, TimeUnit.NANOSECONDS);
            return next == null ? EraProofChain.Answer.NONE : next;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return EraProofChain.Answer.NONE;
        }
    }

    @Override
    public void onPeer(NodeId peer, boolean up) {
        if (up) {
            connected = true;
            askedNanos = System.nanoTime();
            transport.send(peer, Lane.BULK, Inquiry.question(askedNanos));
        }
    }

    @Override
    public void onFrame(Inbound from, Bytes frame) {
        long now = System.nanoTime();
        if (EraProofChain.isAnswer(frame)) {
            try {
                chain.offer(EraProofChain.readAnswer(frame));
            } catch (MalformedMessage e) {
                chain.offer(EraProofChain.Answer.NONE);
            }
            return;
        }
        Inquiry.readAnswer(frame).filter(read -> read.nonce() == askedNanos).ifPresent(read -> {
            long roundTrip = TimeUnit.NANOSECONDS.toMillis(now - askedNanos);
            long ahead = read.news().timeMillis() - (System.currentTimeMillis() - roundTrip / 2);
            ProbeResult seen = ProbeResult.of(replica.id(), replica.address(), read.news(), ahead, roundTrip);
            if (seen.isOfLaterEra(known.era().number())) {
                transport.send(from.peer(), Lane.BULK, EraProofChain.question(known));
            }
            answer.complete(seen);
        });
    }

    /** Returns whether the replica presented a different key than the known one. */
    boolean hasOtherKey() {
        return transport.stats().count(Incident.REFUSED_KEY) > 0;
    }

    private String problem() {
        TransportStats stats = transport.stats();
        if (hasOtherKey()) {
            return ProbeResult.OTHER_KEY;
        }
        if (stats.count(Incident.CLOSED_BEFORE_ACCEPTED) > 0) {
            return ProbeResult.STRANGER;
        }
        if (stats.count(Incident.HANDSHAKE_FAILED) > 0) {
            return ProbeResult.NO_REPLICA;
        }
        return dial();
    }

    /** Opens a plain connection to find the cause of the failure, because the transport only counts failures. */
    private String dial() {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(replica.host(), replica.port()), CONNECT_MILLIS);
            return ProbeResult.HELD_UP;
        } catch (UnknownHostException e) {
            return ProbeResult.NO_SUCH_HOST;
        } catch (SocketTimeoutException e) {
            return ProbeResult.NO_MACHINE;
        } catch (BindException e) {
            return ProbeResult.NO_LOCAL_PORT;
        } catch (ConnectException e) {
            return ProbeResult.NOBODY_LISTENS;
        } catch (IOException e) {
            return "the connection fails: " + e.getMessage();
        }
    }

    @Override
    public void close() {
        transport.close();
    }
}
