package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.proof.EraProofChain;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.transport.FrameHandler;
import io.pbft.transport.InboundConnection;
import io.pbft.transport.Lane;
import io.pbft.transport.Transport;
import io.pbft.transport.TransportConfig;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that real replicas end up with transition proofs that clients can follow (rule: adopted approvals). */
class AlteredProofTest {
    @TempDir
    private Path dir;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private ClusterConfig first;

    @BeforeEach
    void startCluster() {
        first = ClusterFixture.create(dir, 1);
        IntStream.range(0, 4).forEach(this::start);
        ClusterFixture.run("put", "--dir", dir, "k", "v");
    }

    @Test
    @Tag("slow")
    void laggingReplicaCorrectsAnAlteredLinkWhenItFetchesTheState() {
        replicas.stop(2);
        reconfigure(1);
        replicas.stopAll();
        Link genuine = storedProof(3, 1);
        Link altered = withApprovals(genuine, List.of());
        start(2);
        try (Transport faulty = connectAs(3)) {
            Eventually.holds("replica 2 follows the altered LINK", () -> {
                faulty.send(NodeId.replica(2), Lane.BULK, Bytes.wrap(Codec.encode(altered)));
                return replicas.status(2).era() == 1;
            });
        }
        assertThat(storedProof(2, 1)).isEqualTo(altered);

        IntStream.of(0, 1, 3).forEach(this::start);
        replicas.awaitVoting(2, 1);

        assertThat(storedProof(2, 1)).isEqualTo(genuine);
        assertThat(provenEra(List.of(storedProof(2, 1)))).isOne();
    }

    /** Release 0.4.0 stored such proofs. The correction needs no peer, and also covers an era before the current one. */
    @Test
    void replicaCorrectsAlteredProofsAtStartup() throws IOException {
        reconfigure(1);
        reconfigure(2);
        replicas.stopAll();
        Link genuine = storedProof(2, 1);
        Link next = storedProof(2, 2);
        Approval approval = genuine.plan().approvals().get(0);
        Plan.Approved byStranger = genuine.plan()
                .plan()
                .approve(
                        first.clusterId(),
                        List.of(new Ed25519()
                                .signer(Digest.of(Bytes.utf8("stranger")).toBytes())));

        for (List<Approval> approvals : List.of(
                List.<Approval>of(), List.of(approval, approval), next.plan().approvals(), byStranger.approvals())) {
            Files.write(folder(2).resolve("era-1"), Codec.encode(withApprovals(genuine, approvals)));
            assertThat(provenEra(List.of(storedProof(2, 1), next))).isZero();

            start(2);
            replicas.stop(2);

            assertThat(new ProofFiles(folder(2)).proofsAfter(0, 2)).containsExactly(genuine, next);
        }
        assertThat(provenEra(List.of(genuine, next))).isEqualTo(2);
    }

    private void reconfigure(long era) {
        ClusterFixture.run("params", "set", "--dir", dir, "pipelineDepth=" + (5 + era));
        replicas.awaitEra(era);
    }

    private long provenEra(List<Link> proofs) {
        return EraProofChain.verifyChain(first, new EraProofChain.ProofResponse(proofs, List.of()), new Ed25519())
                .provenConfig()
                .era()
                .number();
    }

    private static Link withApprovals(Link proof, List<Approval> approvals) {
        return new Link(new Plan.Approved(proof.plan().plan(), approvals), proof.border());
    }

    private Link storedProof(int id, long era) {
        return new ProofFiles(folder(id)).read(era).orElseThrow();
    }

    private Path folder(int id) {
        return ReplicaFolder.of(dir, id).path();
    }

    private void start(int id) {
        replicas.startWith(first, dir, id);
    }

    private Transport connectAs(int id) {
        TransportConfig config = TransportConfig.replica(
                NodeId.replica(id),
                KeyFiles.readPrivate(folder(id).resolve("key.pem")),
                new InetSocketAddress("127.0.0.1", first.replicas().get(id).port()),
                TransportConfig.addresses(first),
                TransportConfig.keys(first));
        Transport transport = new Transport(config, new FrameHandler() {
            @Override
            public void onFrame(InboundConnection from, Bytes frame) {}

            @Override
            public void onPeerConnection(NodeId peer, boolean up) {}
        });
        transport.start();
        return transport;
    }
}
