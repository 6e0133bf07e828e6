package io.pbft.replica.server.files;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Marker files that record that this replica lost its journal and may not vote yet. They are created before the new
 * journal, and removed only when the checkpoint from which the replica votes is durable. Without them, a replica that
 * crashes while rejoining and restarts normally would treat its new journal as complete and could vote twice (rule:
 * lost disk).
 *
 * <p>There are two markers, one next to the journal directory and one inside it. Either is sufficient, so losing a
 * single file cannot enable voting. Quarantining the journal removes the second marker, so call {@link #set} again
 * afterwards.
 *
 * <p>Not thread-safe.
 */
public final class RejoinMarker {
    private final List<Path> files;

    public RejoinMarker(ReplicaFolder folder) {
        this.files = List.of(folder.rejoining(), folder.journal().resolve("rejoining"));
    }

    public boolean isSet() {
        return files.stream().anyMatch(Files::exists);
    }

    /**
     * Creates both markers durably.
     *
     * @throws StorageFailure if a marker cannot be written
     */
    public void set() {
        for (Path file : files) {
            DurableFile.createMarker(file);
        }
    }

    /** Removes both markers. If one survives a crash, the replica rejoins again, which is slow but safe. */
    public void remove() {
        for (Path file : files) {
            DurableFile.delete(file);
        }
    }
}
