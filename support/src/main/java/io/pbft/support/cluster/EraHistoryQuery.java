package io.pbft.support.cluster;

import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.proof.EraHistory;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.protocol.proof.EraProofChain.ProofResponse;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.io.BufferedOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Saves the era transition proofs between two eras from the first replica that has all of them. */
public final class EraHistoryQuery implements FrameHandler {
    private static final Logger LOG = LoggerFactory.getLogger(EraHistoryQuery.class);

    private record Offer(NodeId replica, ProofResponse firstPage) {}

    private final long fromEra;
    private final long toEra;
    private final Duration timeout;
    private final int witnesses;
    private final Transport transport;

    /** The replicas in the order of their first responses. */
    private final BlockingQueue<NodeId> responders = new LinkedBlockingQueue<>();

    /** The unread response of each replica. Unsolicited responses are dropped. */
    private final Map<NodeId, BlockingQueue<Bytes>> responses = new ConcurrentHashMap<>();

    private EraHistoryQuery(
            ClientKey client,
            ClusterConfig knownConfig,
            long fromEra,
            long toEra,
            Duration timeout,
            TransportThreads threads) {
        this.fromEra = fromEra;
        this.toEra = toEra;
        this.timeout = timeout;
        NodeId self = NodeId.client(client.id());
        // Proactive recovery may have replaced every key in the known configuration.
        ClusterConfig current = knownConfig.era().number() < toEra
                ? EraDiscovery.newestConfig(knownConfig, client.id(), client.privateKey())
                : knownConfig;
        this.witnesses = current.quorum().weak();
        // A genesis lists no clients, so the public key cannot come from the configuration.
        PublicKey ownKey = new Ed25519().signer(client.privateKey()).publicKey();
        this.transport =
                new Transport(TransportConfig.client(current, self, ownKey, client.privateKey()), this, threads);
    }

    /**
     * Writes the proofs to {@code file}, as an {@link EraHistory}. Returns false and leaves no file if no replica supplies them.
     *
     * @param trusted the configuration from which the proofs are verified. Earlier proofs are saved without verification
     * @param timeout the longest wait for one response
     */
    public static boolean save(
            Path file,
            ClientKey client,
            ClusterConfig known,
            ClusterConfig trusted,
            long fromEra,
            long toEra,
            Duration timeout)
            throws IOException {
        try (TransportThreads threads = new TransportThreads("history", 1)) {
            EraHistoryQuery query = new EraHistoryQuery(client, known, fromEra, toEra, timeout, threads);
            try (Transport transport = query.transport) {
                transport.start();
                if (query.save(file, trusted)) {
                    return true;
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
        Files.deleteIfExists(file);
        return false;
    }

    private boolean save(Path file, ClusterConfig trusted) throws IOException, InterruptedException {
        List<Offer> offers = new ArrayList<>();
        List<Offer> untried = new ArrayList<>();
        for (NodeId replica = pollWithTimeout(responders); replica != null; replica = pollWithTimeout(responders)) {
            ProofResponse page = nextPage(replica);
            if (page != null) {
                offers.add(new Offer(replica, page));
                untried.add(offers.getLast());
            }
            for (Offer offer : List.copyOf(untried)) {
                if (isConfirmed(offer.firstPage().adminKeyChanges(), offers, trusted)) {
                    untried.remove(offer);
                    if (downloadProofs(offer, trusted, file)) {
                        return true;
                    }
                }
            }
        }
        // An empty list may lack witnesses, because a replica with neither proofs nor successions does not respond.
        for (Offer offer : untried) {
            if (offer.firstPage().adminKeyChanges().isEmpty() && downloadProofs(offer, trusted, file)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns whether f + 1 replicas have sent these successions. Verification skips unneeded successions, so a faulty
     * replica could otherwise add megabytes to each page, or omit successions that {@code trusted} reflects. The initial
     * configuration reflects none, so an empty list needs no witness there.
     */
    private boolean isConfirmed(List<Succession> successions, List<Offer> offers, ClusterConfig trusted) {
        long senders = offers.stream()
                .filter(offer -> offer.firstPage().adminKeyChanges().equals(successions))
                .count();
        return senders >= witnesses
                || (successions.isEmpty() && trusted.administrators().configuration() == 1);
    }

    private boolean downloadProofs(Offer offer, ClusterConfig trusted, Path file)
            throws IOException, InterruptedException {
        try (DataOutputStream out = new DataOutputStream(new BufferedOutputStream(Files.newOutputStream(file)))) {
            ClusterConfig proven = trusted;
            long era = fromEra;
            while (era < toEra) {
                ProofResponse received = era == fromEra ? offer.firstPage() : nextPage(offer.replica());
                if (received == null) {
                    return false;
                }
                ProofResponse page =
                        new ProofResponse(received.proofs(), offer.firstPage().adminKeyChanges());
                long before = era;
                for (Link proof : page.proofs()) {
                    era += proof.plan().plan().era() == era + 1 ? 1 : 0;
                }
                proven = EraProofChain.verifyChain(proven, page, new Ed25519()).provenConfig();
                if (era == before || proven.era().number() < Math.min(era, toEra)) {
                    return false;
                }
                EraHistory.write(out, page);
                requestProofs(offer.replica(), era);
            }
            EraHistory.writeEnd(out);
            return true;
        }
    }

    /** Returns null if the replica sends no valid response in time. */
    private @Nullable ProofResponse nextPage(NodeId replica) throws InterruptedException {
        Bytes frame = pollWithTimeout(responseQueue(replica));
        try {
            return frame == null ? null : EraProofChain.decodeResponse(frame);
        } catch (MalformedMessage e) {
            LOG.debug("{} sent a malformed era history: {}", replica, e.getMessage());
            return null;
        }
    }

    private <T> @Nullable T pollWithTimeout(BlockingQueue<T> queue) throws InterruptedException {
        return queue.poll(timeout.toMillis(), TimeUnit.MILLISECONDS);
    }

    private BlockingQueue<Bytes> responseQueue(NodeId replica) {
        return responses.computeIfAbsent(replica, first -> {
            responders.add(first);
            return new ArrayBlockingQueue<>(1);
        });
    }

    private void requestProofs(NodeId replica, long era) {
        transport.send(replica, Lane.BULK, EraProofChain.encodeRequest(new EraProofChain.KnownEra(era, 0)));
    }

    @Override
    public void onPeerConnection(NodeId peer, boolean up) {
        if (up) {
            requestProofs(peer, fromEra);
        }
    }

    @Override
    public void onFrame(InboundConnection from, Bytes frame) {
        if (EraProofChain.isResponse(frame)) {
            responseQueue(from.peer()).offer(frame);
        }
    }
}
