package io.pbft.client;

import io.pbft.client.runtime.TickTimer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.transport.TransportThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;

/**
 * A thread pool shared by many clients in one process, such as a gateway that acts for a thousand identities. Each
 * client and its connections run on one thread of the pool. Clients of the same cluster also share a cache of verified
 * signatures, because one replica signature covers the replies to many clients.
 *
 * <pre>{@code
 * try (ClientThreads threads = ClientThreads.of(2)) {
 *     PbftClient first = PbftClient.connect(config0, threads);
 *     PbftClient second = PbftClient.connect(config1, threads);
 * }
 * }</pre>
 *
 * <p>A process with a single client can use {@link PbftClient#connect(ClientConfig)}, which creates a dedicated thread.
 * This class is thread-safe.
 */
public final class ClientThreads implements AutoCloseable {
    /** The capacity of each cluster's cache of verified signatures. An entry uses about 250 bytes. */
    private static final int SIGNATURE_CACHE_ENTRIES = 16_384;

    private final TransportThreads transportThreads;
    private final Set<PbftClient> clients = ConcurrentHashMap.newKeySet();
    private final List<ClusterVerifier> clusterVerifiers = new ArrayList<>();
    private final Map<ScheduledExecutorService, TickTimer> tickTimers = new ConcurrentHashMap<>();
    private boolean closed;

    private record ClusterVerifier(ClusterConfig cluster, Verifier verifier) {}

    private ClientThreads(int threads) {
        this.transportThreads = new TransportThreads("pbft-clients", threads);
    }

    /**
     * Creates a thread pool.
     *
     * @param threads the number of threads, from 1 to 256. More threads than CPUs bring no benefit
     */
    public static ClientThreads of(int threads) {
        if (threads < 1 || threads > 256) {
            throw new ConfigException("threads: expected 1 to 256, found " + threads);
        }
        return new ClientThreads(threads);
    }

    TransportThreads transportThreads() {
        return transportThreads;
    }

    TickTimer tickTimer(ScheduledExecutorService eventLoop) {
        return tickTimers.computeIfAbsent(eventLoop, TickTimer::new);
    }

    synchronized Verifier sharedVerifier(ClientConfig config, ClusterConfig cluster) {
        NodeId self = NodeId.client(config.clientId());
        for (ClusterVerifier known : clusterVerifiers) {
            if (known.cluster().equals(cluster)) {
                return known.verifier().withSelf(self);
            }
        }
        Verifier verifier =
                new Verifier(VerifierContext.of(cluster).withSelf(self), config.scheme(), SIGNATURE_CACHE_ENTRIES);
        clusterVerifiers.add(new ClusterVerifier(cluster, verifier));
        return verifier;
    }

    synchronized void register(PbftClient client) {
        if (closed) {
            throw new ClosedException("cannot create the client because its ClientThreads are closed");
        }
        clients.add(client);
    }

    void unregister(PbftClient client) {
        clients.remove(client);
    }

    /**
     * Closes the remaining clients, each within its {@link ClientConfig#closeTimeout()}, and then stops the threads. Do
     * not call this method from a callback that runs on one of these threads.
     */
    @Override
    public void close() {
        synchronized (this) {
            closed = true;
        }
        List<PbftClient> left = List.copyOf(clients);
        left.forEach(PbftClient::startClosing);
        left.forEach(PbftClient::close);
        transportThreads.close();
    }
}
