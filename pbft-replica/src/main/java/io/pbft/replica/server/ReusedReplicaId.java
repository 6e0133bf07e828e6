package io.pbft.replica.server;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.NodeId;
import io.pbft.replica.server.files.EraStore;
import io.pbft.replica.server.files.ProofFiles;
import io.pbft.replica.server.net.ReplicaIdentity;
import io.pbft.transport.TransportConfig;
import io.pbft.transport.discovery.ProofSearch;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;

/** Finds the first era for a joining replica whose configuration, such as the genesis, lists a former member under its ID. */
final class ReusedReplicaId {
    private ReusedReplicaId() {}

    /**
     * Returns {@code known} unless it lists a former member. Otherwise verifies and stores the transition proofs up to the
     * current era, and returns that era.
     *
     * @throws ConfigException if no peer proves that the former member has left
     */
    static ClusterConfig skipFormerMember(ClusterConfig known, int id, ReplicaFolder directory) {
        if (known.replica(id).isEmpty() || directory.joinsAt().isEmpty()) {
            return known;
        }
        Bytes key = KeyFiles.readPrivate(directory.key());
        List<String> ownKeys =
                List.of(new Ed25519().signer(key).publicKey().toString(), ReplicaIdentity.nextPublicKey(directory));
        Predicate<ClusterConfig> listsFormerMember = era -> era.replica(id)
                .filter(member -> !ownKeys.contains(member.publicKey().toString()))
                .isPresent();
        if (!listsFormerMember.test(known)) {
            return known;
        }
        List<StorageFailure> failures = new CopyOnWriteArrayList<>();
        ClusterConfig found = new ProofSearch(
                        NodeId.replica(id), key, TransportConfig.PROOFS_ONLY_PREFIX, 0, ProofSearch.TIMEOUT)
                .run(
                        known,
                        known.replicas().stream()
                                .filter(peer -> peer.id() != id)
                                .toList(),
                        proofs -> {
                            try {
                                new ProofFiles(directory.path()).add(proofs);
                            } catch (StorageFailure e) {
                                failures.add(e);
                            }
                            return failures.isEmpty();
                        });
        if (!failures.isEmpty()) {
            throw failures.get(0);
        }
        if (listsFormerMember.test(found)) {
            throw new ConfigException(
                    "cluster configuration",
                    "replicas",
                    "cannot join as replica " + id + ", because a different key has that ID in era "
                            + found.era().number()
                            + ", and no peer proved a later era."
                            + " Start the replica after its proposal has been submitted."
                            + " If the listed peers are gone, copy a member's current cluster.json");
        }
        new EraStore(directory).storeEra(found);
        return directory.newest(known);
    }
}
