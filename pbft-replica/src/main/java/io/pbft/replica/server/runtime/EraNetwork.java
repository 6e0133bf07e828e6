package io.pbft.replica.server.runtime;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.Learners;
import io.pbft.protocol.membership.Succession;
import io.pbft.protocol.message.Message;
import io.pbft.replica.server.net.Admission;
import io.pbft.replica.server.net.ConnectionFlow;
import io.pbft.replica.server.net.EarlyFrames;
import io.pbft.replica.server.net.FollowFrame;
import io.pbft.replica.server.net.Inbox;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.replica.server.net.VerifierPool;
import io.pbft.replica.server.net.VoteQuota;
import io.pbft.replica.server.status.ClusterWatch;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.Inbound;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetAddress;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Manages a replica's connections for one era, and passes the received frames through admission and verification to the
 * inbox. It opens the transport or takes it over from the previous era. Thread-safe.
 */
final class EraNetwork {
    private final EraContext era;
    private final JarVersionCheck jars;
    private final PeerConnections peers;
    private final Supplier<ClusterWatch> watch;
    private final Admission admission = new Admission();
    private final Frames frames = new Frames();
    private final EarlyFrames early;
    private final VerifierPool verifiers;
    private final Transport transport;

    /** The client keys, if the replicated state defines them. */
    private final AtomicReference<Map<Integer, PublicKey>> served;

    /** Whether the connections are handed to the next era instead of being closed. */
    private volatile boolean leaves;

    /**
     * Creates the verifier threads and the transport. No frames are delivered before {@link #start}.
     *
     * @param served receives the client keys that {@code verifier} reads
     * @param watch supplies the watch, which is created later because it sends through this network
     * @param before the handoff from the previous era in this process, or null
     */
    EraNetwork(
            EraContext era,
            Bytes privateKey,
            Verifier verifier,
            AtomicReference<Map<Integer, PublicKey>> served,
            PeerConnections peers,
            JarVersionCheck jars,
            Supplier<ClusterWatch> watch,
            @Nullable EraHandoff before) {
        this.era = era;
        this.served = served;
        this.jars = jars;
        this.watch = watch;
        this.peers = peers;
        this.early = new EarlyFrames(era.cluster.era().number());
        this.verifiers = era.resources.add(verifierPool(verifier));
        this.transport = connections(
                before,
                ReplicaIdentity.transport(era.cluster, NodeId.replica(era.id), era.folder, privateKey, era.options)
                        .withGreeting(peers.ownGreeting()));
    }

    private VerifierPool verifierPool(Verifier verifier) {
        return new VerifierPool(
                era.options.verifierThreads(),
                verifier,
                this::isSpent,
                new VoteQuota(era.cluster.parameters().window(), System::nanoTime),
                admission,
                era.inbox,
                era.counters,
                early,
                era::failed,
                era.name());
    }

    private boolean isSpent(Message message) {
        return era.driver().spentVotes().has(message);
    }

    private Transport connections(@Nullable EraHandoff before, TransportConfig config) {
        Transport made = before == null ? new Transport(config, frames) : before.transport();
        era.resources.<AutoCloseable>add(() -> {
            if (!leaves) {
                made.close();
            }
        });
        if (before != null) {
            served.set(before.served());
            made.goOn(config);
        }
        return made;
    }

    /** Starts to deliver frames, beginning with the frames that the previous era left. */
    void start(@Nullable EraHandoff before) {
        if (before == null) {
            transport.start();
        } else {
            before.greetings().forEach(peers::compareJars);
            before.end(frames, (from, frame) -> verifiers.submit(from, frame, ConnectionFlow.NONE));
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
    void serve(Map<Integer, PublicKey> clients, List<Succession> successions) {
        served.set(clients);
        watch.get().shows(successions);
        Map<NodeId, PublicKey> keys = new TreeMap<>();
        clients.forEach((client, key) ->
                keys.put(Learners.has(client) ? NodeId.replica(Learners.replica(client)) : NodeId.client(client), key));
        transport.serve(keys);
    }

    /** Redirects further frames to a new handoff, and keeps the connections open when the era's resources close. */
    EraHandoff beginHandoff() {
        leaves = true;
        return new EraHandoff(transport, Objects.requireNonNull(served.get()), peers.greetings()).begin();
    }

    /** Moves the unprocessed frames to the handoff. Must be called after the era's resources have closed. */
    void drainTo(EraHandoff crossing) {
        // Preserve each sender's order by draining the oldest queues first.
        early.drain(crossing::add);
        for (Inbox.Arrival arrival = era.inbox.next(); arrival != null; arrival = era.inbox.next()) {
            admission.release(arrival.from(), arrival.bytes());
            crossing.add(arrival.from(), arrival.frame());
        }
        verifiers.drain(crossing::add);
        admission.end();
    }

    private final class Frames implements FrameHandler {
        @Override
        public void onFrame(Inbound from, Bytes frame) {
            boolean wantsOnlyProofs =
                    from.peer().isClient() && Learners.has(from.peer().index());
            if (watch.get().take(from, frame)
                    || wantsOnlyProofs
                    || (from.peer().isReplica() && jars.drops(from.peer().index(), frame))) {
                return;
            }
            if (era.ownStatus.isRemoved() && frame.get(0) == MessageType.LINK.code()) {
                // This peer is in a later era and will never accept this replica again. Peers that have not sent a LINK
                // may still need this replica's vote for the era boundary.
                transport.stopDialling(from.peer());
            }
            FollowFrame.id(from.peer(), frame).ifPresent(from::asked);
            verifiers.submit(from.peer(), frame, new ConnectionFlow(from));
        }

        @Override
        public void onStranger(InetAddress address) {
            watch.get().nuisances().stranger(address);
        }

        @Override
        public void onUnread(NodeId client) {
            watch.get().nuisances().deaf(client);
        }

        @Override
        public void onGreeting(NodeId peer, Bytes greeting) {
            peers.onGreeting(peer, greeting);
        }

        @Override
        public void onPeer(NodeId peer, boolean up) {
            peers.onPeer(peer, up);
        }
    }
}
