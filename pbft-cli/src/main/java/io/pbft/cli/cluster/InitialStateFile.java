package io.pbft.cli.cluster;

import io.pbft.checkpoint.io.CopyOnWrite;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.CliException;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;

/**
 * Distributes the state from which a restored or imported cluster starts. The file accompanies the public packs, and need not
 * be trusted, because a replica checks it against the root in its configuration.
 */
public final class InitialStateFile {
    private static final int COPY_CHUNK_BYTES = 1 << 20;

    private InitialStateFile() {}

    /** Returns a name that differs between restores, so that a replica does not install the file of an earlier attempt. */
    public static String name(ClusterConfig cluster) {
        return "initial-" + cluster.era().base().seq() + ".state";
    }

    /** Returns the file that stores the state of a replica. */
    public static Path of(ReplicaFolder replica) {
        return replica.state().resolve("data.mdb");
    }

    /** Creates a replica's directory from the file next to its pack. The directory appears only if the copy is complete. */
    static void install(Path pack, ClusterConfig cluster, ReplicaFolder replica) {
        Path file = pack.resolveSibling(name(cluster));
        Path staging =
                replica.path().resolveSibling("unpacking-" + replica.path().getFileName());
        try {
            copy(file, new ReplicaFolder(staging));
            DurableFiles.rename(staging, replica.path());
        } catch (IOException e) {
            throw CliException.usage(
                    "Cannot install the cluster's initial state " + file + ": " + Phrases.describeFileError(e)
                            + ". Copy that file from the directory of the packs, check that " + replica.path()
                            + " has space for it, and retry.",
                    e);
        }
    }

    /** Avoids {@link Files#copy}, which may share the blocks of the two files, so that overwriting them needs space. */
    public static void copy(Path file, ReplicaFolder replica) throws IOException {
        try (FileChannel from = FileChannel.open(file)) {
            DurableFiles.createDirectories(
                    replica.path(), PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
            CopyOnWrite.disable(DurableFiles.createDirectories(replica.state()));
            Files.deleteIfExists(of(replica));
            try (FileChannel to =
                    DurableFiles.openPrivate(of(replica), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
                ByteBuffer chunk = ByteBuffer.allocateDirect(COPY_CHUNK_BYTES);
                while (from.read(chunk) >= 0 || chunk.position() > 0) {
                    to.write(chunk.flip());
                    chunk.compact();
                }
                to.force(true);
            }
        }
        DurableFiles.syncDirectory(replica.state());
    }
}
