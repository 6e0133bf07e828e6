package io.pbft.cli.admin;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.ExecutionParametersChange;
import io.pbft.support.CliException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Option;

/** Options of the commands that change execution parameters while all replicas are stopped. */
final class OfflineChangeOptions {
    @Option(
            names = "--after",
            paramLabel = "NUMBER",
            description = "Apply the change after this sequence number. Required if the stopped replicas are on"
                    + " several machines.")
    private long afterSeq;

    @Option(
            names = "--dry-run",
            description = "Check the change without applying it. For a stopped cluster, print the lowest possible"
                    + " value of --after.")
    private boolean dryRun;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    long afterSeq() {
        return afterSeq;
    }

    boolean dryRun() {
        return dryRun;
    }

    boolean json() {
        return json;
    }

    /** Returns the directories of the replicas on this machine. */
    static List<ReplicaFolder> localReplicas(ClusterDirectory directory, ClusterConfig cluster) {
        List<ReplicaFolder> localFolders = new ArrayList<>();
        for (ReplicaInfo replica : cluster.replicas()) {
            if (Files.isDirectory(directory.replicaDirectory(replica.id()))) {
                localFolders.add(ReplicaFolder.of(directory.path(), replica.id()));
            }
        }
        return localFolders;
    }

    /**
     * Applies {@code next} to all local replicas, starting after a sequence number that none of them can have reached.
     * Writes nothing with {@code --dry-run}.
     *
     * @param before the configuration that the replicas last ran with
     * @return the sequence number after which the change applies
     * @throws CliException if a replica is running, if {@code --after} is too low, or if it is missing although some
     *     replicas are on other machines
     */
    long applyToLocalReplicas(ClusterDirectory directory, ClusterConfig before, ClusterConfig next) {
        return checkAndApply(directory, before, next, !dryRun);
    }

    /** Runs the checks of {@link #applyToLocalReplicas} without writing anything. */
    void checkLocalReplicas(ClusterDirectory directory, ClusterConfig before, ClusterConfig next) {
        checkAndApply(directory, before, next, false);
    }

    private long checkAndApply(ClusterDirectory directory, ClusterConfig before, ClusterConfig next, boolean apply) {
        if (afterSeq < 0) {
            throw CliException.usage("--after: expected a sequence number, found " + afterSeq);
        }
        List<ReplicaFolder> localFolders = localReplicas(directory, before);
        if (!dryRun) {
            requireWritable(directory.path());
            localFolders.forEach(folder -> requireWritable(folder.path()));
        }
        ExecutionParametersChange change = inspectReplicas(before, localFolders);
        // This also fails a mere check if a journal is incomplete.
        long lowestSeq = afterSeq == 0 ? change.lowestSafeSeq() : 0;
        if (dryRun && afterSeq == 0) {
            return lowestSeq;
        }
        if (localFolders.size() < before.replicas().size() && afterSeq == 0) {
            throw CliException.usage("only " + localFolders.size() + " of "
                    + before.replicas().size() + " replicas are in "
                    + directory.path() + ". Run with --dry-run on each machine, then pass the highest number to --after"
                    + " on all of them. The minimum for this machine is " + lowestSeq);
        }
        try {
            if (apply) {
                return change.apply(next, afterSeq);
            }
            if (afterSeq > 0) {
                change.check(next, afterSeq);
            }
            return afterSeq;
        } catch (IllegalArgumentException e) {
            throw CliException.usage("--after: " + e.getMessage() + "; nothing was changed", e);
        }
    }

    private static void requireWritable(Path directory) {
        if (!Files.isWritable(directory)) {
            throw CliException.usage("cannot write to " + directory
                    + ". Run this as its owner, on a writable file system. Nothing was changed");
        }
    }

    private static ExecutionParametersChange inspectReplicas(ClusterConfig cluster, List<ReplicaFolder> localFolders) {
        try {
            return new ExecutionParametersChange(cluster, localFolders);
        } catch (StorageFailure e) {
            throw CliException.usage(e.getMessage() + ". Stop all replicas before making this change", e);
        }
    }
}
