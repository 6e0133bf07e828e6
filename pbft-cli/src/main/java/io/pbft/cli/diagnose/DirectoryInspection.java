package io.pbft.cli.diagnose;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ConfigException;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.replica.journal.JournalContents;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.files.CopyDetector;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.RejoinMarker;
import io.pbft.replica.server.net.ReplicaIdentity;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * The readable content of a stopped replica's data directory. Every binding journal entry is decoded and verified. Problems are
 * listed, and the remaining content is still reported.
 *
 * @param view the last view that the replica entered
 * @param requestedView the target of an unfinished view change, or {@code view} if there is none
 * @param stableCheckpoint the certificate of the last stable checkpoint
 * @param entryRangesByKind the journal entries, summarized by kind
 * @param checkpoints the replica's own CHECKPOINTs
 * @param rejoining whether the replica is rejoining and may not vote yet
 * @param neverStarted whether the replica has never run
 * @param corruptions one message per problem
 * @param promisesLost whether the replica can start only with --rejoin
 */
public record DirectoryInspection(
        long view,
        long requestedView,
        CheckpointCertificate stableCheckpoint,
        Map<Kind, EntryRange> entryRangesByKind,
        List<Checkpoint> checkpoints,
        SegmentJournal.JournalSummary journal,
        LmdbStateStore.StateSummary state,
        boolean rejoining,
        boolean neverStarted,
        List<String> corruptions,
        boolean promisesLost) {
    private static final int VERIFIER_CACHE_ENTRIES = 10_000;

    /** The number of entries of one kind, and their lowest and highest sequence numbers. */
    public record EntryRange(int entries, long first, long last) {
        private EntryRange with(long seq) {
            return new EntryRange(entries + 1, Math.min(first, seq), Math.max(last, seq));
        }
    }

    /**
     * Inspects the data directory of replica {@code id} without modifying it.
     *
     * @throws io.pbft.protocol.ConfigException if the path is not a directory
     * @throws io.pbft.checkpoint.StorageFailure if the replica is running or the directory cannot be read
     */
    public static DirectoryInspection of(ClusterConfig cluster, int id, ReplicaFolder folder) {
        DirectoryMarkers.requireDirectory(folder);
        SegmentJournal.JournalSummary journal = SegmentJournal.inspect(folder.path());
        LmdbStateStore.StateSummary state = LmdbStateStore.inspect(folder.path());
        JournalContents contents = verify(journal.entries(), folder.newest(cluster), id);
        long view =
                contents.newView().map(entered -> entered.statement().view()).orElse(0L);
        Map<Kind, EntryRange> ranges = new EnumMap<>(Kind.class);
        EntryRange none = new EntryRange(0, Long.MAX_VALUE, 0);
        for (JournalEntry entry : journal.entries()) {
            ranges.put(entry.kind(), ranges.getOrDefault(entry.kind(), none).with(entry.seq()));
        }
        List<String> damages = new ArrayList<>(journal.problems());
        contents.problems().forEach(problem -> damages.add(problem.toString()));
        damages.addAll(state.problems());
        boolean neverStarted = DirectoryMarkers.hasNeverStarted(folder);
        boolean gone = !neverStarted && !SegmentJournal.exists(folder.path());
        if (gone) {
            damages.add(folder.path() + ": there is no journal, and the replica is not marked as new");
        }
        boolean incomplete = DirectoryMarkers.isJournalIncomplete(folder);
        if (incomplete) {
            damages.add(folder.journal() + ": the replica halted, because its peers have votes that are missing here");
        }
        return new DirectoryInspection(
                view,
                Math.max(
                        view,
                        contents.viewChange()
                                .map(left -> left.statement().view())
                                .orElse(0L)),
                contents.lastStable(),
                ranges,
                contents.checkpoints(),
                journal,
                state,
                new RejoinMarker(folder).isSet(),
                neverStarted,
                damages,
                gone
                        || incomplete
                        || (journal.votesLost() && !journal.unreadable())
                        || !contents.problems().isEmpty());
    }

    /**
     * Checks that the replica could start with the key in its data directory.
     *
     * @throws io.pbft.protocol.ConfigException if the key does not belong to the replica
     * @throws io.pbft.crypto.KeyFiles.KeyFileException if the key file is unusable
     */
    public static void requireKey(ClusterConfig cluster, int id, ReplicaFolder folder) {
        ReplicaIdentity.requireKey(folder.newest(cluster), id, folder);
    }

    /**
     * Returns whether the replica has run in this directory, and nothing there calls for a rejoin.
     *
     * @throws io.pbft.checkpoint.StorageFailure if the replica is running or the directory cannot be read
     */
    public static boolean hasIntactOriginalJournal(ClusterConfig cluster, int id, ReplicaFolder folder) {
        if (!SegmentJournal.exists(folder.path())) {
            return false;
        }
        DirectoryInspection found = of(cluster, id, folder);
        return (!found.promisesLost() || found.isConfigMismatch(id, folder))
                && !found.journal().unreadable()
                && !found.rejoining()
                && !DirectoryMarkers.awaitsFirstStart(folder)
                && !new CopyDetector(folder).isCopy();
    }

    /** Returns whether an intact journal only looks corrupt, because {@code cluster.json} was edited since the last start. */
    boolean isConfigMismatch(int id, ReplicaFolder folder) {
        try {
            return promisesLost
                    && !of(ClusterConfig.read(folder.lastCluster(), new Ed25519()), id, folder)
                            .promisesLost();
        } catch (ConfigException e) {
            // The stored configuration may have been lost together with the journal.
            return false;
        }
    }

    static String configMismatchAdvice(ReplicaFolder folder) {
        return "Copy cluster.json from a peer, or undo the differences from " + folder.lastCluster()
                + ". Do not use --rejoin";
    }

    private static JournalContents verify(List<JournalEntry> entries, ClusterConfig cluster, int id) {
        VerifierContext context = VerifierContext.of(cluster).withSelf(NodeId.replica(id));
        Verifier known = new Verifier(context, new Ed25519(), VERIFIER_CACHE_ENTRIES);
        Verifier verifier = cluster.administrators().exist() ? known.withClientsInState(client -> List.of()) : known;
        return JournalContents.verify(entries, cluster.era(), id, verifier.forLocalJournal());
    }
}
