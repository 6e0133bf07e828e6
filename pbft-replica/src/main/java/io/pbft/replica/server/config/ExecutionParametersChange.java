package io.pbft.replica.server.config;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.core.ExecutionParameters;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;

/**
 * Changes the {@link ExecutionParameters} while all replicas are stopped, which the migration from protocol version 1 does to
 * activate the registry. The new values apply after a sequence number
 * that is the same for all replicas and that none can have reached. A replica that re-executes operations or catches up
 * therefore uses the same values as its peers did.
 */
public final class ExecutionParametersChange {
    private final ClusterConfig cluster;
    private final List<DirectoryState> directories = new ArrayList<>();
    private final List<ReplicaFolder> incompleteJournals = new ArrayList<>();

    /**
     * The current content of a data directory.
     *
     * @param reachableSeq an upper bound for the last sequence number that the replica has executed
     */
    private record DirectoryState(
            ReplicaFolder directory, List<ExecutionParameters> parameterHistory, long reachableSeq) {
        ExecutionParameters lastParameters() {
            return parameterHistory.get(parameterHistory.size() - 1);
        }

        /** Returns the lowest sequence number after which new parameters can apply. */
        long lowestSafeSeq() {
            return Math.max(reachableSeq, lastParameters().afterSeq() + 1);
        }

        /**
         * Returns whether the last parameters can apply after {@code from} instead, without affecting past execution.
         */
        boolean canRescheduleTo(long from) {
            long first = Math.min(lastParameters().afterSeq(), from);
            return reachableSeq <= first
                    && parameterHistory.get(parameterHistory.size() - 2).afterSeq() < first;
        }
    }

    /**
     * Reads the data directories and leaves no files open.
     *
     * @param cluster the configuration with which the replicas last ran
     * @param folders the data directories of all replicas on this machine
     * @throws StorageFailure if a replica is running or its directory cannot be read
     */
    public ExecutionParametersChange(ClusterConfig cluster, List<ReplicaFolder> folders) {
        this.cluster = cluster;
        for (ReplicaFolder folder : folders) {
            List<ExecutionParameters> parameterHistory = Files.exists(folder.terms())
                    ? RegistryMigration.withoutPreparation(ExecutionParametersFile.read(folder.terms()))
                    : List.of(deriveParameters(0, cluster));
            directories.add(new DirectoryState(folder, parameterHistory, highestReachableSeq(folder)));
        }
    }

    /** Returns the end of the replica's window. No replica that relied on its votes has executed further. */
    private long highestReachableSeq(ReplicaFolder folder) {
        if (DirectoryMarkers.hasNeverStarted(folder)) {
            return 0;
        }
        SegmentJournal.JournalSummary journal = SegmentJournal.inspect(folder.path());
        JournalContents contents =
                JournalContents.read(journal.entries(), folder.newest(cluster).era());
        if (journal.votesLost()
                || !contents.problems().isEmpty()
                || !SegmentJournal.exists(folder.path())
                || DirectoryMarkers.isJournalIncomplete(folder)
                || new RejoinMarker(folder).isSet()) {
            incompleteJournals.add(folder);
        }
        return contents.highestSeq() + cluster.parameters().window();
    }

    /** Derives the execution parameters. The client count is 0 if the replicated state defines the clients. */
    static ExecutionParameters deriveParameters(long after, ClusterConfig cluster) {
        int clients = cluster.administrators().exist() ? 0 : cluster.clients().size();
        return ExecutionParameters.of(after, clients, cluster.parameters());
    }

    /**
     * Returns the lowest sequence number after which a change can apply. Use the maximum over all machines.
     *
     * @throws StorageFailure if a journal is incomplete. Its replica can still adopt the number of its peers
     */
    public long lowestSafeSeq() {
        long lowest = directories.stream()
                .mapToLong(DirectoryState::lowestSafeSeq)
                .max()
                .orElse(0);
        if (!incompleteJournals.isEmpty()) {
            throw StorageFailure.damaged(
                    StorageFailure.Part.JOURNAL,
                    "cannot determine how far the replica in "
                            + incompleteJournals.get(0).path()
                            + " has executed, because its journal is corrupt or missing, or it is still rejoining."
                            + " If a quorum of the cluster's replicas has intact journals, pass --after " + lowest
                            + ", or the highest number that --dry-run reports on any machine. After the migration,"
                            + " start this replica with --rejoin. Without such a quorum, first repair the cluster"
                            + " with the release that it last ran");
        }
        return lowest;
    }

    /**
     * Returns the sequence number of an interrupted or completed change to {@code wanted}. If a replica without the new
     * parameters may have passed that number, it used the old ones, and the change must start over.
     */
    private long resumedChangeSeq(ExecutionParameters wanted) {
        long latestAfterSeq = 0;
        long passed = 0;
        for (DirectoryState each : directories) {
            if (each.lastParameters().hasSameValues(wanted)) {
                latestAfterSeq = Math.max(latestAfterSeq, each.lastParameters().afterSeq());
            } else {
                passed = Math.max(passed, each.lowestSafeSeq());
            }
        }
        return latestAfterSeq > 0 && passed <= latestAfterSeq ? latestAfterSeq : lowestSafeSeq();
    }

    /**
     * Writes the parameters of {@code next} to all directories. If a directory already has them at a different sequence
     * number, they are moved.
     *
     * @param after the sequence number after which they apply, or 0 to resume an interrupted change and otherwise use
     *     {@link #lowestSafeSeq}
     * @return the sequence number that was used
     * @throws IllegalArgumentException if a replica may have passed that number, in which case nothing is written
     */
    public long apply(ClusterConfig next, long after) {
        ExecutionParameters wanted = deriveParameters(0, next);
        long from = after > 0 ? after : resumedChangeSeq(wanted);
        for (DirectoryState each : directoriesToChange(wanted, from)) {
            List<ExecutionParameters> parameterHistory = new ArrayList<>(each.parameterHistory());
            if (each.lastParameters().hasSameValues(wanted)) {
                parameterHistory.remove(parameterHistory.size() - 1);
            }
            parameterHistory.add(deriveParameters(from, next));
            ExecutionParametersFile.write(each.directory().terms(), parameterHistory);
        }
        return from;
    }

    /**
     * Runs the checks of {@link #apply} for an explicit sequence number without writing anything.
     *
     * @throws IllegalArgumentException if a replica may have passed {@code after}
     */
    public void check(ClusterConfig next, long after) {
        directoriesToChange(deriveParameters(0, next), after);
    }

    private List<DirectoryState> directoriesToChange(ExecutionParameters wanted, long from) {
        List<DirectoryState> changing = new ArrayList<>();
        for (DirectoryState each : directories) {
            ExecutionParameters last = each.lastParameters();
            boolean same = last.hasSameValues(wanted);
            if (!same && from < each.lowestSafeSeq()) {
                throw new IllegalArgumentException("a replica here may have executed up to " + each.lowestSafeSeq()
                        + ", so nothing can change after " + from);
            }
            // Parameters that have applied since the first start match any sequence number.
            boolean moves = same && last.afterSeq() > 0 && last.afterSeq() != from;
            if (moves && !each.canRescheduleTo(from)) {
                throw new IllegalArgumentException(each.directory().path() + " has these values after "
                        + last.afterSeq()
                        + ", and may have executed up to " + each.reachableSeq() + ", so they cannot apply after "
                        + from
                        + " instead; use " + last.afterSeq() + " on all machines");
            }
            if (!same || moves) {
                changing.add(each);
            }
        }
        return changing;
    }
}
