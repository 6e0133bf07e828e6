package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.core.GenesisRegistry;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.transport.DaemonThreads;
import io.pbft.transport.PeriodicTask;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares a running replica of a version 1 cluster for administrators. {@code pbft upgrade activate} writes two files
 * to the data directory. The replica detects them and restarts within the same process. Its behavior does not change
 * until an administrator submits {@link io.pbft.protocol.membership.AdminOperation.ActivateRegistry}, so prepared and unprepared
 * replicas can work together indefinitely.
 *
 * <pre>
 * terms               gains a line that applies after {@link GenesisRegistry#NOT_ACTIVATED}
 * cluster.first.json  the initial clients and administrators; written last
 * </pre>
 *
 * <p>Thread-safe.
 */
public final class ProtocolUpgradeWatcher implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ProtocolUpgradeWatcher.class);
    private static final long POLL_MILLIS = 200;

    private final ReplicaFolder directory;
    private final Supplier<ClusterConfig> currentConfig;
    private final Consumer<ClusterConfig> onPrepared;
    private final ScheduledExecutorService pollExecutor;

    /**
     * Polls for the files while the cluster has no administrators.
     *
     * @param currentConfig supplies the replica's current configuration
     * @param onPrepared restarts the replica with the given configuration
     */
    public ProtocolUpgradeWatcher(
            ReplicaFolder directory, Supplier<ClusterConfig> currentConfig, Consumer<ClusterConfig> onPrepared) {
        this.directory = directory;
        this.currentConfig = currentConfig;
        this.onPrepared = onPrepared;
        this.pollExecutor = Executors.newSingleThreadScheduledExecutor(DaemonThreads.factory("pbft-preparation"));
        if (!currentConfig.get().administrators().exist()) {
            Runnable check = new PeriodicTask("the check for a prepared upgrade", this::poll);
            var unused = pollExecutor.scheduleWithFixedDelay(check, POLL_MILLIS, POLL_MILLIS, TimeUnit.MILLISECONDS);
        }
    }

    private void poll() {
        try {
            ClusterConfig running = currentConfig.get();
            ClusterConfig prepared = applyPreparedUpgrade(directory, running);
            if (prepared.administrators().exist()) {
                onPrepared.accept(prepared);
                pollExecutor.shutdown();
            }
        } catch (ConfigException | StorageFailure e) {
            LOG.warn("cannot prepare the replica for the protocol upgrade: {}", e.getMessage());
            pollExecutor.shutdown();
        }
    }

    @Override
    public void close() {
        pollExecutor.shutdownNow();
    }

    /** Returns {@code cluster} with the initial clients and administrators added, if the replica was prepared. */
    public static ClusterConfig applyPreparedUpgrade(ReplicaFolder folder, ClusterConfig cluster) {
        if (cluster.administrators().exist()
                || !Files.exists(folder.firstCluster())
                || !Files.exists(folder.terms())
                || !isActivationPending(ExecutionParametersFile.read(folder.terms()))) {
            return cluster;
        }
        ClusterConfig first = ClusterConfig.read(folder.firstCluster(), new Ed25519());
        return first.clusterId().equals(cluster.clusterId())
                ? new ClusterConfig(
                        cluster.clusterId(),
                        cluster.replicas(),
                        first.clients(),
                        cluster.parameters(),
                        first.administrators(),
                        cluster.era())
                : cluster;
    }

    /** Returns whether the last parameters await activation by an administrator. */
    static boolean isActivationPending(List<ExecutionParameters> history) {
        return history.get(history.size() - 1).afterSeq() == GenesisRegistry.NOT_ACTIVATED;
    }

    /**
     * Prepares the replica in {@code folder}, which may be running. Idempotent.
     *
     * @param next the configuration with administrators
     * @throws StorageFailure if the directory cannot be read or written
     */
    public static void prepareUpgrade(ReplicaFolder folder, ClusterConfig next) {
        List<ExecutionParameters> history = new ArrayList<>(ExecutionParametersFile.read(folder.terms()));
        if (!isActivationPending(history)) {
            history.add(ExecutionParametersChange.deriveParameters(GenesisRegistry.NOT_ACTIVATED, next));
            ExecutionParametersFile.write(folder.terms(), history);
        }
        if (!Files.exists(folder.firstCluster())) {
            folder.keepFirstCluster(next);
        }
    }
}
