package io.pbft.protocol;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig.ClientInfo;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.CommitCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;

/** A test cluster that can sign for any node. Keys derive from node names, so all signatures are reproducible. */
public final class TestCluster {
    private final SignatureScheme scheme;
    private final ClusterConfig config;

    public TestCluster(int replicas, int clients, ProtocolParameters parameters, SignatureScheme scheme) {
        this.scheme = scheme;
        List<ReplicaInfo> replicaInfos = new ArrayList<>();
        for (int i = 0; i < replicas; i++) {
            replicaInfos.add(new ReplicaInfo(i, "127.0.0.1", 7_000 + i, key(NodeId.replica(i))));
        }
        List<ClientInfo> clientInfos = new ArrayList<>();
        for (int i = 0; i < clients; i++) {
            clientInfos.add(new ClientInfo(i, key(NodeId.client(i))));
        }
        this.config = new ClusterConfig(Digest.of(Bytes.utf8("test cluster")), replicaInfos, clientInfos, parameters);
    }

    /** Creates a cluster with two clients, a checkpoint interval of 4, a window of 16 and cheap signatures. */
    public static TestCluster of(int replicas) {
        return new TestCluster(replicas, 2, parameters(4, 16), new FakeSignatureScheme());
    }

    /** Returns the default parameters with a different checkpoint interval and window. */
    public static ProtocolParameters parameters(int checkpointInterval, int window) {
        return ProtocolParameters.builder()
                .checkpointInterval(checkpointInterval)
                .window(window)
                .pipelineDepth(Math.min(ProtocolParameters.DEFAULT.pipelineDepth(), window))
                .build();
    }

    /** Returns the seed of a node's key. */
    public static Bytes privateKey(NodeId node) {
        return Digest.of(Bytes.utf8("private key of " + node)).toBytes();
    }

    private PublicKey key(NodeId node) {
        return scheme.signer(privateKey(node)).publicKey();
    }

    public ClusterConfig config() {
        return config;
    }

    public Quorum quorum() {
        return config.quorum();
    }

    public SignatureScheme scheme() {
        return scheme;
    }

    public Sealer sealer(NodeId node) {
        return new Sealer(config.clusterId(), node, scheme.signer(privateKey(node)));
    }

    /** Returns a verifier without a cache. */
    public Verifier verifier() {
        return new Verifier(config, scheme, 0);
    }

    /** Signs a statement with the key of the signer that it names. */
    public <S extends Statement> Signed<S> sign(S statement) {
        return sealer(statement.signer()).seal(statement).message();
    }

    public Signed<Request> request(int client, long first, Bytes... operations) {
        return sign(new Request(client, 1L << 20, 1, first, -1, List.of(operations)));
    }

    public ProposedBatch proposedBatch(long view, long seq, Batch batch) {
        int primary = quorum().primary(view);
        return sealer(NodeId.replica(primary))
                .propose(new PrePrepare(view, seq, batch.digest(), primary), batch)
                .message();
    }

    /** Returns a certificate signed by the primary of {@code view} and the first backups. */
    public PreparedCertificate prepared(long view, long seq, Digest digest) {
        int primary = quorum().primary(view);
        List<Signed<Prepare>> prepares = new ArrayList<>();
        for (int i = 0; prepares.size() < quorum().prepares(); i++) {
            if (i != primary) {
                prepares.add(sign(new Prepare(view, seq, digest, i)));
            }
        }
        return new PreparedCertificate(sign(new PrePrepare(view, seq, digest, primary)), prepares);
    }

    public CommitCertificate committed(long view, long seq, Digest digest) {
        List<Signed<Commit>> commits = new ArrayList<>();
        for (int i = 0; i < quorum().quorum(); i++) {
            commits.add(sign(new Commit(view, seq, digest, i)));
        }
        return new CommitCertificate(view, seq, digest, commits);
    }

    /** Returns a checkpoint certificate, which is {@link CheckpointCertificate#GENESIS} for sequence number 0. */
    public CheckpointCertificate stable(long seq, Digest state) {
        if (seq == 0) {
            return CheckpointCertificate.GENESIS;
        }
        List<Signed<Checkpoint>> proof = new ArrayList<>();
        for (int i = 0; i < quorum().quorum(); i++) {
            proof.add(sign(new Checkpoint(seq, state, i)));
        }
        return new CheckpointCertificate(seq, state, proof);
    }

    /**
     * Returns a NEW-VIEW with equal VIEW-CHANGEs from the first replicas and a null request for each of {@code seqs}.
     */
    public Signed<NewView> newView(
            long view, CheckpointCertificate stable, List<PreparedCertificate> prepared, List<Long> seqs) {
        int primary = quorum().primary(view);
        List<Signed<ViewChange>> changes = new ArrayList<>();
        for (int i = 0; i < quorum().quorum(); i++) {
            changes.add(sign(new ViewChange(view, stable, prepared, i)));
        }
        List<PrePrepare> prePrepares = new ArrayList<>();
        for (long seq : seqs) {
            prePrepares.add(new PrePrepare(view, seq, Batch.NULL.digest(), primary));
        }
        return sealer(NodeId.replica(primary))
                .newView(view, changes, prePrepares, primary)
                .message();
    }
}
