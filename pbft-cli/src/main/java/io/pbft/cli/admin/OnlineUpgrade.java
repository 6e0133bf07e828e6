package io.pbft.cli.admin;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.StatusCollector;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.ProtocolUpgradeWatcher;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.status.Versions;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Upgrades a running cluster from protocol version 1 to version 2, which adds administrators. It prepares the local
 * replicas one at a time and activates version 2 once all replicas are prepared. Running it again resumes an
 * interrupted upgrade.
 */
final class OnlineUpgrade {
    private static final Duration RESTART_TIMEOUT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 100;

    /**
     * The outcome of an attempt.
     *
     * @param activeAfterSeq the sequence number after which version 2 is active, or 0 if it was not activated
     * @param unpreparedReplicas replicas that must still be prepared on other machines. If this is empty and
     *     {@code activeAfterSeq} is 0, only the administrator's key is missing on this machine.
     */
    record Outcome(long activeAfterSeq, List<Integer> unpreparedReplicas) {}

    private final ClusterDirectory clusterDirectory;

    /** The target configuration, which includes administrators. */
    private final ClusterConfig targetConfig;

    OnlineUpgrade(ClusterDirectory clusterDirectory, ClusterConfig targetConfig) {
        this.clusterDirectory = clusterDirectory;
        this.targetConfig = targetConfig;
    }

    /**
     * @param admins the key files given with {@code --admin}
     * @throws CliException if a prepared replica does not become ready
     */
    Outcome run(List<Path> admins) {
        for (ReplicaInfo replica : targetConfig.replicas()) {
            ReplicaFolder folder = ReplicaFolder.of(clusterDirectory.path(), replica.id());
            if (Files.isDirectory(folder.path())) {
                prepareReplica(replica.id(), folder);
            }
        }
        clusterDirectory.replaceConfig(targetConfig);
        List<Integer> unprepared =
                UpgradeReadiness.of(clusterDirectory, targetConfig).unpreparedReplicas();
        List<Path> keys = AdminOptions.keyFiles(clusterDirectory, admins);
        if (!unprepared.isEmpty() || (admins.isEmpty() && !Files.exists(keys.get(0)))) {
            return new Outcome(0, unprepared);
        }
        try (AdminSession session = AdminSession.connect(clusterDirectory, targetConfig, keys)) {
            return new Outcome(session.activateAdministrators(), List.of());
        }
    }

    /** Prepares a replica and waits until it is ready again, so that the cluster never loses its quorum. */
    private void prepareReplica(int id, ReplicaFolder folder) {
        try {
            ProtocolUpgradeWatcher.prepareUpgrade(folder, targetConfig);
        } catch (StorageFailure e) {
            throw CliException.usage("replica " + id + ": " + e.getMessage(), e);
        }
        long end = System.nanoTime() + RESTART_TIMEOUT.toNanos();
        while (!hasRestarted(id)) {
            if (System.nanoTime() > end) {
                throw CliException.unreachable("replica " + id + " did not become ready within "
                        + RESTART_TIMEOUT.toSeconds()
                        + " s after it was prepared. Version 1 remains active. Check the replica's log and" + " retry");
            }
            pause();
        }
    }

    private boolean hasRestarted(int id) {
        for (ProbeResult probe :
                StatusCollector.collect(clusterDirectory, targetConfig).replicas()) {
            HealthReport health = probe.report();
            if (probe.id() == id && health != null) {
                return health.ready() && health.versions().prepared() == Versions.NEWEST_PROTOCOL;
            }
        }
        return false;
    }

    private static void pause() {
        try {
            Thread.sleep(POLL_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw CliException.failed("interrupted. Version 1 remains active. Run the command again to resume");
        }
    }
}
