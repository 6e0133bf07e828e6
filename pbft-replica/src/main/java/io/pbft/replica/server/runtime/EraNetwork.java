package io.pbft.replica.server.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.LearnerIds;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Message;
import io.pbft.replica.ledger.VoterLedger;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.ApprovalQuota;
import io.pbft.replica.server.net.ConnectionFlow;
import io.pbft.replica.server.net.Inbox;
import io.pbft.replica.server.net.NextEraFrames;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.net.SubscriptionFrame;
import io.pbft.replica.server.net.VerifierPool;
import io.pbft.replica.server.net.VoteQuota;
import io.pbft.replica.server.status.ClusterMonitor;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Manages a replica's connections for one era, and passes the received frames through admission and verification to the
 * inbox. It opens the transport or takes it over from the previous era. Thread-safe.
 */
final class EraNetwork {
    private final EraContext context;
    private final JarVersionCheck jarCheck;
    private final PeerConnections peers;
    private final Supplier<ClusterMonitor> clusterMonitor;
    private final Admission admission;
    private final FrameRouter frameRouter = new FrameRouter();
    private final NextEraFrames nextEraFrames;
    private final VerifierPool verifiers;
    private final Transport transport;

    /** The client keys, if the replicated state defines them. */
    private final AtomicReference<Map<Integer, PublicKey>> clientKeys;

    /** Whether the connections are handed to the next era instead of being closed. */
    private volatile boolean handingOff;

    /**
     * Creates the verifier threads and the transport. No frames are delivered before {@link #start}.
     *
     * @param clientKeys receives the client keys that {@code verifier} reads
     * @param clusterMonitor supplies the watch, which is created later because it sends through this network
     * @param before the handoff from the previous era in this process, or null
     */
    EraNetwork(
            EraContext context,
            Bytes privateKey,
            Verifier verifier,
            AtomicReference<Map<Integer, PublicKey>> clientKeys,
            PeerConnections peers,
            JarVersionCheck jarCheck,
            Supplier<ClusterMonitor> clusterMonitor,
            @Nullable EraHandoff before) {
        this.context = context;
        this.clientKeys = clientKeys;
        this.jarCheck = jarCheck;
        this.clusterMonitor = clusterMonitor;
        this.peers = peers;
        this.admission = new Admission(context.heap.framesFromClients());
        this.nextEraFrames = new NextEraFrames(context.cluster.era().number());
        this.verifiers = context.resources.add(createVerifierPool(verifier));
        this.transport = openTransport(
                before,
                ReplicaIdentity.transportConfig(
                                context.cluster,
                                NodeId.replica(context.id),
                                context.directory,
                                privateKey,
                                context.options)
                        .withQueuedBytesMax(context.heap.framesToPeer(), context.heap.framesToClients())
                        .withGreeting(peers.localGreeting()));
    }

    private VerifierPool createVerifierPool(Verifier verifier) {
        return new VerifierPool(
                context.options.verifierThreads(),
                verifier,
                this::isObsolete,
                new VoteQuota(context.cluster.parameters().window(), System::nanoTime),
                new ApprovalQuota(this::isPrimary, System::nanoTime),
                admission,
                context.inbox,
                context.counters,
                nextEraFrames,
                context::halt,
                context.threadNamePrefix());
    }

    private boolean isPrimary() {
        return context.cluster
                        .era()
                        .members()
                        .primary(context.driver().obsoleteVotes().view())
                == context.id;
    }

    private boolean isObsolete(NodeId from, Message message) {
        return context.driver().discardIfObsolete(from, message);
    }

    private Transport openTransport(@Nullable EraHandoff before, TransportConfig config) {
        Transport newTransport = before == null ? new Transport(config, frameRouter) : before.transport();
        context.resources.<AutoCloseable>add(() -> {
            if (!handingOff) {
                newTransport.close();
            }
        });
        if (before != null) {
            clientKeys.set(before.clientKeys());
            newTransport.reconfigure(config);
        }
        return newTransport;
    }

    /** Starts to deliver frames, beginning with the frames that the previous era left. */
    void start(@Nullable EraHandoff before) {
        if (before == null) {
            transport.start();
        } else {
            before.greetings().forEach(peers::recordGreeting);
            before.complete(frameRouter, (from, frame) -> verifiers.submit(from, frame, ConnectionFlow.NONE));
        }
    }

    Transport transport() {
        return transport;
    }

    Admission admission() {
        return admission;
    }

    VerifierPool verifiers() {
        return verifiers;
    }

    /** Replaces the clients whose signatures and connections the replica accepts. */
    void setClients(Map<Integer, PublicKey> clients, List<Succession> successions) {
        clientKeys.set(clients);
        clusterMonitor.get().setSuccessions(successions);
        Map<NodeId, PublicKey> keys = new TreeMap<>();
        clients.forEach((client, key) -> keys.put(
                LearnerIds.isLearner(client) ? NodeId.replica(LearnerIds.replicaId(client)) : NodeId.client(client),
                key));
        transport.setClients(keys);
    }

    /** Redirects further frames to a new handoff, and keeps the connections open when the era's resources close. */
    EraHandoff beginHandoff() {
        handingOff = true;
        return new EraHandoff(transport, Objects.requireNonNull(clientKeys.get()), peers.greetings()).startBuffering();
    }

    /** Moves the unprocessed frames to the handoff. Must be called after the era's resources have closed. */
    void drainTo(EraHandoff handoff) {
        // Preserve each sender's order by draining the oldest queues first.
        nextEraFrames.drain(handoff::addUnprocessedFrame);
        for (Inbox.ReceivedFrame arrival = context.inbox.pollMessage();
                arrival != null;
                arrival = context.inbox.pollMessage()) {
            admission.release(arrival.from(), arrival.sizeBytes());
            handoff.addUnprocessedFrame(arrival.from(), arrival.frame());
        }
        verifiers.drain(handoff::addUnprocessedFrame);
        admission.endEra();
    }

    private final class FrameRouter implements FrameHandler {
        @Override
        public void onFrame(InboundConnection from, Bytes frame) {
            boolean wantsOnlyProofs =
                    from.peer().isClient() && LearnerIds.isLearner(from.peer().index());
            if (clusterMonitor.get().tryHandleFrame(from, frame)
                    || wantsOnlyProofs
                    || tryHandleLedgerFrame(from, frame)
                    || (from.peer().isReplica()
                            && jarCheck.shouldDrop(from.peer().index(), frame))) {
                return;
            }
            if (context.localStatus.isRemoved() && frame.get(0) == MessageType.LINK.code()) {
                // This peer is in a later era and will never accept this replica again. Peers that have not sent a LINK
                // may still need this replica's vote for the era boundary.
                transport.stopDialling(from.peer());
            }
            SubscriptionFrame.routingKey(from.peer(), frame).ifPresent(from::recordRequest);
            verifiers.submit(from.peer(), frame, new ConnectionFlow(from));
        }

        private boolean tryHandleLedgerFrame(InboundConnection from, Bytes frame) {
            Optional<VoterLedger> ledger = context.ledger;
            return ledger.isPresent()
                    && ledger.get().tryHandleFrame(from.peer(), frame, response -> from.respond(Lane.BULK, response));
        }

        @Override
        public void onHandshakeSlotAbuse(InetAddress address) {
            clusterMonitor.get().abuseTracker().onUnauthenticatedPeer(address);
        }

        @Override
        public void onDialerFailed(OutOfMemoryError cause) {
            context.halt(cause);
        }

        @Override
        public void onClientNotReading(NodeId client) {
            clusterMonitor.get().abuseTracker().onClientNotReading(client);
        }

        @Override
        public void onGreeting(NodeId peer, Bytes greeting) {
            peers.onGreeting(peer, greeting);
        }

        @Override
        public void onReplicaHeard(NodeId replica, int roundTripMillis) {
            peers.onHeard(replica, roundTripMillis);
        }

        @Override
        public void onPeerConnection(NodeId peer, boolean up) {
            peers.onPeer(peer, up);
        }
    }
}
