package io.pbft.replica.server;

import io.pbft.protocol.ConfigException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Internal: reads and writes the marker files that record the condition of a {@link ReplicaFolder}. */
public final class FolderMarkers {
    private FolderMarkers() {}

    /** Returns whether the replica has never started. */
    public static boolean isNew(ReplicaFolder folder) {
        return Files.exists(folder.neverStarted());
    }

    /** Records that the replica has started. */
    public static void setStarted(ReplicaFolder folder) {
        DurableFile.delete(folder.neverStarted());
    }

    /** Returns whether the state is marked as corrupt. */
    public static boolean isStateDamaged(ReplicaFolder folder) {
        return Files.exists(stateDamaged(folder));
    }

    /** Sets or clears the marker for a corrupt state. */
    public static void setStateDamaged(ReplicaFolder folder, boolean damaged) {
        if (damaged) {
            DurableFile.make(stateDamaged(folder));
        } else {
            DurableFile.delete(stateDamaged(folder));
        }
    }

    /** Records that the joining replica reports having the state, after which it may become a member. */
    public static void setReady(ReplicaFolder folder) {
        DurableFile.make(folder.ready());
    }

    /**
     * Returns whether the replica is marked as joining but not as ready. A replica cannot become a member
     * without being ready. If it is a member nevertheless, this directory is a stale copy, and the replica may already
     * have voted from a different one.
     */
    public static boolean isJoiningButNotReady(ReplicaFolder folder) {
        return Files.exists(folder.joins()) && !Files.exists(folder.ready());
    }

    /**
     * Checks that the directory exists.
     *
     * @throws ConfigException if the path is not a directory
     */
    public static void requireFolder(ReplicaFolder folder) {
        Path path = folder.path();
        if (!Files.isDirectory(path)) {
            throw new ConfigException(
                    path.toString(),
                    "",
                    Files.exists(path)
                            ? "expected a replica's data directory, found a file"
                            : "no such directory; create it with pbft init, or copy it from the machine"
                                    + " where pbft init was run");
        }
    }

    private static Path stateDamaged(ReplicaFolder folder) {
        return folder.path().resolve("state.damaged");
    }
}
