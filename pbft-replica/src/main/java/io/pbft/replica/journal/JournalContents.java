package io.pbft.replica.journal;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Era;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verifier;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedBatch;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.protocol.validation.VerifierResult;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * Interprets a journal. It skips the entries that the stable checkpoint or a new era has made obsolete, and lists
 * invalid ones as {@link #problems}, so that each caller can apply its own policy on corruption.
 */
public final class JournalContents {
    /** @param description completes a sentence whose subject is the entry */
    public record Problem(JournalEntry entry, String description) {
        @Override
        public String toString() {
            return entry.describe() + " " + description;
        }
    }

    private final Era era;
    private final Optional<NodeId> owner;
    private final Optional<Verifier> verifier;
    private final List<Problem> problems = new ArrayList<>();
    private final List<OutcomeRecord> outcomes = new ArrayList<>();
    private final List<OutcomeCertificate> outcomeCertificates = new ArrayList<>();
    private final List<PreparedCertificate> prepared = new ArrayList<>();
    private final long highestEntrySeq;
    private CheckpointCertificate stable;
    private Optional<Signed<NewView>> newView = Optional.empty();
    private Optional<Signed<ViewChange>> viewChange = Optional.empty();

    final List<ProposedBatch> prePrepares = new ArrayList<>();
    final List<Signed<Prepare>> prepares = new ArrayList<>();
    final List<Signed<Commit>> commits = new ArrayList<>();
    final List<Signed<Checkpoint>> checkpointVotes = new ArrayList<>();
    Reservation reservation = Reservation.NONE;

    private JournalContents(List<JournalEntry> entries, Era era, Optional<NodeId> owner, Optional<Verifier> verifier) {
        this.era = era;
        this.owner = owner;
        this.verifier = verifier;
        this.stable = era.base();
        this.highestEntrySeq =
                entries.stream().mapToLong(JournalEntry::seq).max().orElse(0);
        entries.stream()
                .filter(entry -> entry.kind() == JournalEntry.Kind.STABLE)
                .forEach(this::add);
        entries.stream().filter(this::isNeeded).forEach(this::add);
    }

    /** Reads the journal of any replica, without verifying signatures. */
    public static JournalContents read(List<JournalEntry> entries, Era era) {
        return new JournalContents(entries, era, Optional.empty(), Optional.empty());
    }

    /** Also checks that the votes are those of replica {@code id}, and not a copy of a peer's. */
    public static JournalContents read(List<JournalEntry> entries, Era era, int id) {
        return new JournalContents(entries, era, Optional.of(NodeId.replica(id)), Optional.empty());
    }

    /** Also verifies all signatures and certificates. */
    public static JournalContents verify(List<JournalEntry> entries, Era era, int id, Verifier verifier) {
        return new JournalContents(entries, era, Optional.of(NodeId.replica(id)), Optional.of(verifier));
    }

    public List<Problem> problems() {
        return List.copyOf(problems);
    }

    /** Returns the stable checkpoint that all other entries follow, or the one at which the era starts. */
    public CheckpointCertificate stable() {
        return stable;
    }

    /** Returns {@link #stable}, or a later checkpoint that the NEW-VIEW proves, whose state the replica may lack. */
    public CheckpointCertificate lastStable() {
        return Recovered.lastStable(stable, newView);
    }

    public long highestSeq() {
        return Math.max(highestEntrySeq, lastStable().seq());
    }

    public Optional<Signed<NewView>> newView() {
        return newView;
    }

    public Optional<Signed<ViewChange>> viewChange() {
        return viewChange;
    }

    public List<PreparedCertificate> prepared() {
        return List.copyOf(prepared);
    }

    /** Returns the replica's own CHECKPOINTs, in ascending order. */
    public List<Checkpoint> checkpoints() {
        return checkpointVotes.stream()
                .map(Signed::statement)
                .sorted(Comparator.comparingLong(Checkpoint::seq))
                .toList();
    }

    public OutcomeHistory outcomes() {
        return new OutcomeHistory(outcomes, outcomeCertificates);
    }

    /** Returns the batches whose PRE-PREPARE the replica has sent or accepted, whether or not they were prepared. */
    public List<Batch> proposedBatches() {
        return prePrepares.stream().map(ProposedBatch::batch).toList();
    }

    /** Returns the prepared batch with the highest view for each sequence number, in ascending order. */
    public List<PreparedBatch> batches() {
        Map<Digest, Batch> proposed = new HashMap<>();
        prePrepares.forEach(each -> proposed.put(each.prePrepare().statement().digest(), each.batch()));
        Map<Long, PreparedBatch> bySeq = new TreeMap<>();
        for (PreparedCertificate certificate : prepared) {
            // Only a corrupt journal lacks the batch.
            Batch batch = proposed.get(certificate.digest());
            if (batch != null) {
                bySeq.merge(certificate.seq(), new PreparedBatch(certificate, batch), PreparedBatch::orHigherView);
            }
        }
        return List.copyOf(bySeq.values());
    }

    private boolean isNeeded(JournalEntry entry) {
        return switch (entry.kind()) {
            case STABLE -> false;
            case VIEW_CHANGE, NEW_VIEW, RESERVED -> true;
            case OUTCOME, CONFIRMED -> entry.seq() > stable.seq();
            case CHECKPOINT ->
                entry.seq() >= stable.seq() && entry.seq() > era.base().seq();
            case PROPOSAL, PREPARED, PREPARE, COMMIT ->
                entry.seq() > stable.seq() && isOfCurrentEra(entry, entry.view());
        };
    }

    /** Entries from earlier eras are no longer binding, and were signed for a different era. */
    private boolean isOfCurrentEra(JournalEntry entry, long view) {
        if (Era.of(view) > era.number()) {
            return reject(
                    entry,
                    "belongs to era " + Era.of(view) + " of the cluster, and this replica was started in era "
                            + era.number());
        }
        return Era.of(view) == era.number();
    }

    private void add(JournalEntry entry) {
        try {
            switch (entry.kind()) {
                case STABLE -> {
                    CheckpointCertificate found = Codec.decodeCheckpointCertificate(entry.content());
                    if ((found.seq() > era.base().seq() || era.number() == 0)
                            && passes(entry, by -> by.verify(found))) {
                        stable = found;
                    }
                }
                case RESERVED -> {
                    Reservation found = Reservation.decode(entry.content());
                    reservation = isOfCurrentEra(entry, found.view()) ? found : reservation;
                }
                case VIEW_CHANGE ->
                    viewChange = decode(entry, ViewChange.class)
                            .filter(found ->
                                    isOfCurrentEra(entry, found.statement().view()) && isOwn(entry, found));
                case NEW_VIEW ->
                    newView = decode(entry, NewView.class)
                            .filter(found ->
                                    isOfCurrentEra(entry, found.statement().view()) && isVerified(entry, found));
                case OUTCOME ->
                    Optional.of(OutcomeRecord.of(entry.content()))
                            .filter(found -> entry.equals(PromiseSealer.outcomeEntry(found))
                                    || reject(entry, "does not match its digest"))
                            .ifPresent(outcomes::add);
                case CONFIRMED ->
                    Optional.of(Codec.decodeOutcomeCertificate(entry.content()))
                            .filter(found -> hasKey(entry, found.seq(), 0) && passes(entry, by -> by.verify(found)))
                            .ifPresent(outcomeCertificates::add);
                case PROPOSAL ->
                    Optional.of((ProposedBatch) Codec.decode(entry.content()))
                            .filter(found -> hasKey(entry, found.prePrepare().statement()) && isVerified(entry, found))
                            .ifPresent(prePrepares::add);
                case PREPARED ->
                    Optional.of(Codec.decodePreparedCertificate(entry.content()))
                            .filter(found ->
                                    hasKey(entry, found.seq(), found.view()) && passes(entry, by -> by.verify(found)))
                            .ifPresent(prepared::add);
                case PREPARE -> decodeOwnVote(entry, Prepare.class).ifPresent(prepares::add);
                case COMMIT -> decodeOwnVote(entry, Commit.class).ifPresent(commits::add);
                case CHECKPOINT ->
                    decode(entry, Checkpoint.class)
                            .filter(vote -> isOwn(entry, vote)
                                    && hasKey(entry, vote.statement().seq(), 0))
                            .ifPresent(checkpointVotes::add);
            }
        } catch (MalformedMessage | ClassCastException e) {
            reject(entry, "is not what this kind of entry holds: " + e.getMessage());
        }
    }

    private static <S extends Statement> Optional<Signed<S>> decode(JournalEntry entry, Class<S> kind) {
        return Optional.of(((Signed<?>) Codec.decode(entry.content())).as(kind));
    }

    private <V extends Vote> Optional<Signed<V>> decodeOwnVote(JournalEntry entry, Class<V> kind) {
        return decode(entry, kind).filter(vote -> isOwn(entry, vote) && hasKey(entry, vote.statement()));
    }

    private boolean isOwn(JournalEntry entry, Signed<?> message) {
        NodeId signer = message.statement().signer();
        return signer.equals(owner.orElse(signer))
                ? isVerified(entry, message)
                : reject(entry, "is " + signer + "'s, not this replica's own");
    }

    private boolean isVerified(JournalEntry entry, Message message) {
        return passes(
                entry,
                by -> by.verify(owner.orElseThrow(), message) instanceof VerifierResult.Rejected rejected
                        ? Optional.of(rejected)
                        : Optional.empty());
    }

    private boolean passes(JournalEntry entry, Function<Verifier, Optional<VerifierResult.Rejected>> check) {
        return verifier.flatMap(check)
                .map(rejected -> reject(entry, "does not verify: " + rejected.reason() + ", " + rejected.detail()))
                .orElse(true);
    }

    private boolean hasKey(JournalEntry entry, Vote vote) {
        return hasKey(entry, vote.seq(), vote.view());
    }

    private boolean hasKey(JournalEntry entry, long seq, long view) {
        return (entry.seq() == seq && entry.view() == view)
                || reject(entry, "is about sequence number " + seq + " in view " + Era.text(view));
    }

    /** Records a problem, and returns false. */
    private boolean reject(JournalEntry entry, String description) {
        problems.add(new Problem(entry, description));
        return false;
    }
}
