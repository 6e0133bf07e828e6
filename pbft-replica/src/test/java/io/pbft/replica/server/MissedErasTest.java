package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs a real replica whose peers send no LINK, like peers that hold only the proofs of later eras in memory. */
@Tag("slow")
class MissedErasTest {
    private static final int ERAS = 3;

    @TempDir
    Path directory;

    private final List<Link> links = new ArrayList<>();
    private final List<Transport> peers = new ArrayList<>();

    @AfterEach
    void close() {
        peers.forEach(Transport::close);
    }

    /** No key has changed, so the replica has a quorum of connections and only their greetings reveal the lag. */
    @Test
    void connectedReplicaFetchesTheProofsThatItsPeersAnnounce() {
        ClusterConfig first = NewCluster.local(4).in(directory);
        ClusterConfig last = first;
        while (last.era().number() < ERAS) {
            Link link = linkAfter(last);
            links.add(link);
            last = last.next(link);
        }
        IntStream.range(0, 3).forEach(id -> serve(first, id));

        try (ReplicaServer replica = ReplicaServer.fromDirectory(directory, 3, new KvStateMachine())) {
            long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(5);
            while (replica.status().era() != ERAS) {
                assertThat(System.nanoTime() - deadline)
                        .as("the replica skips to the last era")
                        .isNegative();
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
            }
        }

        ReplicaFolder folder = ReplicaFolder.of(directory, 3);
        assertThat(folder.newest(first)).isEqualTo(last);
        assertThat(new ProofFiles(folder.path()).proofsAfter(0, ERAS)).containsExactlyElementsOf(links);
    }

    private Bytes key(String owner) {
        return KeyFiles.readPrivate(directory.resolve(owner).resolve("key.pem"));
    }

    private Signer signer(String owner) {
        return new Ed25519().signer(key(owner));
    }

    private Link linkAfter(ClusterConfig before) {
        long era = before.era().number();
        Plan plan = new Plan(era + 1, before.replicas(), before.parameters(), 0, 1);
        long seq = 8L * before.parameters().checkpointInterval() * plan.era();
        Optional<Checkpoint.Boundary> boundary = Optional.of(new Checkpoint.Boundary(seq, plan.digest()));
        List<Signed<Checkpoint>> votes = IntStream.range(0, 3)
                .mapToObj(id -> new Sealer(before.clusterId(), NodeId.replica(id), signer("replica-" + id))
                        .in(before.era())
                        .seal(new Checkpoint(seq, Digest.ZERO, id, era, boundary))
                        .message())
                .toList();
        return new Link(
                plan.approve(before.clusterId(), List.of(signer("admin-0"))),
                new CheckpointCertificate(seq, Digest.ZERO, votes));
    }

    private void serve(ClusterConfig cluster, int id) {
        InetSocketAddress address =
                new InetSocketAddress("127.0.0.1", cluster.replicas().get(id).port());
        TransportConfig config = TransportConfig.replica(
                        NodeId.replica(id), key("replica-" + id), address, Map.of(), TransportConfig.keys(cluster))
                .withGreeting(Bytes.utf8("era=" + ERAS + "\n"));
        Transport peer = new Transport(config, new FrameHandler() {
            @Override
            public void onPeerConnection(NodeId other, boolean up) {}

            @Override
            public void onFrame(InboundConnection from, Bytes frame) {
                EraProofChain.decodeRequest(frame)
                        .flatMap(known -> EraProofChain.encodeResponse(known, links, List.of()))
                        .ifPresent(answer -> from.respond(Lane.BULK, answer));
            }
        });
        peers.add(peer);
        peer.start();
    }
}
