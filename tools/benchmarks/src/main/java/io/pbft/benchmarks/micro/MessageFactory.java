package io.pbft.benchmarks.micro;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Verified;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Proposal;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.List;

/** Creates signed benchmark messages with the keys of four replicas and one client. */
final class MessageFactory {
    static final int REPLICAS = 4;
    static final long TIME_MILLIS = 1_700_000_000_000L;
    static final long EPOCH = (TIME_MILLIS - 1_000) << 20;

    private final Ed25519 scheme = new Ed25519();
    private final List<Sealer> replicaSealers = new ArrayList<>();
    private final Sealer clientSealer;
    private final ClusterConfig config;

    /** @param signs false to use constant signatures, for benchmarks that do not verify them */
    MessageFactory(boolean signs) {
        Digest id = Digest.of(Bytes.utf8("benchmarks"));
        List<ClusterConfig.ReplicaInfo> infos = new ArrayList<>();
        for (int i = 0; i < REPLICAS; i++) {
            Signer signer = signer(i, signs);
            replicaSealers.add(new Sealer(id, NodeId.replica(i), signer));
            infos.add(new ClusterConfig.ReplicaInfo(i, "127.0.0.1", 7_000 + i, signer.publicKey()));
        }
        Signer signer = signer(REPLICAS, signs);
        clientSealer = new Sealer(id, NodeId.client(0), signer);
        config = new ClusterConfig(
                id, infos, List.of(new ClusterConfig.ClientInfo(0, signer.publicKey())), ProtocolParameters.DEFAULT);
    }

    private Signer signer(int node, boolean signs) {
        Signer signer = scheme.signer(Digest.of(Bytes.utf8("node " + node)).toBytes());
        Signature constant = signer.sign(new byte[0]);
        return signs ? signer : new ConstantSigner(signer.publicKey(), constant);
    }

    private record ConstantSigner(PublicKey publicKey, Signature signature) implements Signer {
        @Override
        public Signature sign(byte[] payload) {
            return signature;
        }
    }

    ClusterConfig config() {
        return config;
    }

    /** Returns a request with the given number of 100-byte puts. */
    Verified<Signed<Request>> request(long first, int operations) {
        List<Bytes> puts = new ArrayList<>();
        for (int i = 0; i < operations; i++) {
            puts.add(new KvOperation.Put(Bytes.utf8("bench/" + i), Bytes.wrap(new byte[100])).encode());
        }
        return clientSealer.seal(new Request(0, EPOCH, first, first, 0, puts));
    }

    Batch batch(long first, int operations) {
        return new Batch(TIME_MILLIS, List.of(request(first, operations).message()));
    }

    Verified<Proposal> proposal(long seq, Batch batch) {
        return replicaSealers.get(0).propose(new PrePrepare(0, seq, batch.digest(), 0), batch);
    }

    Verified<Signed<Prepare>> prepare(long seq, Digest digest, int replica) {
        return replicaSealers.get(replica).seal(new Prepare(0, seq, digest, replica));
    }

    Verified<Signed<Checkpoint>> checkpoint(long seq, Digest root, int replica) {
        return replicaSealers.get(replica).seal(new Checkpoint(seq, root, replica));
    }

    Verified<Signed<Commit>> commit(long seq, Digest digest, int replica) {
        return replicaSealers.get(replica).seal(new Commit(0, seq, digest, replica));
    }
}
