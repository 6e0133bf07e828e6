package io.pbft.replica.server.files;

import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.protocol.ConfigException;
import io.pbft.replica.server.ReplicaFolder;
import java.nio.file.Files;
import java.nio.file.Path;

/** Internal: reads and writes the marker files that record the condition of a {@link ReplicaFolder}. */
public final class DirectoryMarkers {
    private DirectoryMarkers() {}

    /** Returns whether the replica has never started. */
    public static boolean hasNeverStarted(ReplicaFolder folder) {
        return Files.exists(folder.neverStartedMarker());
    }

    /** Also recognizes a directory of {@code pbft restore}, which has a journal but none of the files that every start writes. */
    public static boolean awaitsFirstStart(ReplicaFolder folder) {
        return hasNeverStarted(folder)
                || (Files.notExists(folder.terms())
                        && Files.notExists(folder.lastCluster())
                        && SegmentJournal.exists(folder.path()));
    }

    /** Records that the replica has started. */
    public static void setStarted(ReplicaFolder folder) {
        DurableFile.delete(folder.neverStartedMarker());
    }

    /** Returns whether the state is marked as corrupt. */
    public static boolean isStateCorrupt(ReplicaFolder folder) {
        return Files.exists(corruptStateMarker(folder));
    }

    /** Sets or clears the marker for a corrupt state. */
    public static void setStateCorrupt(ReplicaFolder folder, boolean damaged) {
        if (damaged) {
            DurableFile.createMarker(corruptStateMarker(folder));
        } else {
            DurableFile.delete(corruptStateMarker(folder));
        }
    }

    /** Returns whether the replica has halted because its journal lacks votes, and has not started a rejoin since. */
    public static boolean isJournalIncomplete(ReplicaFolder folder) {
        return Files.exists(incompleteJournalMarker(folder));
    }

    /** Sets or clears the marker for a journal that lacks votes. */
    public static void setJournalIncomplete(ReplicaFolder folder, boolean incomplete) {
        if (incomplete) {
            DurableFile.createMarker(incompleteJournalMarker(folder));
        } else {
            DurableFile.delete(incompleteJournalMarker(folder));
        }
    }

    /** Records that the joining replica reports having the state, after which it may become a member. */
    public static void markLearnerReady(ReplicaFolder folder) {
        DurableFile.createMarker(folder.readyMarker());
    }

    /**
     * Returns whether the replica is marked as joining but not as ready. A replica cannot become a member
     * without being ready. If it is a member nevertheless, this directory is a stale copy, and the replica may already
     * have voted from a different one.
     */
    public static boolean isJoiningButNotReady(ReplicaFolder folder) {
        return Files.exists(folder.joiningMarker()) && !Files.exists(folder.readyMarker());
    }

    /**
     * Checks that the directory exists.
     *
     * @throws ConfigException if the path is not a directory
     */
    public static void requireDirectory(ReplicaFolder folder) {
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

    /** Records the era in which the replica has finished a rejoin. */
    public static void markRejoined(ReplicaFolder folder, long era) {
        DurableFile.createMarker(rejoinedMarker(folder, era));
    }

    /** Returns whether a VIEW-CHANGE from a lost journal may be valid in this era. Any later era makes it obsolete. */
    public static boolean hasRejoined(ReplicaFolder folder, long era) {
        return Files.exists(rejoinedMarker(folder, era));
    }

    private static Path rejoinedMarker(ReplicaFolder folder, long era) {
        return folder.path().resolve("rejoined-in-era-" + era);
    }

    private static Path incompleteJournalMarker(ReplicaFolder folder) {
        return folder.journal().resolve("incomplete");
    }

    private static Path corruptStateMarker(ReplicaFolder folder) {
        return folder.path().resolve("state.damaged");
    }
}
