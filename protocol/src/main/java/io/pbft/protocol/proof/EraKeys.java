package io.pbft.protocol.proof;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Era;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.protocol.validation.VerifierResult;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The part of a configuration that verifies the replicas' signatures in one era, including those on the transition to the next.
 *
 * @param base the sequence number at which the era starts
 * @param keys the replicas' keys by ID
 */
public record EraKeys(Digest clusterId, long number, Digest id, long base, SortedMap<Integer, PublicKey> keys) {
    public EraKeys {
        keys = Collections.unmodifiableSortedMap(new TreeMap<>(keys));
    }

    public static EraKeys of(ClusterConfig config) {
        return of(config.clusterId(), config.era(), config.replicas());
    }

    private static EraKeys of(Digest clusterId, Era era, List<ReplicaInfo> replicas) {
        SortedMap<Integer, PublicKey> keys = new TreeMap<>();
        replicas.forEach(replica -> keys.put(replica.id(), replica.publicKey()));
        return new EraKeys(clusterId, era.number(), era.id(), era.base().seq(), keys);
    }

    public Quorum quorum() {
        return new Quorum(keys.size());
    }

    /**
     * Returns the newest era that an untrusted history proves. A transition needs the signatures of a quorum, which could also
     * sign any answer in its own era. Unlike {@link EraProofChain#verifyChain}, this method does not check the approvals.
     */
    public EraKeys follow(Iterable<EraProofChain.ProofResponse> history, SignatureScheme scheme) {
        EraKeys reached = this;
        for (EraProofChain.ProofResponse page : history) {
            for (Link link : page.proofs()) {
                if (link.plan().plan().era() > reached.number) {
                    Optional<EraKeys> next = reached.next(link, scheme);
                    if (next.isEmpty()) {
                        return reached;
                    }
                    reached = next.get();
                }
            }
        }
        return reached;
    }

    private Optional<EraKeys> next(Link link, SignatureScheme scheme) {
        // The check of a link depends on neither the state at the base, nor the leader, nor the parameters.
        CheckpointCertificate start = new CheckpointCertificate(base, Digest.ZERO, List.of());
        Era era = new Era(number, id, start, new Members(List.copyOf(keys.keySet())), keys.firstKey());
        VerifierContext context = new VerifierContext(
                clusterId,
                quorum(),
                List.copyOf(keys.values()),
                List.of(),
                ProtocolParameters.DEFAULT,
                Optional.empty(),
                era);
        return new Verifier(context, scheme, 0).verify(NodeId.replica(keys.firstKey()), link)
                        instanceof VerifierResult.Accepted
                ? Optional.of(of(
                        clusterId,
                        era.next(link.plan().plan(), link.border()),
                        link.plan().plan().replicas()))
                : Optional.empty();
    }
}
