package io.pbft.client.discovery;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Incident;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.TransportThreads;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Follows the transition proofs from one address on a separate thread. The peer is not trusted and receives nothing
 * but requests for proofs.
 */
final class ProofSource implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProofSource.class);
    private static final long POLL_MILLIS = 20;
    private static final long ASK_AGAIN_MILLIS = 100;

    private final ClusterConfig known;
    private final NodeId self;
    private final Bytes privateKey;
    private final ReplicaInfo replica;
    private final NodeId peer;
    private final long awaitedEra;
    private final TransportThreads threads;
    private final Thread thread;
    private volatile EraDiscovery.Found found;

    /** @param awaitedEra the era to request even if the peer has not announced it */
    ProofSource(
            ClusterConfig known,
            int client,
            Bytes privateKey,
            ReplicaInfo replica,
            long awaitedEra,
            TransportThreads threads,
            Consumer<ProofSource> finished) {
        this.known = known;
        this.self = NodeId.client(client);
        this.privateKey = privateKey;
        this.replica = replica;
        this.peer = NodeId.replica(replica.id());
        this.awaitedEra = awaitedEra;
        this.threads = threads;
        this.found = new EraDiscovery.Found(known, List.of());
        this.thread = new Thread(() -> run(finished), "pbft-discovery-" + replica.id());
        thread.setDaemon(true);
    }

    void start() {
        thread.start();
    }

    /** Returns the newest configuration that is proven so far. */
    EraDiscovery.Found found() {
        return found;
    }

    private void run(Consumer<ProofSource> finished) {
        try {
            Optional<PublicKey> other = query(replica.publicKey());
            if (other.isPresent()) {
                query(other.get());
            }
        } catch (InterruptedException | MalformedMessage | IllegalArgumentException e) {
            LOG.debug("No further transition proofs from {}: {}", replica.address(), e.toString());
        } finally {
            finished.accept(this);
        }
    }

    /** Connects and follows the proofs. If the peer presents a key other than {@code key}, returns that key instead. */
    private Optional<PublicKey> query(PublicKey key) throws InterruptedException {
        Inbox inbox = new Inbox();
        TransportConfig config = TransportConfig.client(
                self,
                privateKey,
                Map.of(peer, InetSocketAddress.createUnresolved(replica.host(), replica.port())),
                Map.of(self, new Ed25519().signer(privateKey).publicKey(), peer, key));
        try (Transport transport = new Transport(config, inbox, threads)) {
            transport.start();
            while (inbox.connected.poll(POLL_MILLIS, TimeUnit.MILLISECONDS) == null) {
                if (transport.lastUnknownKey().isPresent() || hasFailed(transport)) {
                    return transport.lastUnknownKey();
                }
            }
            follow(transport, inbox);
            return Optional.empty();
        }
    }

    private static boolean hasFailed(Transport transport) {
        return transport.stats().count(Incident.DIAL_FAILED) > 0
                || transport.stats().count(Incident.CLOSED_BEFORE_ACCEPTED) > 0;
    }

    private void follow(Transport transport, Inbox inbox) throws InterruptedException {
        ClusterConfig from = known;
        List<Link> links = new ArrayList<>();
        while (from.era().number() < Math.max(inbox.era, awaitedEra)) {
            transport.send(peer, Lane.BULK, EraProofChain.question(from));
            // Until a replica has a later era, it sends no response, or one with only administrator key changes.
            Bytes frame = from.era().number() < inbox.era
                    ? inbox.answers.take()
                    : inbox.answers.poll(ASK_AGAIN_MILLIS, TimeUnit.MILLISECONDS);
            if (frame == null) {
                continue;
            }
            EraProofChain.Answer answer = EraProofChain.readAnswer(frame);
            if (answer.links().isEmpty() && from.era().number() >= inbox.era) {
                Thread.sleep(ASK_AGAIN_MILLIS);
                continue;
            }
            EraProofChain.Reached reached = EraProofChain.follow(from, answer, new Ed25519());
            long era = from.era().number();
            // Verification used the first proof for each era.
            for (Link link : answer.links()) {
                if (era < reached.proven().era().number() && link.plan().plan().era() == era + 1) {
                    links.add(link);
                    era++;
                }
            }
            if (era > from.era().number()) {
                found = new EraDiscovery.Found(reached.proven(), links);
            }
            if (!reached.isBehind(from)) {
                return;
            }
            from = reached.next();
        }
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
        final BlockingQueue<NodeId> connected = new ArrayBlockingQueue<>(1);
        final BlockingQueue<Bytes> answers = new ArrayBlockingQueue<>(1);
        volatile long era;

        @Override
        public void onGreeting(NodeId peer, Bytes greeting) {
            era = AnnouncedEra.of(greeting);
        }

        @Override
        public void onPeer(NodeId peer, boolean up) {
            if (up) {
                connected.offer(peer);
            }
        }

        @Override
        public void onFrame(Inbound from, Bytes frame) {
            if (EraProofChain.isAnswer(frame)) {
                answers.offer(frame);
            }
        }
    }
}
