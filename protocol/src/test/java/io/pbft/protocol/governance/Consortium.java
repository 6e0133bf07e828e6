package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.FakeSignatureScheme;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.membership.Plan;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Keys, proposals and a genesis of four organizations named a to d, each with one replica. Threshold 3. */
public final class Consortium {
    public static final SignatureScheme SCHEME = new FakeSignatureScheme();
    public static final long EXPIRY = 1_000_000_000;

    private static final Map<PublicKey, Signer> SIGNERS = new ConcurrentHashMap<>();

    private Consortium() {}

    public static Signer signer(String name) {
        Signer signer = SCHEME.signer(Digest.of(Bytes.utf8(name)).toBytes());
        SIGNERS.put(signer.publicKey(), signer);
        return signer;
    }

    public static PublicKey key(String name) {
        return signer(name).publicKey();
    }

    public static Descriptor descriptor(String name) {
        return new Descriptor(
                name,
                key(name),
                key(name + " operator"),
                List.of(new Descriptor.Replica(name + ".example", 7000, key(name + " replica"))));
    }

    public static ClusterConfig genesis() {
        return Genesis.build(
                Stream.of("a", "b", "c", "d").map(Consortium::descriptor).toList(), 3, ProtocolParameters.DEFAULT);
    }

    public static Proposal propose(ClusterConfig cluster, Action... actions) {
        return new Proposal(cluster.clusterId(), cluster.charter().id(), 1, EXPIRY, List.of(actions));
    }

    /** Signs with the approval keys of the organizations whose one-letter names are given. */
    public static Proposal.Approved approve(Proposal proposal, String approvers) {
        return new Proposal.Approved(
                proposal,
                approvers
                        .chars()
                        .mapToObj(name -> proposal.approve(signer(Character.toString(name))))
                        .toList());
    }

    /** Returns the proof that a quorum of replicas would sign, or an attacker who has their retired keys. */
    public static Link link(ClusterConfig before, Plan.Approved approved) {
        Era era = before.era();
        long seq = era.base().seq() + 320;
        Optional<Checkpoint.Boundary> boundary =
                Optional.of(new Checkpoint.Boundary(seq, approved.plan().digest()));
        List<Signed<Checkpoint>> votes = before.replicas().stream()
                .limit(before.quorum().quorum())
                .map(replica -> new Sealer(
                                before.clusterId(), NodeId.replica(replica.id()), SIGNERS.get(replica.publicKey()))
                        .in(era)
                        .seal(new Checkpoint(seq, Digest.ZERO, replica.id(), era.number(), boundary))
                        .message())
                .toList();
        return new Link(approved, new CheckpointCertificate(seq, Digest.ZERO, votes));
    }
}
