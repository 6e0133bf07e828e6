package io.pbft.cli.probe;

import io.pbft.client.discovery.EraDiscovery;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.support.cluster.ClientKey;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntFunction;

/** Queries all replicas concurrently over the network. Stateless and thread-safe. */
public final class ClusterProbe {
    /** The factor by which the timeout is extended if no replica has responded. */
    private static final int TIMEOUT_EXTENSION_FACTOR = 4;

    private ClusterProbe() {}

    /**
     * Returns each replica's status or the reason for its absence, ordered by ID.
     *
     * @param timeout how much later than the first response a slow replica's response may arrive. If no replica
     *     responds within it, the wait is extended once by a fixed time instead.
     */
    public static List<ProbeResult> queryAll(ClientKey client, ClusterConfig cluster, Duration timeout) {
        return queryAll(client, cluster, timeout, timeout.multipliedBy(TIMEOUT_EXTENSION_FACTOR));
    }

    /** @param extension how much longer to wait if no replica responds within the timeout */
    public static List<ProbeResult> queryAll(
            ClientKey client, ClusterConfig cluster, Duration timeout, Duration extension) {
        return queryAll(client, cluster, timeout, extension, id -> Optional.empty());
    }

    /**
     * A request that never executes, because its number is beyond the window of its session.
     *
     * @param epoch the same for all rounds of a command, because each new session can evict one of an application with this key
     * @param round distinguishes the requests of one command
     */
    public record EmptyRequest(long epoch, int round, List<Integer> recipients) {}

    /** Sends the request to its recipients before it queries them. */
    public static List<ProbeResult> orderAndQueryAll(
            ClientKey client, ClusterConfig cluster, Duration timeout, EmptyRequest request) {
        long number = Request.PROBE_NUMBER + request.round();
        Request probe = new Request(client.id(), request.epoch(), 1, number, -1, List.of(Bytes.EMPTY));
        Sealer sealer =
                new Sealer(cluster.clusterId(), NodeId.client(client.id()), new Ed25519().signer(client.privateKey()));
        Optional<Bytes> frame =
                Optional.of(Codec.encodeShared(sealer.seal(probe).message()));
        return queryAll(
                client,
                cluster,
                timeout,
                timeout,
                id -> frame.filter(any -> request.recipients().contains(id)));
    }

    private static List<ProbeResult> queryAll(
            ClientKey client,
            ClusterConfig cluster,
            Duration timeout,
            Duration extension,
            IntFunction<Optional<Bytes>> first) {
        List<ReplicaQuery> queries = new ArrayList<>();
        try (TransportThreads threads = new TransportThreads("status", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
                    queries.add(new ReplicaQuery(cluster, client, replica.id(), threads));
                }
                queries.forEach(query -> query.start(first.apply(query.replicaId())));
                List<ProbeResult> seen = awaitResults(queries, timeout);
                return seen.stream().anyMatch(ClusterProbe::isSlow)
                        ? awaitResults(queries, remainingTime(queries, timeout).orElse(extension))
                        : seen;
            } finally {
                queries.parallelStream().forEach(ReplicaQuery::close);
            }
        }
    }

    /** Returns the newest configuration that the replicas can prove, or {@code known} if none proves a change. */
    public static ClusterConfig discoverConfig(ClientKey client, ClusterConfig known, Duration timeout) {
        if (known.era().recovery().isEnabled() || known.charter().exists()) {
            return EraDiscovery.newestConfig(known, client.id(), client.privateKey());
        }
        List<ReplicaQuery> queries = new ArrayList<>();
        long deadline = System.nanoTime() + timeout.toNanos();
        try (TransportThreads threads = new TransportThreads("status", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : known.replicas()) {
                    queries.add(new ReplicaQuery(known, client, replica.id(), threads));
                }
                queries.forEach(query -> query.start(Optional.empty()));
                ClusterConfig newest = runConcurrently(queries, query -> query.followProofs(deadline)).stream()
                        .max(Comparator.comparingLong(found -> found.era().number()))
                        .orElse(known);
                // Recovery may have been enabled since, and a long history outlasts the deadline.
                return newest.era().recovery().isEnabled() || queries.stream().anyMatch(ReplicaQuery::hasKeyMismatch)
                        ? EraDiscovery.newestConfig(
                                newest.with(known.administrators()), client.id(), client.privateKey())
                        : newest;
            } finally {
                queries.parallelStream().forEach(ReplicaQuery::close);
            }
        }
    }

    private static boolean isSlow(ProbeResult result) {
        return result.silent()
                || result.problem().equals(ProbeResult.UNRESPONSIVE)
                || result.problem().equals(ProbeResult.LOOKUP_TIMED_OUT);
    }

    /**
     * Returns how much longer to wait for slow replicas. The time before the first response does not count against them,
     * because a new JVM on a busy machine can spend all of it on loading TLS and the JSON parser.
     */
    private static Optional<Duration> remainingTime(List<ReplicaQuery> queries, Duration timeout) {
        return queries.stream()
                .flatMap(query -> query.timeSinceResponse().stream())
                .max(Comparator.naturalOrder())
                .map(timeout::minus);
    }

    private static List<ProbeResult> awaitResults(List<ReplicaQuery> queries, Duration timeout) {
        long deadline = System.nanoTime() + timeout.toNanos();
        return runConcurrently(queries, query -> query.await(deadline));
    }

    /** Runs each query on a dedicated thread, so that a slow replica cannot delay other queries even with few CPUs. */
    static <Q, T> List<T> runConcurrently(List<Q> queries, Function<Q, T> action) {
        List<CompletableFuture<T>> results = queries.stream()
                .map(query -> CompletableFuture.supplyAsync(() -> action.apply(query), ClusterProbe::startDaemonThread))
                .toList();
        return results.stream().map(CompletableFuture::join).toList();
    }

    private static void startDaemonThread(Runnable task) {
        DaemonThreads.create("status", task).start();
    }
}
