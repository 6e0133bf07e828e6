package io.pbft.replica.journal;

import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.checkpoint.journal.Journal;
import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.store.StateStore;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Config;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import io.pbft.replica.core.replicated.SystemEntry;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Restores a replica's promises from its journal. The disk is not trusted: every entry is decoded and checked against
 * its key, and all signatures and certificates are verified again. If an entry fails these checks, the replica does not
 * start, because it must never treat a corrupt promise as one that it did not make. A state that is older than the
 * stable checkpoint is not corruption; the core fetches the missing state.
 *
 * <p>Not thread-safe. Each instance is used once.
 */
public final class JournalRecovery {
    private final NodeId self;
    private final Verifier verifier;
    private final String journalLocation;

    private final Era era;
    private CheckpointCertificate stableCheckpoint;
    private @Nullable Signed<NewView> newView;
    private @Nullable Signed<ViewChange> viewChange;
    private final List<ProposedBatch> prePrepares = new ArrayList<>();
    private final List<PreparedCertificate> preparedCertificates = new ArrayList<>();
    private final List<Signed<Prepare>> prepares = new ArrayList<>();
    private final List<Signed<Commit>> commits = new ArrayList<>();
    private final List<Signed<Checkpoint>> checkpoints = new ArrayList<>();

    private final List<OutcomeRecord> outcomes = new ArrayList<>();
    private final List<OutcomeCertificate> outcomeCertificates = new ArrayList<>();
    private Reservation reservation = Reservation.NONE;

    private JournalRecovery(Config config, Verifier verifier, String journalLocation) {
        this.self = NodeId.replica(config.self());
        this.era = config.era();
        this.stableCheckpoint = era.base();
        this.verifier = verifier;
        this.journalLocation = journalLocation;
    }

    /**
     * Loads and verifies the journal, skipping entries that the stable checkpoint has made obsolete.
     *
     * @param place the location of the journal, for error messages
     * @param rejoining passed through to {@link Recovered}
     * @throws StorageFailure if the journal contains an entry that this replica cannot have written
     */
    public static Recovered recover(
            Config config, Journal journal, StateStore store, Verifier verifier, String place, boolean rejoining) {
        // The journal of a later release could look corrupt, so this check comes first.
        List<StateView.Entry> system = knownSystemEntries(store);
        JournalRecovery recovery = new JournalRecovery(config, verifier, place);
        List<JournalEntry> entries = journal.load();
        entries.stream()
                .filter(entry -> entry.kind() == JournalEntry.Kind.STABLE)
                .forEach(recovery::restoreEntry);
        entries.stream().filter(recovery::isNeeded).forEach(recovery::restoreEntry);
        Optional<Signed<NewView>> newView = Optional.ofNullable(recovery.newView);
        CheckpointCertificate last = Recovered.lastStable(recovery.stableCheckpoint, newView);
        store.markCertified(last.seq(), last.state());
        return new Recovered(
                recovery.stableCheckpoint,
                newView,
                Optional.ofNullable(recovery.viewChange),
                recovery.prePrepares,
                recovery.preparedCertificates,
                recovery.prepares,
                recovery.commits,
                recovery.checkpoints,
                recovery.reservation,
                store.durableSeq(),
                store.durableRoot(),
                system,
                rejoining,
                store.hasCheckpoint(last.seq()),
                Optional.empty(),
                new OutcomeHistory(recovery.outcomes, recovery.outcomeCertificates));
    }

    /**
     * Returns the starting point for a running replica that has reached an era boundary. It consists of the new era's
     * initial state and no promises, because earlier journal entries are not binding in the new era.
     */
    public static Recovered atEraBoundary(Config config, StateStore store, boolean rejoining) {
        CheckpointCertificate base = config.era().base();
        store.markCertified(base.seq(), base.state());
        return new Recovered(
                base,
                Optional.empty(),
                Optional.empty(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                List.of(),
                Reservation.NONE,
                store.durableSeq(),
                store.durableRoot(),
                knownSystemEntries(store),
                rejoining,
                store.hasCheckpoint(base.seq()),
                Optional.empty(),
                OutcomeHistory.EMPTY);
    }

    private static List<StateView.Entry> knownSystemEntries(StateStore store) {
        List<StateView.Entry> system = store.systemEntries();
        SystemEntry.requireKnown(system);
        return system;
    }

    /**
     * Entries from earlier eras are skipped, because they are no longer binding and were signed for a different era.
     */
    private boolean isNeeded(JournalEntry entry) {
        return switch (entry.kind()) {
            case STABLE -> false;
            case VIEW_CHANGE, NEW_VIEW, RESERVED -> true;
            case OUTCOME, CONFIRMED -> entry.seq() > stableCheckpoint.seq();
            case CHECKPOINT ->
                entry.seq() >= stableCheckpoint.seq()
                        && entry.seq() > era.base().seq();
            case PROPOSAL, PREPARED, PREPARE, COMMIT ->
                entry.seq() > stableCheckpoint.seq() && isOfCurrentEra(entry, entry.view());
        };
    }

    private boolean isOfCurrentEra(JournalEntry entry, long view) {
        if (Era.of(view) > era.number()) {
            throw corruptionFailure(
                    entry.describe(),
                    "it belongs to era " + Era.of(view) + " of the cluster, and this replica was started in era "
                            + era.number());
        }
        return Era.of(view) == era.number();
    }

    private void restoreEntry(JournalEntry entry) {
        try {
            switch (entry.kind()) {
                case STABLE -> restoreStable(entry);
                case RESERVED -> {
                    Reservation found = Reservation.decode(entry.content());
                    reservation = isOfCurrentEra(entry, found.view()) ? found : reservation;
                }
                case VIEW_CHANGE -> {
                    if (isOfCurrentEra(
                            entry,
                            decodeSigned(entry).as(ViewChange.class).statement().view())) {
                        viewChange = decodeOwnMessage(entry, ViewChange.class);
                    }
                }
                case NEW_VIEW -> {
                    Signed<NewView> found = decodeSigned(entry).as(NewView.class);
                    if (isOfCurrentEra(entry, found.statement().view())) {
                        newView = found;
                        requireVerified(entry, found);
                    }
                }
                case OUTCOME -> restoreOutcome(entry);
                case CONFIRMED -> restoreOutcomeCertificate(entry);
                case PROPOSAL -> restorePrePrepare(entry);
                case PREPARED -> restorePrepared(entry);
                case PREPARE -> {
                    Signed<Prepare> vote = decodeOwnMessage(entry, Prepare.class);
                    requireSeqAndView(
                            entry, vote.statement().seq(), vote.statement().view());
                    prepares.add(vote);
                }
                case COMMIT -> {
                    Signed<Commit> vote = decodeOwnMessage(entry, Commit.class);
                    requireSeqAndView(
                            entry, vote.statement().seq(), vote.statement().view());
                    commits.add(vote);
                }
                case CHECKPOINT -> {
                    Signed<Checkpoint> vote = decodeOwnMessage(entry, Checkpoint.class);
                    requireSeqAndView(entry, vote.statement().seq(), 0);
                    checkpoints.add(vote);
                }
            }
        } catch (MalformedMessage | ClassCastException e) {
            throw corruptionFailure(entry.describe(), "it is not what this kind of entry holds: " + e.getMessage());
        }
    }

    private void restoreStable(JournalEntry entry) {
        CheckpointCertificate found = Codec.decodeCheckpointCertificate(entry.content());
        if (found.seq() > era.base().seq() || era.number() == 0) {
            stableCheckpoint = found;
            requireAccepted(entry, verifier.verify(found));
        }
    }

    private void restorePrePrepare(JournalEntry entry) {
        ProposedBatch proposed = decodeMessage(entry, ProposedBatch.class);
        PrePrepare header = proposed.prePrepare().statement();
        requireSeqAndView(entry, header.seq(), header.view());
        requireVerified(entry, proposed);
        prePrepares.add(proposed);
    }

    private void restoreOutcome(JournalEntry entry) {
        OutcomeRecord outcome = OutcomeRecord.of(entry.content());
        requireSeqAndView(
                entry, outcome.seq(), PromiseSealer.outcomeEntry(outcome).view());
        outcomes.add(outcome);
    }

    private void restoreOutcomeCertificate(JournalEntry entry) {
        OutcomeCertificate certificate = Codec.decodeOutcomeCertificate(entry.content());
        requireSeqAndView(entry, certificate.seq(), 0);
        requireAccepted(entry, verifier.verify(certificate));
        outcomeCertificates.add(certificate);
    }

    private void restorePrepared(JournalEntry entry) {
        PreparedCertificate certificate = Codec.decodePreparedCertificate(entry.content());
        requireSeqAndView(entry, certificate.seq(), certificate.view());
        requireAccepted(entry, verifier.verify(certificate));
        preparedCertificates.add(certificate);
    }

    private <S extends Statement> Signed<S> decodeOwnMessage(JournalEntry entry, Class<S> kind) {
        Signed<S> signed = decodeSigned(entry).as(kind);
        if (!signed.statement().signer().equals(self)) {
            throw corruptionFailure(
                    entry.describe(), "it is " + signed.statement().signer() + "'s, not this replica's own");
        }
        requireVerified(entry, signed);
        return signed;
    }

    private void requireVerified(JournalEntry entry, Message message) {
        if (verifier.verify(self, message) instanceof VerifierResult.Rejected rejected) {
            requireAccepted(entry, Optional.of(rejected));
        }
    }

    private void requireAccepted(JournalEntry entry, Optional<VerifierResult.Rejected> rejected) {
        rejected.ifPresent(reason -> {
            throw corruptionFailure(
                    entry.describe(), "it does not verify: " + reason.reason() + ", " + reason.detail());
        });
    }

    private void requireSeqAndView(JournalEntry entry, long seq, long view) {
        if (entry.seq() != seq || entry.view() != view) {
            throw corruptionFailure(
                    entry.describe(), "it is about sequence number " + seq + " in view " + Era.text(view));
        }
    }

    private static Signed<?> decodeSigned(JournalEntry entry) {
        return decodeMessage(entry, Signed.class);
    }

    private static <M extends Message> M decodeMessage(JournalEntry entry, Class<M> kind) {
        return kind.cast(Codec.decode(entry.content()));
    }

    private StorageFailure corruptionFailure(String subject, String reason) {
        return StorageFailure.damaged(
                Part.JOURNAL,
                "the journal " + journalLocation + " is damaged: " + subject + ": " + reason
                        + "; its promises may be lost, so this replica must not vote from it. If you have downgraded"
                        + " pbft, the journal may be intact, so first install the newer release again. Otherwise check"
                        + " the disk's health, then start the replica once with --rejoin, while its peers are healthy");
    }
}
