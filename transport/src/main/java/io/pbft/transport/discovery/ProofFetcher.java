package io.pbft.transport.discovery;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the transition proofs from one address on a separate thread. The peer is not trusted and receives nothing
 * but requests for proofs.
 */
final class ProofFetcher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProofFetcher.class);
    private static final long POLL_MILLIS = 20;
    private static final long RETRY_MILLIS = 100;

    /** A replica discards the requests that are waiting when its era ends. */
    private static final long RESEND_MILLIS = 2_000;

    private final ProofSearch search;
    private final ClusterConfig initialConfig;
    private final ReplicaInfo replica;
    private final NodeId peer;
    private final ProofSearchProgress chain;
    private final TransportThreads threads;
    private final Thread thread;

    /** Whether the peer knows no later era than the proven one. Confined to {@link #thread}. */
    private boolean peerHasNoLaterEra;

    ProofFetcher(
            ProofSearch search,
            ClusterConfig initialConfig,
            ReplicaInfo replica,
            ProofSearchProgress chain,
            TransportThreads threads) {
        this.search = search;
        this.initialConfig = initialConfig;
        this.replica = replica;
        this.peer = NodeId.replica(replica.id());
        this.chain = chain;
        this.threads = threads;
        this.thread = DaemonThreads.create("pbft-discovery-" + replica.id(), this::run);
    }

    void start() {
        thread.start();
    }

    private void run() {
        try {
            Optional<PublicKey> other = connectAndFetch(replica.publicKey());
            if (other.isPresent()) {
                connectAndFetch(other.get());
            }
        } catch (InterruptedException | MalformedMessage | ConfigException | IllegalArgumentException e) {
            LOG.debug("No further transition proofs from {}: {}", replica.address(), e.toString());
        } finally {
            chain.onSourceFinished(peerHasNoLaterEra);
        }
    }

    /** Connects and follows the proofs. If the peer presents a key other than {@code key}, returns that key instead. */
    private Optional<PublicKey> connectAndFetch(PublicKey key) throws InterruptedException {
        Inbox inbox = new Inbox();
        TransportConfig config = TransportConfig.clientOfOne(replica, key, search.self(), search.privateKey());
        try (Transport transport = new Transport(config.withGreeting(search.greeting()), inbox, threads)) {
            transport.start();
            while (inbox.connectEvents.poll(POLL_MILLIS, TimeUnit.MILLISECONDS) == null) {
                if (transport.lastUnknownKey().isPresent() || hasDialFailed(transport)) {
                    return transport.lastUnknownKey();
                }
            }
            peerHasNoLaterEra = fetchProofs(transport, inbox);
            return Optional.empty();
        }
    }

    private static boolean hasDialFailed(Transport transport) {
        return transport.stats().count(Incident.DIAL_FAILED) > 0
                || transport.stats().count(Incident.CLOSED_BEFORE_ACCEPTED) > 0;
    }

    /** Returns whether the era that the peer announced is proven. */
    private boolean fetchProofs(Transport transport, Inbox inbox) throws InterruptedException {
        ClusterConfig from = chain.skipProvenEras(initialConfig);
        while (from.era().number() < Math.max(inbox.announcedEra, search.awaitedEra())) {
            long era = from.era().number();
            transport.send(peer, Lane.BULK, EraProofChain.encodeRequest(from));
            // Until a replica has a later era, it sends no response, or one with only administrator key changes.
            Bytes frame = inbox.responses.poll(
                    era < inbox.announcedEra ? RESEND_MILLIS : RETRY_MILLIS, TimeUnit.MILLISECONDS);
            if (frame != null) {
                EraProofChain.ProofResponse response = EraProofChain.decodeResponse(frame);
                boolean isOutdated = response.proofs().isEmpty()
                        ? era >= inbox.announcedEra
                        : response.proofs().stream()
                                .allMatch(proof -> proof.plan().plan().era() <= era);
                if (isOutdated) {
                    Thread.sleep(RETRY_MILLIS);
                } else {
                    Optional<ClusterConfig> next = chain.verifyResponse(from, response);
                    if (next.isEmpty()) {
                        return false;
                    }
                    from = next.get();
                }
            }
            from = chain.skipProvenEras(from);
        }
        return true;
    }

    @Override
    public void close() {
        thread.interrupt();
        boolean interrupted = Thread.interrupted();
        try {
            thread.join();
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Holds one event of each kind. Unsolicited responses are dropped. */
    private static final class Inbox implements FrameHandler {
        final BlockingQueue<NodeId> connectEvents = new ArrayBlockingQueue<>(1);
        final BlockingQueue<Bytes> responses = new ArrayBlockingQueue<>(1);
        volatile long announcedEra;

        @Override
        public void onGreeting(NodeId peer, Bytes greeting) {
            announcedEra = AnnouncedEra.of(greeting);
        }

        @Override
        public void onPeerConnection(NodeId peer, boolean up) {
            if (up) {
                connectEvents.offer(peer);
            }
        }

        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            if (EraProofChain.isResponse(frame)) {
                responses.offer(frame);
            }
        }
    }
}
