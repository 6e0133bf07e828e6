package io.pbft.client.discovery;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Link;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/**
 * Fetches era transition proofs from the addresses in a configuration, whichever keys the replicas there have. One round
 * of proactive recovery replaces every replica key, so a node that was offline for that long cannot authenticate any
 * replica. It does not need to, because it verifies the proofs against the configuration that it already trusts.
 */
public final class EraDiscovery {
    private static final Duration TIMEOUT = Duration.ofSeconds(10);

    /** The time that the remaining replicas get once a quorum has responded. */
    private static final Duration STRAGGLER_TIMEOUT = Duration.ofMillis(300);

    /**
     * The newest proven configuration.
     *
     * @param links the verified proofs that lead to it from the known configuration
     */
    public record Found(ClusterConfig config, List<Link> links) {
        public Found {
            links = List.copyOf(links);
        }
    }

    private EraDiscovery() {}

    /**
     * Returns {@code known} with the current replicas, if it has proactive recovery enabled and is therefore likely to be
     * out of date. The clients and administrators are left unchanged.
     */
    public static ClusterConfig refresh(ClusterConfig known, int client, Bytes privateKey) {
        return known.era().recovery().isEnabled()
                ? find(known, client, privateKey).config().with(known.administrators())
                : known;
    }

    /** Queries all replicas as {@code client}. Returns {@code known} if no later era is proven in time. */
    public static Found find(ClusterConfig known, int client, Bytes privateKey) {
        return find(known, client, privateKey, known.era().number(), TIMEOUT);
    }

    /**
     * Waits on open connections for the next era, because repeated handshakes would slow down the replicas. Returns
     * {@code known} if no later era is proven in time, which may happen before the timeout if replicas are unreachable.
     */
    public static Found awaitNext(ClusterConfig known, int client, Bytes privateKey, Duration timeout) {
        return find(known, client, privateKey, known.era().number() + 1, timeout);
    }

    private static Found find(ClusterConfig known, int client, Bytes privateKey, long awaitedEra, Duration timeout) {
        Found newest = new Found(known, List.of());
        List<ProofSource> sources = new ArrayList<>();
        BlockingQueue<ProofSource> finished = new LinkedBlockingQueue<>();
        try (TransportThreads threads = new TransportThreads("pbft-discovery", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : known.replicas()) {
                    sources.add(
                            new ProofSource(known, client, privateKey, replica, awaitedEra, threads, finished::add));
                }
                sources.forEach(ProofSource::start);
                await(finished, known, timeout);
            } finally {
                sources.forEach(ProofSource::close);
            }
        }
        for (ProofSource source : sources) {
            Found found = source.found();
            if (found.config().era().number() > newest.config().era().number()) {
                newest = found;
            }
        }
        return newest;
    }

    private static void await(BlockingQueue<ProofSource> finished, ClusterConfig known, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            for (int count = 1; count <= known.replicas().size(); count++) {
                if (finished.poll(deadline - System.nanoTime(), TimeUnit.NANOSECONDS) == null) {
                    return;
                }
                if (count == known.quorum().quorum()) {
                    deadline = System.nanoTime() + STRAGGLER_TIMEOUT.toNanos();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
