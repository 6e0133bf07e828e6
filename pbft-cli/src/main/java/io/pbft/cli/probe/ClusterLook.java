package io.pbft.cli.probe;

import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.transport.TransportThreads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** One look at all replicas, by asking each of them. Stateless and thread-safe. */
public final class ClusterLook {
    /** So much longer nobody is called silent where nobody has spoken. */
    private static final int SLOW_HERE = 4;

    private ClusterLook() {}

    /** What each replica says within {@code patience}, in the order of their ids. */
    public static List<ProbeResult> by(ClientKey client, ClusterConfig cluster, Duration patience) {
        List<ReplicaQuestion> questions = new ArrayList<>();
        try (TransportThreads threads = new TransportThreads("status", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
                    questions.add(new ReplicaQuestion(cluster, client, replica.id(), threads));
                }
                questions.forEach(ReplicaQuestion::ask);
                List<ProbeResult> seen = await(questions, patience);
                // Where all are slow, it may be this machine that is.
                return seen.stream().noneMatch(one -> one.news() != null)
                                && seen.stream()
                                        .anyMatch(one -> one.problem().equals(ProbeResult.HELD_UP) || one.silent())
                        ? await(questions, patience.multipliedBy(SLOW_HERE))
                        : seen;
            } finally {
                questions.parallelStream().forEach(ReplicaQuestion::close);
            }
        }
    }

    /** The cluster as its replicas prove that it is now: {@code known} where none of these says that it has changed. */
    public static ClusterConfig follow(ClientKey client, ClusterConfig known, Duration patience) {
        List<ReplicaQuestion> questions = new ArrayList<>();
        long deadline = System.nanoTime() + patience.toNanos();
        try (TransportThreads threads = new TransportThreads("status", 1)) {
            try {
                for (ClusterConfig.ReplicaInfo replica : known.replicas()) {
                    questions.add(new ReplicaQuestion(known, client, replica.id(), threads));
                }
                questions.forEach(ReplicaQuestion::ask);
                return each(questions, question -> question.follow(deadline)).stream()
                        .max(Comparator.comparingLong(found -> found.era().number()))
                        .orElse(known);
            } finally {
                questions.parallelStream().forEach(ReplicaQuestion::close);
            }
        }
    }

    private static List<ProbeResult> await(List<ReplicaQuestion> questions, Duration patience) {
        long deadline = System.nanoTime() + patience.toNanos();
        return each(questions, question -> question.await(deadline));
    }

    /** Each on a thread of its own, however few processors there are: who waits for one replica holds up no other. */
    static <Q, T> List<T> each(List<Q> questions, Function<Q, T> asks) {
        List<CompletableFuture<T>> results = questions.stream()
                .map(question -> CompletableFuture.supplyAsync(() -> asks.apply(question), ClusterLook::start))
                .toList();
        return results.stream().map(CompletableFuture::join).toList();
    }

    private static void start(Runnable task) {
        Thread thread = new Thread(task, "status");
        thread.setDaemon(true);
        thread.start();
    }
}
