package io.pbft.replica.journal;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.Sealer;
import io.pbft.protocol.Statement;
import io.pbft.protocol.Verified;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.Promise;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Converts a promise into a signed message and its journal entries. The entries include the evidence that the replica
 * needs to justify and honor the promise after a restart.
 *
 * <p>Stateless and thread-safe. Called on the journal's thread, and on the driver's thread for reserved votes.
 */
public final class PromiseSealer {
    private final int self;
    private final Sealer sealer;

    public PromiseSealer(int self, Sealer sealer) {
        this.self = self;
        this.sealer = sealer;
    }

    /**
     * A signed promise.
     *
     * @param message the message to send and to feed back to the core once the entries are durable, if there is one
     */
    public record SealedPromise(Optional<Verified<?>> message, List<JournalEntry> entries) {
        public SealedPromise {
            entries = List.copyOf(entries);
        }
    }

    /** Signs {@code promise} and creates the journal entries for it and its evidence. */
    public SealedPromise seal(Promise promise) {
        return switch (promise) {
            case Promise.SendPrePrepare p -> {
                Verified<ProposedBatch> proposed = sealer.propose(p.prePrepare(), p.batch());
                yield new SealedPromise(Optional.of(proposed), List.of(prePrepareEntry(proposed.message())));
            }
            case Promise.SendPrepare(var prepare, var proposed) ->
                sealStatement(prepare, Kind.PREPARE, prepare.seq(), prepare.view(), prePrepareEntry(proposed));
            case Promise.SendCommit(var commit, var prepared, var proposedBatch) -> {
                JournalEntry evidence = new JournalEntry(
                        Kind.PREPARED, prepared.seq(), prepared.view(), Bytes.wrap(Codec.encode(prepared)));
                JournalEntry[] all = proposedBatch
                        .map(proposed -> new JournalEntry[] {prePrepareEntry(proposed), evidence})
                        .orElse(new JournalEntry[] {evidence});
                yield sealStatement(commit, Kind.COMMIT, commit.seq(), commit.view(), all);
            }
            case Promise.SendCheckpoint(var vote) -> sealStatement(vote, Kind.CHECKPOINT, vote.seq(), 0);
            case Promise.SendOutcome(var vote) -> new SealedPromise(Optional.of(sealer.seal(vote)), List.of());
            case Promise.SendViewChange(var viewChange) -> sealStatement(viewChange, Kind.VIEW_CHANGE, 0, 0);
            case Promise.SendNewView p -> sealNewView(p);
            case Promise.EnterView(var newView) -> new SealedPromise(Optional.empty(), List.of(newViewEntry(newView)));
        };
    }

    /** Returns the journal entry for the certificate of a stable checkpoint. */
    public static JournalEntry stableCheckpointEntry(CheckpointCertificate certificate) {
        return new JournalEntry(Kind.STABLE, 0, 0, Bytes.wrap(Codec.encode(certificate)));
    }

    /** Returns the journal entry for an outcome. It has no signature, so the digest in its key reveals any corruption. */
    public static JournalEntry outcomeEntry(OutcomeRecord outcome) {
        return new JournalEntry(Kind.OUTCOME, outcome.seq(), outcome.digest().prefix() >>> 1, outcome.encoding());
    }

    public static JournalEntry confirmationEntry(OutcomeCertificate certificate) {
        return new JournalEntry(Kind.CONFIRMED, certificate.seq(), 0, Bytes.wrap(Codec.encode(certificate)));
    }

    private SealedPromise sealStatement(Statement statement, Kind kind, long seq, long view, JournalEntry... evidence) {
        Verified<? extends Signed<?>> signed = sealer.seal(statement);
        List<JournalEntry> entries = new ArrayList<>(List.of(evidence));
        entries.add(new JournalEntry(kind, seq, view, Codec.encodeShared(signed.message())));
        return new SealedPromise(Optional.of(signed), entries);
    }

    private SealedPromise sealNewView(Promise.SendNewView lead) {
        Verified<Signed<NewView>> newView = sealer.newView(lead.view(), lead.viewChanges(), lead.prePrepares(), self);
        List<Signed<PrePrepare>> signed = newView.message().statement().prePrepares();
        List<JournalEntry> entries = new ArrayList<>(signed.size() + 1);
        for (int i = 0; i < signed.size(); i++) {
            entries.add(prePrepareEntry(
                    new ProposedBatch(signed.get(i), lead.batches().get(i))));
        }
        entries.add(newViewEntry(newView.message()));
        return new SealedPromise(Optional.of(newView), entries);
    }

    private static JournalEntry newViewEntry(Signed<NewView> newView) {
        return new JournalEntry(Kind.NEW_VIEW, 0, 0, Codec.encodeShared(newView));
    }

    private static JournalEntry prePrepareEntry(ProposedBatch proposed) {
        PrePrepare prePrepare = proposed.prePrepare().statement();
        return new JournalEntry(Kind.PROPOSAL, prePrepare.seq(), prePrepare.view(), Codec.encodeShared(proposed));
    }
}
