package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.run.BuiltInServices;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.ServerOptions;
import io.pbft.support.jar.ServiceFiles;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;
import java.util.function.Supplier;

/** The replicas that a test runs in its own JVM, by ID. Declare them in an {@code @AutoClose} field or a try block. */
public final class Replicas implements AutoCloseable {
    private final Map<Integer, ReplicaServer> running = new ConcurrentSkipListMap<>();

    /** Starts replicas 0 to 3 of a cluster directory, each with its own state machine. */
    public void startFour(Path dir, Supplier<StateMachine> machines) {
        for (int id = 0; id < 4; id++) {
            start(dir, id, machines.get());
        }
    }

    public ReplicaServer start(Path dir, int id, StateMachine machine) {
        return start(dir, id, machine, ServerOptions.DEFAULT);
    }

    public ReplicaServer start(Path dir, int id, StateMachine machine, ServerOptions options) {
        return add(id, ReplicaServer.fromDirectory(dir, id, machine, options));
    }

    /** Starts a replica of the key-value store with the given configuration, even if {@code cluster.json} is newer. */
    public ReplicaServer startWith(ClusterConfig config, Path dir, int id) {
        return startWith(config, dir, id, new KvStateMachine(), ServerOptions.DEFAULT);
    }

    public ReplicaServer startWith(
            ClusterConfig config, Path dir, int id, StateMachine machine, ServerOptions options) {
        return add(id, ReplicaServer.start(config, id, ReplicaFolder.of(dir, id).path(), machine, options));
    }

    /** Starts a replica with the services of {@code pbft replica --service JARS}. */
    public void startWithJars(Path dir, int id, Path jars) {
        ClusterConfig config = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        start(
                dir,
                id,
                BuiltInServices.of(config)
                        .withJars(ServiceFiles.of(List.of(jars)).store()));
    }

    private ReplicaServer add(int id, ReplicaServer server) {
        if (running.putIfAbsent(id, server) != null) {
            server.close();
            throw new IllegalStateException("Replica " + id + " is already running. Stop it first.");
        }
        return server;
    }

    public List<Integer> ids() {
        return List.copyOf(running.keySet());
    }

    public boolean isRunning(int id) {
        return running.containsKey(id);
    }

    public ReplicaServer get(int id) {
        assertThat(ids()).as("the running replicas").contains(id);
        return running.get(id);
    }

    public ReplicaStatus status(int id) {
        return get(id).status();
    }

    public List<ReplicaStatus> statuses() {
        return running.values().stream().map(ReplicaServer::status).toList();
    }

    /** Waits until all running replicas meet a condition at the same time. */
    public void awaitAll(String description, Predicate<ReplicaStatus> condition) {
        Eventually.holds(description, () -> statuses().stream().allMatch(condition));
    }

    /**
     * Waits until each replica votes in the era and is connected to a quorum. A command returns before the slowest
     * replica does so, and a change of members or keys may need all of them.
     */
    public void awaitEra(long era) {
        ids().forEach(id -> awaitVoting(id, era));
    }

    /** Waits until each running replica is connected to all of its running peers. */
    public void awaitConnected() {
        awaitAll(
                "the replicas are connected",
                status -> status.connectedReplicas().size() == running.size() - 1);
    }

    public void awaitVoting(int id, long era) {
        Eventually.holds("replica " + id + " votes in era " + era, () -> {
            ReplicaStatus status = status(id);
            return status.era() == era && status.state().equals("NORMAL");
        });
    }

    /** Waits until a replica has executed a batch. A client needs only f + 1 replies, so this replica may still lag. */
    public void awaitExecuted(int id, long seq) {
        Eventually.holds(
                "replica " + id + " executes batch " + seq, () -> status(id).lastExecuted() >= seq);
    }

    public void stop(int id) {
        get(id).close();
        running.remove(id);
    }

    public void stopIfRunning(int id) {
        if (isRunning(id)) {
            stop(id);
        }
    }

    public void stopAll() {
        ids().forEach(this::stop);
    }

    @Override
    public void close() {
        stopAll();
    }
}
