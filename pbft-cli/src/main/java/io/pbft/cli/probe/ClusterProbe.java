package io.pbft.cli.probe;

import io.pbft.client.discovery.EraDiscovery;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Queries all replicas concurrently over the network. Stateless and thread-safe. */
public final class ClusterProbe {
    /** The factor by which the timeout is extended if no replica has responded. */
    private static final int TIMEOUT_EXTENSION_FACTOR = 4;

    private ClusterProbe() {}

    /** Returns each replica's status or the reason for its absence, ordered by ID. */
    public static List<ProbeResult> queryAll(ClientKey client, ClusterConfig cluster, Duration patience) {
        List<ReplicaQuery> questions = new ArrayList<>();
        try (TransportThreads threads = new TransportThreads("status", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
                    questions.add(new ReplicaQuery(cluster, client, replica.id(), threads));
                }
                questions.forEach(ReplicaQuery::sendQuery);
                List<ProbeResult> seen = await(questions, patience);
                // If every replica seems slow, this machine may be the cause, so wait longer.
                return seen.stream().noneMatch(one -> one.news() != null)
                                && seen.stream()
                                        .anyMatch(one -> one.problem().equals(ProbeResult.UNRESPONSIVE) || one.silent())
                        ? await(questions, patience.multipliedBy(TIMEOUT_EXTENSION_FACTOR))
                        : seen;
            } finally {
                questions.parallelStream().forEach(ReplicaQuery::close);
            }
        }
    }

    /** Returns the newest configuration that the replicas can prove, or {@code known} if none proves a change. */
    public static ClusterConfig discoverConfig(ClientKey client, ClusterConfig known, Duration patience) {
        if (known.era().recovery().isEnabled()) {
            return EraDiscovery.newestConfig(known, client.id(), client.privateKey());
        }
        List<ReplicaQuery> questions = new ArrayList<>();
        long deadline = System.nanoTime() + patience.toNanos();
        try (TransportThreads threads = new TransportThreads("status", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : known.replicas()) {
                    questions.add(new ReplicaQuery(known, client, replica.id(), threads));
                }
                questions.forEach(ReplicaQuery::sendQuery);
                ClusterConfig newest = runConcurrently(questions, question -> question.follow(deadline)).stream()
                        .max(Comparator.comparingLong(found -> found.era().number()))
                        .orElse(known);
                // Recovery may have been enabled since, and a long history outlasts the deadline.
                return newest.era().recovery().isEnabled() || questions.stream().anyMatch(ReplicaQuery::hasOtherKey)
                        ? EraDiscovery.newestConfig(
                                newest.with(known.administrators()), client.id(), client.privateKey())
                        : newest;
            } finally {
                questions.parallelStream().forEach(ReplicaQuery::close);
            }
        }
    }

    private static List<ProbeResult> await(List<ReplicaQuery> questions, Duration patience) {
        long deadline = System.nanoTime() + patience.toNanos();
        return runConcurrently(questions, question -> question.await(deadline));
    }

    /** Runs each query on a dedicated thread, so that a slow replica cannot delay other queries even with few CPUs. */
    static <Q, T> List<T> runConcurrently(List<Q> questions, Function<Q, T> asks) {
        List<CompletableFuture<T>> results = questions.stream()
                .map(question -> CompletableFuture.supplyAsync(() -> asks.apply(question), ClusterProbe::start))
                .toList();
        return results.stream().map(CompletableFuture::join).toList();
    }

    private static void start(Runnable task) {
        Thread thread = new Thread(task, "status");
        thread.setDaemon(true);
        thread.start();
    }
}
