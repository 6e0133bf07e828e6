package io.pbft.cli.demo;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.run.ReplicaProcess;
import io.pbft.cli.run.TemporaryDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Limits;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.CliException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * A cluster of local replica processes. Closing it, or shutting down this JVM, stops the processes and deletes a
 * temporary directory. Thread-safe.
 */
public final class DemoCluster implements AutoCloseable {
    private static final int LOG_LINES_MAX = 12;

    /**
     * Disables the optimizing compiler, which would use half of the CPU time without benefiting such short-lived
     * processes.
     */
    static final List<String> SHORT_LIVED_JVM_OPTIONS = List.of("-XX:TieredStopAtLevel=1");

    private final ClusterDirectory clusterDirectory;
    private final List<String> jvmOptions;
    private final @Nullable TemporaryDirectory temporary;
    private final ClusterConfig config;
    private final Thread shutdownHook;

    @GuardedBy("this")
    private final Map<Integer, ReplicaProcess> processes = new TreeMap<>();

    @GuardedBy("this")
    private final Map<Integer, Deque<String>> lastLogLines = new TreeMap<>();

    @GuardedBy("this")
    private boolean closed;

    private DemoCluster(
            Path directory,
            @Nullable TemporaryDirectory temporary,
            int replicas,
            int clients,
            List<String> jvmOptions) {
        this.clusterDirectory = new ClusterDirectory(directory);
        this.jvmOptions = List.copyOf(jvmOptions);
        this.temporary = temporary;
        this.shutdownHook = new Thread(this::killAndCleanUp, "demo-end");
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        try {
            String host = "127.0.0.1";
            this.config = clusterDirectory.create(
                    new ClusterDirectory.Layout(host, FreePorts.reserveOn(host, replicas), clients));
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Creates a cluster in a temporary directory that is deleted on close. */
    public static DemoCluster temporary(int replicas, int clients, List<String> jvmOptions) {
        TemporaryDirectory directory = new TemporaryDirectory("pbft-demo-");
        return new DemoCluster(directory.path(), directory, replicas, clients, jvmOptions);
    }

    /** Creates a cluster in a directory that is retained. */
    static DemoCluster inDirectory(Path directory, int clients, List<String> jvmOptions) {
        return new DemoCluster(directory, null, Limits.REPLICAS_MIN, clients, jvmOptions);
    }

    public ClusterDirectory clusterDirectory() {
        return clusterDirectory;
    }

    ClusterConfig config() {
        return config;
    }

    ReplicaProcess start(int id) {
        return start(id, List.of());
    }

    synchronized ReplicaProcess start(int id, List<String> options) {
        if (closed) {
            throw CliException.unreachable("the demonstration was interrupted");
        }
        Deque<String> lines = lastLogLines.computeIfAbsent(id, any -> new ArrayDeque<>());
        ReplicaProcess replica = ReplicaProcess.start(
                clusterDirectory.path(),
                id,
                jvmOptions,
                options,
                line -> recordLine(lines, line),
                ended -> recordLine(
                        lines, ReplicaProcess.describeExit(ended.exitCode().join())));
        processes.put(id, replica);
        return replica;
    }

    private synchronized void recordLine(Deque<String> lines, String line) {
        if (lines.size() == LOG_LINES_MAX) {
            lines.removeFirst();
        }
        lines.addLast(line);
    }

    /** Kills a replica with SIGKILL, so that it cannot shut down gracefully. */
    void kill(int id) {
        ReplicaProcess replica = process(id);
        replica.kill();
    }

    synchronized ReplicaProcess process(int id) {
        ReplicaProcess replica = processes.get(id);
        if (replica == null) {
            throw new IllegalStateException("replica " + id + " was never started");
        }
        return replica;
    }

    List<StatusResult> queryStatus() {
        return StatusResult.queryLocal(clusterDirectory, config);
    }

    /** Returns the last log lines of all replicas, for diagnosing a failure. */
    synchronized List<String> lastLogLines() {
        List<String> all = new ArrayList<>();
        lastLogLines.forEach((id, lines) -> lines.forEach(line -> all.add("replica " + id + " | " + line)));
        return all;
    }

    /** Stops the replicas gracefully and deletes the directory if it is temporary. */
    @Override
    public void close() {
        List<ReplicaProcess> all;
        synchronized (this) {
            closed = true;
            all = List.copyOf(processes.values());
        }
        ReplicaProcess.stopAll(all, Duration.ofSeconds(5));
        killAndCleanUp();
        try {
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        } catch (IllegalStateException e) {
            // The JVM is shutting down, and the hook performs the same cleanup.
        }
    }

    private void killAndCleanUp() {
        List<ReplicaProcess> all;
        synchronized (this) {
            closed = true;
            all = List.copyOf(processes.values());
        }
        ReplicaProcess.killAll(all);
        all.forEach(ReplicaProcess::kill);
        if (temporary != null) {
            temporary.close();
        }
    }
}
