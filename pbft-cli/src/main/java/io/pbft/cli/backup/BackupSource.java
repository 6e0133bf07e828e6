package io.pbft.cli.backup;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.durable.StateSnapshot;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.cli.cluster.Loopback;
import io.pbft.cli.cluster.ReplicaRow;
import io.pbft.cli.support.CliException;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.disk.BackupFile;
import io.pbft.replica.server.disk.BackupHeads;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.disk.FolderInspection;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;

/**
 * The replica of this machine whose state is backed up, and the checkpoint that it is taken at.
 *
 * @param state to be closed
 * @param upToDate whether the checkpoint is known to include everything that the replica had executed
 */
record BackupSource(int replica, BackupFile.Head head, StateSnapshot state, boolean upToDate) {
    private static final Duration PATIENCE = Duration.ofSeconds(5);

    /** A cluster that executes little, but is never quiet, takes its time until the next checkpoint. */
    private static final long CHECKPOINT_SECONDS_MAX = 60;

    private static final long POLL_MILLIS = 100;

    /**
     * Opens the state of one replica.
     *
     * @param chosen which one; empty: one that runs here, or else any whose folder is here
     * @param err told what takes long, and what the backup will lack
     * @throws CliException when no backup can be taken here, with what to do
     */
    static BackupSource open(ClusterFolder folder, ClusterConfig cluster, OptionalInt chosen, PrintWriter err) {
        int id = chosen.orElseGet(() -> choose(folder, cluster));
        ReplicaFolder own = ReplicaFolder.of(folder.path(), id);
        if (!Files.isDirectory(own.state())) {
            throw CliException.usage("there is no state of a replica in " + own.path()
                    + "; a backup is taken on the machine of a replica, by who may read its folder");
        }
        OptionalInt port = port(own);
        return port.isPresent() ? ofRunning(cluster, id, own, port.getAsInt(), err) : ofStopped(cluster, id, own, err);
    }

    private static int choose(ClusterFolder folder, ClusterConfig cluster) {
        int found = -1;
        for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
            ReplicaFolder own = ReplicaFolder.of(folder.path(), replica.id());
            if (Files.isDirectory(own.state())) {
                if (ReplicaRow.ask(folder, replica.id()).works()) {
                    return replica.id();
                }
                found = found < 0 ? replica.id() : found;
            }
        }
        if (found < 0) {
            throw CliException.usage("there is no state of a replica in " + folder.path()
                    + "; a backup is taken on the machine of a replica, by who may read its folder");
        }
        return found;
    }

    private static OptionalInt port(ReplicaFolder own) {
        try {
            AdminEndpoint.Address address = AdminEndpoint.locate(own.admin());
            return ProcessHandle.of(address.pid()).isPresent() ? OptionalInt.of(address.port()) : OptionalInt.empty();
        } catch (IOException e) {
            // It does not run.
            return OptionalInt.empty();
        }
    }

    private static BackupSource ofRunning(ClusterConfig cluster, int id, ReplicaFolder own, int port, PrintWriter err) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(CHECKPOINT_SECONDS_MAX);
        CertifiedCheckpoint first = ask(id, port);
        boolean told = false;
        while (true) {
            CheckpointCertificate stable = ask(id, port).read();
            boolean whole = stable.seq() >= first.executed();
            boolean late = System.nanoTime() - deadline >= 0;
            if (whole && stable.seq() == 0) {
                throw CliException.failed("nothing was ever executed in this cluster: there is nothing to back up");
            }
            // Where it is not there, the replica has gone on since it was asked.
            Optional<StateSnapshot> state = whole || late
                    ? StateSnapshot.open(own.path(), true, stable.seq(), stable.state())
                    : Optional.empty();
            if (state.isPresent()) {
                BackupFile.Head head = BackupHeads.of(own, cluster, stable, state.get());
                if (!late && !BackupFile.isCertified(head)) {
                    // The replica has gone on to another era since it named the checkpoint.
                    state.get().close();
                    continue;
                }
                if (!whole) {
                    err.println("pbft: the replicas certify no later checkpoint than " + stable.seq()
                            + ", and what was executed from there up to " + first.executed()
                            + " is not in this backup; see: pbft doctor");
                }
                return new BackupSource(id, head, state.get(), whole);
            }
            if (late) {
                throw CliException.unreachable("replica " + id + " holds no certified checkpoint; see: pbft doctor");
            }
            if (!whole && !told) {
                told = true;
                err.println("waiting for a checkpoint that has all up to " + first.executed() + " ...");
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

    private static CertifiedCheckpoint ask(int id, int port) {
        try {
            return Loopback.get(port, "/checkpoint", PATIENCE, CertifiedCheckpoint.class);
        } catch (IOException e) {
            throw CliException.unreachable(
                    "replica " + id + " runs, and does not say which checkpoint is certified (" + e.getMessage()
                            + "): it is busy, or of an earlier version; restart it with this one, or stop it",
                    e);
        }
    }

    private static BackupSource ofStopped(ClusterConfig cluster, int id, ReplicaFolder own, PrintWriter err) {
        FolderInspection inspection = FolderInspection.of(cluster, id, own);
        CheckpointCertificate stable = inspection.stable();
        if (stable.seq() == 0) {
            throw CliException.failed("replica " + id + " has no certified checkpoint: start it, and ask again");
        }
        StateSnapshot state = StateSnapshot.open(own.path(), false, stable.seq(), stable.state())
                .orElseThrow(() ->
                        new StorageFailure("replica " + id + " does not hold the state of checkpoint " + stable.seq()
                                + ", which is the last one that it has a proof of; take another replica, with --id"));
        err.println("pbft: warning: replica " + id + " is not running, so the backup ends at its last certified"
                + " checkpoint, " + stable.seq() + ", and may lack acknowledged writes." + journalAfter(inspection)
                + " For a complete backup, start the cluster and back up a running replica.");
        return new BackupSource(id, BackupHeads.of(own, cluster, stable, state), state, false);
    }

    /** An empty journal proves nothing, because the other replicas may have continued after it stopped. */
    private static String journalAfter(FolderInspection inspection) {
        FolderInspection.Range proposals = inspection.promises().get(JournalEntry.Kind.PROPOSAL);
        return proposals == null || proposals.last() <= inspection.stable().seq()
                ? ""
                : " Its journal has later requests, up to sequence number " + proposals.last() + ".";
    }
}
