package io.pbft.client.discovery;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.transport.discovery.ProofSearch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** Runs a {@link ProofSearch} with the key of a client, an administrator or a recovery agent. */
public final class EraDiscovery {
    /** A search that returns its proofs ends once it has this many, which bounds its heap. */
    private static final int PROOFS_MAX = 4_096;

    /**
     * The newest proven configuration.
     *
     * @param proofs the verified proofs that lead to it from the known configuration
     */
    public record ProvenConfig(ClusterConfig config, List<Link> proofs) {
        public ProvenConfig {
            proofs = List.copyOf(proofs);
        }

        /** Returns whether the search ended early, so that the caller must store the proofs and search again. */
        public boolean isPartial() {
            return proofs.size() >= PROOFS_MAX;
        }
    }

    private EraDiscovery() {}

    /** Returns {@code known} with the current replicas. The clients and administrators are left unchanged. */
    public static ClusterConfig withCurrentReplicas(ClusterConfig known, int client, Bytes privateKey) {
        return newestConfig(known, client, privateKey).with(known.administrators());
    }

    /** Returns the newest configuration that the replicas prove, or {@code known} if they prove no later era. */
    public static ClusterConfig newestConfig(ClusterConfig known, int client, Bytes privateKey) {
        return new ProofSearch(NodeId.client(client), privateKey, Bytes.EMPTY, 0, ProofSearch.TIMEOUT)
                .run(known, known.replicas(), proofs -> true);
    }

    /** Works like {@link #newestConfig}, but also returns the proofs. */
    public static ProvenConfig findWithProofs(ClusterConfig known, int client, Bytes privateKey) {
        return findWithProofs(known, client, privateKey, known.era().number(), ProofSearch.TIMEOUT);
    }

    /**
     * Waits on open connections for the next era, because repeated handshakes would slow down the replicas. Returns
     * {@code known} if no later era is proven in time, which may happen before the timeout if replicas are unreachable.
     */
    public static ProvenConfig awaitNextEra(ClusterConfig known, int client, Bytes privateKey, Duration timeout) {
        return findWithProofs(known, client, privateKey, known.era().number() + 1, timeout);
    }

    private static ProvenConfig findWithProofs(
            ClusterConfig known, int client, Bytes privateKey, long awaitedEra, Duration timeout) {
        List<Link> all = new ArrayList<>();
        ClusterConfig newest = new ProofSearch(NodeId.client(client), privateKey, Bytes.EMPTY, awaitedEra, timeout)
                .run(known, known.replicas(), proofs -> {
                    all.addAll(proofs);
                    return all.size() < PROOFS_MAX;
                });
        return new ProvenConfig(newest, all);
    }
}
