package io.pbft.cli.admin;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.config.ExecutionParametersChange;
import io.pbft.replica.server.config.RegistryMigration;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;

/**
 * Migrates the stopped replicas of one machine from protocol version 1, and creates the cluster's administrator. Running it
 * again resumes an interrupted migration.
 */
final class ProtocolMigration {
    private final ClusterDirectory directory;
    private final ClusterConfig found;
    private final List<ReplicaFolder> local;

    ProtocolMigration(ClusterDirectory directory) {
        this.directory = directory;
        this.found = directory.readNewestConfig();
        this.local = found.replicas().stream()
                .map(replica -> ReplicaFolder.of(directory.path(), replica.id()))
                .filter(folder -> Files.isDirectory(folder.path()))
                .toList();
    }

    /** Returns whether a replica on this machine would refuse to start, or {@code cluster.json} lacks the administrators. */
    boolean isNeeded() {
        return !found.administrators().exist()
                || (!hasChanged() && local.stream().anyMatch(folder -> RegistryMigration.isMissing(folder, found)));
    }

    private boolean hasChanged() {
        return found.charter().exists()
                || found.era().number() > 0
                || found.administrators().configuration() > 1;
    }

    /**
     * @param afterSeq the sequence number after which the registry is active, or 0 for the lowest that is safe
     * @return that sequence number
     * @throws CliException if a replica is running, if {@code afterSeq} is too low, or if it is missing although some replicas
     *     are on other machines
     */
    long run(long afterSeq, boolean dryRun) {
        if (afterSeq < 0) {
            throw CliException.usage("--after: expected a sequence number, found " + afterSeq);
        }
        requireUnmigrated();
        ExecutionParametersChange change = inspectReplicas();
        requireNoOrderedActivation();
        long lowestSeq = afterSeq == 0 ? change.lowestSafeSeq() : afterSeq;
        long hosted = countHostedReplicas();
        if (!dryRun && afterSeq == 0 && hosted < found.replicas().size()) {
            throw CliException.usage("only " + hosted + " of "
                    + found.replicas().size() + " replicas have their data in " + directory.path()
                    + ". Stop all replicas, run with --dry-run on each machine, and pass the highest number to --after"
                    + " on all of them. The minimum for this machine is " + lowestSeq);
        }
        try {
            if (afterSeq > 0) {
                change.check(withAdministrator(ClusterDirectory.placeholderKey()), afterSeq);
            }
            return dryRun ? lowestSeq : apply(change, afterSeq);
        } catch (IllegalArgumentException e) {
            throw CliException.usage("--after: " + e.getMessage() + "; nothing was changed", e);
        }
    }

    /** An unused directory next to a used one may be a leftover copy, whose replica runs on a different machine. */
    private long countHostedReplicas() {
        long unused = local.stream().filter(DirectoryMarkers::hasNeverStarted).count();
        return unused == local.size() ? unused : local.size() - unused;
    }

    private void requireUnmigrated() {
        if (found.charter().exists()) {
            throw CliException.usage(
                    "a cluster with a charter already runs the latest protocol version. Specify --latest"
                            + " or --service");
        }
        if (hasChanged()
                || (found.administrators().exist() && local.stream().allMatch(ProtocolMigration::isMigrated))) {
            throw CliException.usage("this cluster has administrators already, so specify --latest or --service. If a"
                    + " local replica missed the migration, copy the files 'cluster.first.json' and 'terms' into its"
                    + " directory from a migrated replica");
        }
    }

    private static boolean isMigrated(ReplicaFolder folder) {
        return Files.exists(folder.firstCluster()) && !RegistryMigration.isPrepared(folder);
    }

    private ExecutionParametersChange inspectReplicas() {
        ClusterConfig before = new ClusterConfig(
                found.clusterId(), found.replicas(), found.clients(), found.parameters(), Administrators.NONE);
        try {
            return new ExecutionParametersChange(before, local);
        } catch (StorageFailure e) {
            throw CliException.usage(e.getMessage() + ". Stop all replicas before the migration", e);
        }
    }

    private void requireNoOrderedActivation() {
        if (local.stream().anyMatch(folder -> RegistryMigration.hasOrderedActivation(folder, found))) {
            throw CliException.usage("this cluster has already ordered an online activation, so migrate no machine."
                    + " Start all replicas. If one refuses to start, " + RegistryMigration.MISSED_ACTIVATION_ADVICE);
        }
    }

    /** A replica refuses to start until it has {@code cluster.first.json}, so that file follows {@code terms}. */
    private long apply(ExecutionParametersChange change, long afterSeq) {
        requireWritable(directory.path());
        local.forEach(folder -> requireWritable(folder.path()));
        ClusterConfig next = found.administrators().exist()
                ? found
                : local.stream()
                        .filter(ProtocolMigration::isMigrated)
                        .findFirst()
                        .map(folder -> ClusterConfig.read(folder.firstCluster(), new Ed25519()))
                        .orElseGet(() -> withAdministrator(administratorKey()));
        List<ReplicaFolder> remaining =
                local.stream().filter(folder -> !isMigrated(folder)).toList();
        remaining.forEach(folder -> DurableFile.delete(folder.firstCluster()));
        long after = change.apply(next, afterSeq);
        remaining.forEach(folder -> folder.keepFirstCluster(next));
        directory.replaceConfig(found.with(next.administrators()));
        return after;
    }

    private static void requireWritable(Path directory) {
        if (!Files.isWritable(directory)) {
            throw CliException.usage("cannot write to " + directory
                    + ". Run this as its owner, on a writable file system. Nothing was changed");
        }
    }

    private ClusterConfig withAdministrator(PublicKey key) {
        return found.with(new Administrators(1, List.of(key)));
    }

    /** Reuses the key of an interrupted attempt if there is one. */
    private PublicKey administratorKey() {
        Path adminDirectory = directory.adminDirectory(0);
        Path file = adminDirectory.resolve("key.pem");
        try {
            return Files.exists(file)
                    ? new Ed25519().signer(KeyFiles.readPrivate(file)).publicKey()
                    : ClusterDirectory.createKeyDirectory(adminDirectory, new SecureRandom());
        } catch (IOException e) {
            throw CliException.usage("cannot create " + adminDirectory + " for the administrator's key: " + e, e);
        }
    }
}
