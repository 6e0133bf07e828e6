package io.pbft.protocol.validation;

import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.Verifier;
import java.util.List;
import java.util.Optional;

/**
 * The cluster information that a {@link Verifier} needs.
 *
 * @param replicaKeys the replicas' keys, in the order of {@link Era#members}
 * @param clientKeys the clients' keys, indexed by client ID
 * @param self the verifying node. A client accepts only replies addressed to itself. If empty, replies to any client
 *     are accepted, for example to check receipts
 */
public record VerifierContext(
        Digest clusterId,
        Quorum quorum,
        List<PublicKey> replicaKeys,
        List<PublicKey> clientKeys,
        ProtocolParameters parameters,
        Optional<NodeId> self,
        Era era) {
    public VerifierContext {
        replicaKeys = List.copyOf(replicaKeys);
        clientKeys = List.copyOf(clientKeys);
        if (quorum.replicas() != replicaKeys.size()
                || !quorum.equals(era.members().quorum())) {
            throw new IllegalArgumentException(quorum.replicas() + " replicas with " + replicaKeys.size()
                    + " keys, and " + era.members().ids().size() + " in their era");
        }
    }

    /** Creates a context for era 0. */
    public VerifierContext(
            Digest clusterId,
            Quorum quorum,
            List<PublicKey> replicaKeys,
            List<PublicKey> clientKeys,
            ProtocolParameters parameters,
            Optional<NodeId> self) {
        this(clusterId, quorum, replicaKeys, clientKeys, parameters, self, Era.first(clusterId, quorum.replicas()));
    }

    public static VerifierContext of(ClusterConfig config) {
        return new VerifierContext(
                config.clusterId(),
                config.quorum(),
                config.replicas().stream()
                        .map(ClusterConfig.ReplicaInfo::publicKey)
                        .toList(),
                config.clients().stream()
                        .map(ClusterConfig.ClientInfo::publicKey)
                        .toList(),
                config.parameters(),
                Optional.empty(),
                config.era());
    }

    public VerifierContext withSelf(NodeId node) {
        return new VerifierContext(clusterId, quorum, replicaKeys, clientKeys, parameters, Optional.of(node), era);
    }

    public boolean hasReplica(int replica) {
        return era.members().has(replica);
    }

    /** Returns the key of a replica, which must be a member. */
    public PublicKey replicaKey(int replica) {
        return replicaKeys.get(era.members().rank(replica));
    }
}
