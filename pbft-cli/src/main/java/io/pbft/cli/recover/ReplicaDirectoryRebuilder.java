package io.pbft.cli.recover;

import io.pbft.checkpoint.io.Directories;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.DurableFile;
import io.pbft.replica.server.files.ProofFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Rebuilds the cluster directory of a stopped replica. An intruder may have written anything there, so this class never
 * reads a file's content or follows a symbolic link. The caller ensures that no process of the replica is running.
 *
 * @param prunedEntries the number of ledger entries that the operator has pruned
 */
record ReplicaDirectoryRebuilder(Path path, int id, long prunedEntries) {
    private static final Logger LOG = LoggerFactory.getLogger(ReplicaDirectoryRebuilder.class);
    private static final String QUARANTINE_PREFIX = "quarantine-";
    private static final String CONFIG_FILE_NAME = "cluster.json";

    ReplicaDirectoryRebuilder(Path path, int id) {
        this(path, id, 0);
    }

    private ReplicaFolder replica() {
        return ReplicaFolder.of(path, id);
    }

    /**
     * Deletes the replica's data that earlier recoveries quarantined. Other files are retained, because they may be the
     * operator's. An intruder can create files that are hard to delete, so a failure affects only one directory.
     */
    void deleteQuarantined() throws IOException {
        String ownFilesGlob = "{" + CONFIG_FILE_NAME + "*,replica-" + id + ",replica-" + id + ".pack}";
        forEach(path, QUARANTINE_PREFIX + "*", quarantine -> {
            if (Files.isDirectory(quarantine, LinkOption.NOFOLLOW_LINKS)) {
                try {
                    forEach(quarantine, ownFilesGlob, Directories::delete);
                    if (isEmpty(quarantine)) {
                        Files.delete(quarantine);
                    }
                } catch (IOException e) {
                    // The exception contains file names that an intruder chose, which could forge log lines.
                    LOG.warn(
                            "Cannot delete a quarantine directory in {}: {}. Delete it with rm -rf",
                            path,
                            e.getClass().getSimpleName());
                }
            }
        });
    }

    /**
     * Quarantines every file that the replica reads at startup, and creates a data directory without a key, journal or
     * state. The replica cannot start until {@link #installKey} is called, so this method may be repeated until then.
     *
     * @param first an earlier configuration from which the links lead to {@code cluster}. A backup of the era's first
     *     checkpoint needs it, because the previous era signed that checkpoint
     */
    void rebuild(ClusterConfig first, ClusterConfig cluster, ProofFiles proofs) throws IOException {
        Path quarantine = Files.createTempDirectory(
                path, QUARANTINE_PREFIX + cluster.era().number() + "-");
        // A replica also adopts a later era from the directories of its neighbors, so those must go as well.
        // If this is the home directory of the replica's user, programs also load hidden files such as .ssh and .cache.
        forEach(
                path,
                "{" + CONFIG_FILE_NAME + "*,replica-*,.*}",
                entry -> Files.move(entry, quarantine.resolve(entry.getFileName())));
        // An fsync for each entry would let an intruder delay the recovery for hours.
        DurableFiles.syncDirectory(quarantine);
        ReplicaFolder replica = replica();
        DurableFiles.createPrivateDirectory(replica.path());
        proofs.copyTo(replica.path(), cluster.era().number());
        PosixFileAttributes owner = Files.readAttributes(path, PosixFileAttributes.class);
        LedgerCarryOver.move(ReplicaFolder.of(quarantine, id), replica, owner);
        LedgerCarryOver.markPruned(replica, prunedEntries, owner);
        replica.keepFirstCluster(first);
        // The new key has never signed anything, so an empty journal is a complete record of its votes.
        replica.markNew();
        DurableFile.write(path.resolve(CONFIG_FILE_NAME), cluster.toJson().getBytes(StandardCharsets.UTF_8));
    }

    /** Adds the key to the rebuilt directory, and gives all new files to the owner of the cluster directory. */
    void installKey(Bytes privateKey) throws IOException {
        ReplicaFolder replica = replica();
        if (!Files.isDirectory(replica.path(), LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(replica.path() + " is no longer a directory");
        }
        if (!Files.exists(replica.key(), LinkOption.NOFOLLOW_LINKS)) {
            KeyFiles.writePrivate(replica.key(), privateKey);
        }
        PosixFileAttributes owner = Files.readAttributes(path, PosixFileAttributes.class);
        EntryAction handOver = file -> {
            PosixFileAttributeView view =
                    Files.getFileAttributeView(file, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
            if (!view.getOwner().equals(owner.owner())) {
                view.setOwner(owner.owner());
                view.setGroup(owner.group());
            }
        };
        forEach(replica.path(), "*", handOver);
        handOver.accept(replica.path());
        handOver.accept(path.resolve(CONFIG_FILE_NAME));
    }

    /** Returns the data directories of other replicas, which a recovery would quarantine. */
    List<Path> otherReplicaDirectories() throws IOException {
        return list(path, "replica-*").stream()
                .filter(entry ->
                        Files.isDirectory(entry) && !entry.equals(replica().path()))
                .toList();
    }

    /** Returns whether the data directory is a symbolic link or mount point, which a recovery cannot replace in place. */
    boolean isLinkOrMountPoint() throws IOException {
        Path data = replica().path();
        return Files.isSymbolicLink(data) || !Files.getFileStore(data).equals(Files.getFileStore(path));
    }

    private static List<Path> list(Path directory, String glob) throws IOException {
        List<Path> found = new ArrayList<>();
        forEach(directory, glob, found::add);
        return found;
    }

    private interface EntryAction {
        void accept(Path entry) throws IOException;
    }

    /** Visits one entry at a time, because an intruder can create more files than fit in the agent's heap. */
    private static void forEach(Path directory, String glob, EntryAction action) throws IOException {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, glob)) {
            for (Path entry : entries) {
                action.accept(entry);
            }
        } catch (DirectoryIteratorException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private static boolean isEmpty(Path directory) throws IOException {
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
            return !entries.iterator().hasNext();
        }
    }
}
