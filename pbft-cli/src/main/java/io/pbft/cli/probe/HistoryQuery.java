package io.pbft.cli.probe;

import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Fetches the era transition proofs between two eras from the first replica that has all of them. */
public final class HistoryQuery implements FrameHandler {
    private static final Logger LOG = LoggerFactory.getLogger(HistoryQuery.class);

    private final ClusterConfig known;
    private final long fromEra;
    private final long toEra;
    private final Transport transport;
    private final CompletableFuture<Optional<Bytes>> history = new CompletableFuture<>();

    private HistoryQuery(ClientKey client, ClusterConfig known, long fromEra, long toEra, TransportThreads threads) {
        this.known = known;
        this.fromEra = fromEra;
        this.toEra = toEra;
        NodeId self = NodeId.client(client.id());
        // Proactive recovery may have replaced every key in the known configuration.
        ClusterConfig current = known.era().number() < toEra
                ? EraDiscovery.find(known, client.id(), client.privateKey()).config()
                : known;
        this.transport = new Transport(
                TransportConfig.client(current, self, known.key(self), client.privateKey()), this, threads);
    }

    /** Returns an encoded {@link EraProofChain.Answer}, or empty if no replica supplies one in time. */
    public static Optional<Bytes> fetch(
            ClientKey client, ClusterConfig known, long fromEra, long toEra, Duration timeout) {
        try (TransportThreads threads = new TransportThreads("history", 1)) {
            HistoryQuery query = new HistoryQuery(client, known, fromEra, toEra, threads);
            try (Transport transport = query.transport) {
                transport.start();
                return query.history
                        .completeOnTimeout(Optional.empty(), timeout.toMillis(), TimeUnit.MILLISECONDS)
                        .join();
            }
        }
    }

    @Override
    public void onPeer(NodeId peer, boolean up) {
        if (up) {
            transport.send(peer, Lane.BULK, EraProofChain.question(new EraProofChain.Known(fromEra, 0)));
        }
    }

    @Override
    public void onFrame(Inbound from, Bytes frame) {
        try {
            if (EraProofChain.isAnswer(frame) && isComplete(EraProofChain.readAnswer(frame))) {
                history.complete(Optional.of(frame));
            }
        } catch (MalformedMessage e) {
            LOG.debug("{} sent a malformed era history: {}", from.peer(), e.getMessage());
        }
    }

    /** Proofs from before the known era cannot be verified here. If they are invalid, their reader rejects them. */
    private boolean isComplete(EraProofChain.Answer answer) {
        ClusterConfig proven =
                EraProofChain.follow(known, answer, new Ed25519()).proven();
        return answer.links().size() >= toEra - fromEra && proven.era().number() >= toEra;
    }
}
