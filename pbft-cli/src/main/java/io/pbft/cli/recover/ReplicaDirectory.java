package io.pbft.cli.recover;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.DurableFile;
import io.pbft.replica.server.ReplicaFolder;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * Rebuilds the cluster directory of a stopped replica. An intruder may have written anything there, so this class never
 * reads a file's content or follows a symbolic link. The caller ensures that no process of the replica is running.
 */
record ReplicaDirectory(Path path, int id) {
    private static final String QUARANTINE = "quarantine-";
    private static final String CONFIG = "cluster.json";

    private ReplicaFolder replica() {
        return ReplicaFolder.of(path, id);
    }

    /** Deletes the data that earlier recoveries quarantined. Anything that belongs to a different replica is retained. */
    void deleteQuarantined() throws IOException {
        for (Path quarantine : list(path, QUARANTINE + "*")) {
            if (Files.isDirectory(quarantine, LinkOption.NOFOLLOW_LINKS)) {
                for (Path own : list(quarantine, "{" + CONFIG + "*,replica-" + id + ",replica-" + id + ".pack}")) {
                    deleteTree(own);
                }
                if (list(quarantine, "*").isEmpty()) {
                    Files.delete(quarantine);
                }
            }
        }
    }

    /**
     * Quarantines every file that the replica reads at startup, and creates a data directory without a key, journal or
     * state. The replica cannot start until {@link #installKey} is called, so this method may be repeated until then.
     */
    void rebuild(ClusterConfig cluster, List<Path> linkFiles) throws IOException {
        Path quarantine =
                Files.createTempDirectory(path, QUARANTINE + cluster.era().number() + "-");
        // A replica also adopts a later era from the directories of its neighbors, so those must go as well.
        for (Path entry : list(path, "{" + CONFIG + "*,replica-*}")) {
            Files.move(entry, quarantine.resolve(entry.getFileName()));
        }
        ReplicaFolder replica = replica();
        Files.createDirectory(
                replica.path(), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        for (Path link : linkFiles) {
            DurableFile.write(replica.path().resolve(link.getFileName()), Files.readAllBytes(link));
        }
        replica.keepFirstCluster(cluster);
        // The new key has never signed anything, so an empty journal is a complete record of its votes.
        replica.markNew();
        DurableFile.write(path.resolve(CONFIG), cluster.toJson().getBytes(StandardCharsets.UTF_8));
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
        List<Path> files = list(replica.path(), "*");
        files.addAll(List.of(replica.path(), path.resolve(CONFIG)));
        for (Path file : files) {
            PosixFileAttributeView view =
                    Files.getFileAttributeView(file, PosixFileAttributeView.class, LinkOption.NOFOLLOW_LINKS);
            if (!view.getOwner().equals(owner.owner())) {
                view.setOwner(owner.owner());
                view.setGroup(owner.group());
            }
        }
    }

    /** Returns the data directories of other replicas, which a recovery would quarantine. */
    List<Path> neighbors() throws IOException {
        return list(path, "replica-*").stream()
                .filter(entry ->
                        Files.isDirectory(entry) && !entry.equals(replica().path()))
                .toList();
    }

    private static List<Path> list(Path directory, String glob) throws IOException {
        List<Path> found = new ArrayList<>();
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory, glob)) {
            entries.forEach(found::add);
        }
        return found;
    }

    private static void deleteTree(Path root) throws IOException {
        try (Stream<Path> tree = Files.walk(root)) {
            for (Path entry : tree.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(entry);
            }
        } catch (UncheckedIOException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
