package io.pbft.cli.backup;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.cli.support.CliException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupHeaders;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.disk.DirectoryInspection;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;

/**
 * The local replica and the checkpoint from which a backup is taken.
 *
 * @param state the snapshot, which the caller must close
 * @param upToDate whether the checkpoint is known to include everything that the replica had executed
 */
record BackupSource(int replica, BackupFile.Header header, StateSnapshot state, boolean upToDate) {
    private static final Duration TIMEOUT = Duration.ofSeconds(5);

    /** A cluster with light but continuous traffic can take a long time to reach its next checkpoint. */
    private static final long CHECKPOINT_WAIT_SECONDS_MAX = 60;

    private static final long POLL_MILLIS = 100;

    /**
     * Opens the state of one replica.
     *
     * @param chosen the replica; if empty, a running local replica, or else any replica whose directory is here
     * @param err receives progress messages and warnings about missing writes
     * @throws CliException if no backup can be taken on this machine
     */
    static BackupSource open(ClusterDirectory directory, ClusterConfig cluster, OptionalInt chosen, PrintWriter err) {
        int id = chosen.orElseGet(() -> chooseReplica(directory, cluster));
        ReplicaFolder replicaFolder = ReplicaFolder.of(directory.path(), id);
        if (!Files.isDirectory(replicaFolder.state())) {
            throw CliException.usage("no replica state found in " + replicaFolder.path()
                    + ". Run the backup on a replica's machine, as a user who can read its directory");
        }
        OptionalInt port = adminPortIfRunning(replicaFolder);
        return port.isPresent()
                ? ofRunning(cluster, id, replicaFolder, port.getAsInt(), err)
                : ofStopped(cluster, id, replicaFolder, err);
    }

    private static int chooseReplica(ClusterDirectory directory, ClusterConfig cluster) {
        int found = -1;
        for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
            ReplicaFolder replicaFolder = ReplicaFolder.of(directory.path(), replica.id());
            if (Files.isDirectory(replicaFolder.state())) {
                if (StatusResult.query(directory, replica.id()).isRunning()) {
                    return replica.id();
                }
                found = found < 0 ? replica.id() : found;
            }
        }
        if (found < 0) {
            throw CliException.usage("no replica state found in " + directory.path()
                    + ". Run the backup on a replica's machine, as a user who can read its directory");
        }
        return found;
    }

    private static OptionalInt adminPortIfRunning(ReplicaFolder replicaFolder) {
        try {
            AdminEndpoint.Address address = AdminEndpoint.readAddress(replicaFolder.admin());
            return ProcessHandle.of(address.pid()).isPresent() ? OptionalInt.of(address.port()) : OptionalInt.empty();
        } catch (IOException e) {
            // The replica is not running.
            return OptionalInt.empty();
        }
    }

    private static BackupSource ofRunning(
            ClusterConfig cluster, int id, ReplicaFolder replicaFolder, int port, PrintWriter err) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(CHECKPOINT_WAIT_SECONDS_MAX);
        CertifiedCheckpoint first = queryCheckpoint(id, port);
        boolean reported = false;
        while (true) {
            CheckpointCertificate stable = queryCheckpoint(id, port).decodeCertificate();
            boolean whole = stable.seq() >= first.executed();
            boolean late = System.nanoTime() - deadline >= 0;
            if (whole && stable.seq() == 0) {
                throw CliException.failed(
                        "there is nothing to back up, because the cluster has not executed any operation");
            }
            // The snapshot is missing if the replica has reached a later checkpoint since the query.
            Optional<StateSnapshot> state = whole || late
                    ? StateSnapshot.open(replicaFolder.path(), true, stable.seq(), stable.state())
                    : Optional.empty();
            if (state.isPresent()) {
                BackupFile.Header head = BackupHeaders.of(replicaFolder, cluster, stable, state.get());
                if (BackupFile.isCertified(head)) {
                    if (!whole) {
                        err.println("pbft: warning: the latest certified checkpoint is " + stable.seq()
                                + ", so the backup lacks the later operations up to sequence number " + first.executed()
                                + ". Run 'pbft doctor' to find the cause");
                    }
                    return new BackupSource(id, head, state.get(), whole);
                }
                // The replica has entered a new era since it reported the checkpoint.
                state.get().close();
            }
            if (late) {
                throw CliException.unreachable(
                        "replica " + id + " has no certified checkpoint. Run 'pbft doctor' to find the cause");
            }
            if (!whole && !reported) {
                reported = true;
                err.println("waiting for a checkpoint that includes sequence number " + first.executed() + " ...");
                err.flush();
            }
            pause();
        }
    }

    private static void pause() {
        try {
            Thread.sleep(POLL_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw CliException.unreachable("interrupted; nothing was written", e);
        }
    }

    private static CertifiedCheckpoint queryCheckpoint(int id, int port) {
        try {
            return LocalAdminClient.get(port, "/checkpoint", TIMEOUT, CertifiedCheckpoint.class);
        } catch (IOException e) {
            throw CliException.unreachable(
                    "replica " + id + " is running but did not report its certified checkpoint (" + e.getMessage()
                            + "). It is busy or runs an older release. Restart it with this release, or stop it",
                    e);
        }
    }

    private static BackupSource ofStopped(ClusterConfig cluster, int id, ReplicaFolder replicaFolder, PrintWriter err) {
        DirectoryInspection inspection = DirectoryInspection.of(cluster, id, replicaFolder);
        CheckpointCertificate stable = inspection.stableCheckpoint();
        if (stable.seq() == 0) {
            throw CliException.failed("replica " + id + " has no certified checkpoint. Start it and retry");
        }
        StateSnapshot state = StateSnapshot.open(replicaFolder.path(), false, stable.seq(), stable.state())
                .orElseThrow(
                        () -> new StorageFailure("replica " + id + " lacks the state of its last certified checkpoint, "
                                + stable.seq() + ". Select another replica with --id"));
        err.println("pbft: warning: replica " + id + " is not running, so the backup ends at its last certified"
                + " checkpoint, " + stable.seq() + ", and may lack acknowledged writes."
                + describeLaterRequests(inspection)
                + " For a complete backup, start the cluster and back up a running replica.");
        return new BackupSource(id, BackupHeaders.of(replicaFolder, cluster, stable, state), state, false);
    }

    /** An empty journal proves nothing, because the other replicas may have continued after it stopped. */
    private static String describeLaterRequests(DirectoryInspection inspection) {
        DirectoryInspection.EntryRange proposals =
                inspection.entryRangesByKind().get(JournalEntry.Kind.PROPOSAL);
        return proposals == null
                        || proposals.last() <= inspection.stableCheckpoint().seq()
                ? ""
                : " Its journal has later requests, up to sequence number " + proposals.last() + ".";
    }
}
