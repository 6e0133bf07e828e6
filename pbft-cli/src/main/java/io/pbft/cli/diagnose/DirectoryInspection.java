package io.pbft.cli.diagnose;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.checkpoint.journal.SegmentJournal;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.validation.VerifierContext;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.journal.PromiseSealer;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.disk.RejoinMarker;
import io.pbft.replica.server.files.DirectoryMarkers;
import io.pbft.replica.server.files.EraStore;
import io.pbft.replica.server.net.ReplicaIdentity;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * The readable content of a stopped replica's data directory. Every journal entry is decoded and verified. Problems are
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
        JournalChecker reader = new JournalChecker(new EraStore(folder).newestConfig(cluster), id);
        journal.entries().forEach(reader::checkEntry);
        List<String> damages = new ArrayList<>(journal.problems());
        damages.addAll(reader.corruptions);
        damages.addAll(state.problems());
        boolean neverStarted = DirectoryMarkers.hasNeverStarted(folder);
        boolean gone = !neverStarted && !SegmentJournal.exists(folder.path());
        if (gone) {
            damages.add(folder.path() + ": there is no journal, and the replica is not marked as new");
        }
        return new DirectoryInspection(
                reader.view,
                Math.max(reader.view, reader.requestedView),
                reader.stable,
                reader.entryRangesByKind,
                reader.checkpoints,
                journal,
                state,
                new RejoinMarker(folder).isSet(),
                neverStarted,
                damages,
                gone || (journal.votesLost() && !journal.unreadable()) || !reader.corruptions.isEmpty());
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

    /** Verifies and summarizes journal entries. */
    private static final class JournalChecker {
        private final NodeId self;
        private final Verifier verifier;
        private final EnumMap<Kind, EntryRange> entryRangesByKind = new EnumMap<>(Kind.class);
        private final List<Checkpoint> checkpoints = new ArrayList<>();
        private final List<String> corruptions = new ArrayList<>();
        private final Era era;
        private CheckpointCertificate stable;
        private long view;
        private long requestedView;

        JournalChecker(ClusterConfig cluster, int id) {
            this.self = NodeId.replica(id);
            this.era = cluster.era();
            this.stable = era.base();
            Verifier known =
                    new Verifier(VerifierContext.of(cluster).withSelf(self), new Ed25519(), VERIFIER_CACHE_ENTRIES);
            this.verifier = (cluster.administrators().exist() ? known.withClientsInState(client -> List.of()) : known)
                    .forLocalJournal();
        }

        void checkEntry(JournalEntry entry) {
            EntryRange none = new EntryRange(0, Long.MAX_VALUE, 0);
            entryRangesByKind.put(
                    entry.kind(),
                    entryRangesByKind.getOrDefault(entry.kind(), none).with(entry.seq()));
            String name = entry.describe();
            try {
                verifyEntry(entry)
                        .ifPresent(rejected -> corruptions.add(name + " does not verify: " + rejected.reason()));
            } catch (MalformedMessage | ClassCastException e) {
                corruptions.add(name + " is not what this kind of entry holds: " + e.getMessage());
            }
        }

        /** Entries from earlier eras are no longer binding and are not verified. */
        private Optional<VerifierResult.Rejected> verifyEntry(JournalEntry entry) {
            switch (entry.kind()) {
                case STABLE -> {
                    CheckpointCertificate found = Codec.decodeCheckpointCertificate(entry.content());
                    if (found.seq() <= era.base().seq() && era.number() > 0) {
                        return Optional.empty();
                    }
                    stable = found;
                    return verifier.verify(found);
                }
                case PREPARED -> {
                    PreparedCertificate certificate = Codec.decodePreparedCertificate(entry.content());
                    return Era.of(certificate.view()) < era.number() ? Optional.empty() : verifier.verify(certificate);
                }
                case OUTCOME -> {
                    if (!entry.equals(PromiseSealer.outcomeEntry(OutcomeRecord.of(entry.content())))) {
                        corruptions.add(entry.describe() + " does not match its digest");
                    }
                    return Optional.empty();
                }
                case CONFIRMED -> {
                    OutcomeCertificate certificate = Codec.decodeOutcomeCertificate(entry.content());
                    return certificate.seq() <= era.base().seq() ? Optional.empty() : verifier.verify(certificate);
                }
                case RESERVED -> {
                    Reservation.decode(entry.content());
                    return Optional.empty();
                }
                case NEW_VIEW, VIEW_CHANGE, CHECKPOINT, PROPOSAL, PREPARE, COMMIT -> {
                    return verifyMessage(Codec.decode(entry.content()));
                }
            }
            throw new IllegalStateException("unknown journal entry kind: " + entry.kind());
        }

        private Optional<VerifierResult.Rejected> verifyMessage(Message message) {
            if (Era.of(message) < era.number()) {
                return Optional.empty();
            }
            if (message instanceof Signed<?> signed) {
                if (signed.statement() instanceof NewView newView) {
                    view = newView.view();
                } else if (signed.statement() instanceof ViewChange viewChange) {
                    requestedView = viewChange.view();
                } else if (signed.statement() instanceof Checkpoint checkpoint) {
                    checkpoints.add(checkpoint);
                }
            }
            return verifier.verify(self, message) instanceof VerifierResult.Rejected rejected
                    ? Optional.of(rejected)
                    : Optional.empty();
        }
    }
}
