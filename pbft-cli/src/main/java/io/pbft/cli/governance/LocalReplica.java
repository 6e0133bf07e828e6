package io.pbft.cli.governance;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.cluster.StatusResult;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.NativeProvider;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Verifier;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.recovery.ExecutedBatches;
import io.pbft.replica.recovery.ReplicaHistory;
import io.pbft.replica.recovery.ReportedStatus;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.disk.ExecutedBatchesFile;
import io.pbft.replica.server.disk.RepairStore;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A replica on this machine, which may be running, stuck or stopped.
 *
 * @param status the status of the replica, if it is running
 */
record LocalReplica(ReplicaFolder folder, Optional<ReplicaStatus> status, ReplicaHistory history) {
    static final Duration CHECKPOINT_WAIT = Duration.ofSeconds(60);
    private static final long POLL_MILLIS = 500;

    /** Returns the members whose state is in the directory. */
    static List<Integer> ids(ClusterDirectory directory) {
        return directory.readNewestConfig().era().members().ids().stream()
                .filter(id ->
                        Files.isDirectory(ReplicaFolder.of(directory.path(), id).state()))
                .toList();
    }

    static LocalReplica read(ClusterDirectory directory, int id) {
        ReplicaFolder folder = ReplicaFolder.of(directory.path(), id);
        if (!Files.isDirectory(folder.state())) {
            throw CliException.usage("no replica state found in " + folder.path()
                    + ". Run the command on the replica's machine, as the replica's user");
        }
        NativeProvider.register();
        ClusterConfig cluster = folder.newest(directory.readNewestConfig());
        Optional<ReplicaStatus> status =
                Optional.ofNullable(StatusResult.query(directory, id).status());
        Consumer<String> fail = problem -> {
            throw CliException.failed("cannot read the journal of replica " + id + ": " + problem
                    + ". Select a different replica with --id");
        };
        JournalContents journal =
                JournalContents.read(SegmentJournal.readWithoutLock(folder.path(), fail), cluster.era(), id);
        journal.problems().forEach(problem -> fail.accept(problem.toString()));
        ReplicaHistory history = new ReplicaHistory(
                id,
                cluster,
                new Verifier(cluster, new Ed25519(), 0),
                status.map(LocalReplica::summarize),
                journal,
                ExecutedBatchesFile.read(folder),
                new RepairStore(folder).findAccepted(),
                new LocalStateReader(folder, status.isPresent()));
        return new LocalReplica(folder, status, history);
    }

    static ReportedStatus summarize(ReplicaStatus status) {
        // A migration runs the next jar, so the active jar is not its cause.
        Optional<ExecutedBatches.UnfinishedCall> stuck = Optional.ofNullable(status.stuck())
                .map(call -> new ExecutedBatches.UnfinishedCall(
                        call.kind().equals("query") ? call.seq() + 1 : call.seq(),
                        call.kind().equals("migration") ? "" : call.service()));
        return new ReportedStatus(
                status.id(),
                status.state(),
                status.lastExecuted(),
                status.stableCheckpoint(),
                status.stateRoot(),
                status.events().getOrDefault("REPAIR", 0L) > 0,
                status.concerns(),
                stuck);
    }

    RepairStore repairs() {
        return new RepairStore(folder);
    }

    /** Has running replicas store the state that exists only in their memory, and returns a sentence for each failure. */
    static List<String> awaitCheckpoints(Supplier<List<LocalReplica>> replicas, Duration timeout)
            throws InterruptedException {
        long deadline = System.nanoTime() + timeout.toNanos();
        while (true) {
            List<String> problems = new ArrayList<>();
            boolean isPending = false;
            for (LocalReplica replica : replicas.get()) {
                isPending |= replica.history.needsCheckpoint() && replica.requestCheckpoint(timeout, problems);
            }
            if (!isPending || System.nanoTime() - deadline >= 0) {
                return problems;
            }
            Thread.sleep(POLL_MILLIS);
        }
    }

    /** Returns whether the request has arrived, and adds the reason why the checkpoint is missing so far. */
    private boolean requestCheckpoint(Duration timeout, List<String> problems) {
        try {
            LocalAdminClient.getText(AdminEndpoint.readAddress(folder.admin()).port(), "/checkpoint", CHECKPOINT_WAIT);
            problems.add("replica " + history.id() + " has not taken the requested checkpoint within "
                    + timeout.toSeconds() + " s. Check with 'pbft doctor' that a quorum is running");
            return true;
        } catch (IOException e) {
            // Another replica may have the state. The planner rejects a state that lacks batches.
            String cause = e instanceof NoSuchFileException ? "it is not running" : Phrases.describeFileError(e);
            problems.add("cannot request a checkpoint from replica " + history.id() + ": " + cause);
            return false;
        }
    }
}
