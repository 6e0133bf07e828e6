package io.pbft.transport.discovery;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Link;
import io.pbft.protocol.NodeId;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Fetches era transition proofs from the addresses in a configuration, whichever keys the replicas there have. One round
 * of proactive recovery replaces every replica key, so a node that was offline for that long cannot authenticate any
 * replica. It does not need to, because it verifies the proofs against the configuration that it already trusts.
 *
 * @param self the node that searches
 * @param greeting the greeting for its handshakes
 * @param awaitedEra the era to request even if no replica has announced it
 * @param timeout the longest wait for the next valid proof. A search that makes progress has no time limit
 */
public record ProofSearch(NodeId self, Bytes privateKey, Bytes greeting, long awaitedEra, Duration timeout) {
    public static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** Receives each verified proof once, in order. The search itself retains none. */
    public interface Listener {
        /** Returns whether the search should continue. */
        boolean onProven(List<Link> proofs);
    }

    /** Returns the newest configuration that {@code replicas} prove, or {@code known} if they prove no later era. */
    public ClusterConfig run(ClusterConfig known, List<ReplicaInfo> replicas, Listener listener) {
        ProofSearchProgress chain = new ProofSearchProgress(known, listener, System::nanoTime);
        List<ProofFetcher> sources = new ArrayList<>();
        try (TransportThreads threads = new TransportThreads("pbft-discovery", 1)) {
            try {
                replicas.forEach(replica -> sources.add(new ProofFetcher(this, known, replica, chain, threads)));
                sources.forEach(ProofFetcher::start);
                return chain.await(sources.size(), timeout);
            } finally {
                sources.forEach(ProofFetcher::close);
            }
        }
    }

    /** Omits the private key. */
    @Override
    public String toString() {
        return "ProofSearch[" + self + "]";
    }
}
