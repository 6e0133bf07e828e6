package io.pbft.replica.core.state;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.PreparedCertificate;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.InvariantViolation;
import io.pbft.replica.core.Recovered;
import io.pbft.replica.core.Reservation;
import java.util.Collection;
import java.util.Collections;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The message log (OSDI'99, section 4.2): one {@link Slot} for each sequence number in the window that is in use, and the
 * archive of executed decisions. Not thread-safe.
 */
public final class MessageLog {
    private final ReplicaState state;
    private final Reservation reservation;
    private final TreeMap<Long, Slot> slots = new TreeMap<>();
    private final LogSize logSize = new LogSize();
    private final DecisionArchive archive = new DecisionArchive();
    private long highestCommitSentSeq;

    MessageLog(ReplicaState state, Reservation reservation) {
        this.state = state;
        this.reservation = reservation;
    }

    /** Returns the slot for a sequence number in the window, creating it if necessary. */
    public Slot getOrCreateSlot(long seq) {
        InvariantViolation.check(state.inWindow(seq), "a slot outside the log window was requested");
        return slots.computeIfAbsent(seq, number -> {
            Slot slot = new Slot(number, logSize, archive);
            if (number <= reservation.upTo()) {
                slot.restorePrepareView(reservation.view());
            }
            return slot;
        });
    }

    /** Returns the slot for {@code seq}, or null if the log has none. */
    public @Nullable Slot find(long seq) {
        return slots.get(seq);
    }

    /** Returns all slots in ascending order. */
    public Collection<Slot> slots() {
        return Collections.unmodifiableCollection(slots.values());
    }

    /** Returns the slots above the last executed sequence number, in ascending order. */
    public Collection<Slot> unexecutedSlots() {
        return Collections.unmodifiableCollection(
                slots.tailMap(state.lastExecuted(), false).values());
    }

    public LogSize logSize() {
        return logSize;
    }

    public DecisionArchive archive() {
        return archive;
    }

    /**
     * Finds a batch by its digest in any slot or in the archive. A Byzantine primary may propose one batch at several
     * sequence numbers.
     */
    public @Nullable Batch findBatch(Digest digest) {
        for (Slot slot : slots.values()) {
            if (slot.hasBatch(digest)) {
                return slot.batch(digest);
            }
        }
        return archive.batch(digest);
    }

    /** Removes the digests of all locally available batches from {@code digests}, in one pass over the log. */
    public void removeHeldDigestsFrom(Set<Digest> digests) {
        slots.values().forEach(slot -> slot.removeHeldDigestsFrom(digests));
        archive.removeHeldDigestsFrom(digests);
    }

    /** Returns the highest sequence number for which this replica may have sent a COMMIT, even before a restart. */
    public long highestCommitSentSeq() {
        return highestCommitSentSeq;
    }

    /** Records that this replica sends a COMMIT for a batch that has prepared in the current view. */
    public void recordCommitSent(PreparedCertificate certificate) {
        InvariantViolation.check(
                state.isNormal() && certificate.view() == state.view(),
                "the replica tried to send a COMMIT outside its active view");
        getOrCreateSlot(certificate.seq()).recordCommitSent(certificate);
        highestCommitSentSeq = Math.max(highestCommitSentSeq, certificate.seq());
    }

    /** Discards the PRE-PREPAREs of earlier views once the replica has entered the current view. */
    public void discardEarlierPrePrepares() {
        slots.values().forEach(slot -> slot.discardPrePreparesBefore(state.view()));
    }

    /** Moves an executed batch to the archive. Its slot is gone if the window moved while the batch was executing. */
    void archive(long seq) {
        Slot slot = slots.get(seq);
        if (slot != null) {
            slot.archiveCommittedBatch();
        }
    }

    void discardUpTo(long seq) {
        for (Slot slot : slots.headMap(seq, true).values()) {
            slot.archiveCommittedBatch();
            slot.releaseLogBytes();
        }
        slots.headMap(seq, true).clear();
    }

    /** Rebuilds the log from the journal. The view and the stable checkpoint must be restored first. */
    public void restore(Recovered recovered) {
        InvariantViolation.check(slots.isEmpty(), "the journal was restored into a log that is not empty");
        for (ProposedBatch proposed : recovered.prePrepares()) {
            long seq = proposed.prePrepare().statement().seq();
            if (!state.inWindow(seq)) {
                continue;
            }
            Slot slot = getOrCreateSlot(seq);
            Signed<PrePrepare> known = slot.acceptedPrePrepare();
            long view = proposed.prePrepare().statement().view();
            if (known == null || known.statement().view() < view) {
                slot.accept(proposed);
            }
            if (proposed.prePrepare().statement().replica() == state.self) {
                slot.restorePrepareView(view);
            }
        }
        for (PreparedCertificate certificate : recovered.prepared()) {
            if (state.inWindow(certificate.seq())) {
                getOrCreateSlot(certificate.seq()).markPrepared(certificate);
            }
        }
        for (ProposedBatch proposed : recovered.prePrepares()) {
            if (state.inWindow(proposed.prePrepare().statement().seq())) {
                getOrCreateSlot(proposed.prePrepare().statement().seq())
                        .offerBatch(proposed.prePrepare().statement().digest(), proposed.batch());
            }
        }
        for (Signed<Prepare> vote : recovered.prepares()) {
            if (state.inWindow(vote.statement().seq())) {
                Slot slot = getOrCreateSlot(vote.statement().seq());
                slot.addPrepare(vote);
                slot.restorePrepareView(vote.statement().view());
            }
        }
        // A fast read waits until the replica has executed every batch for which it has sent a COMMIT, or it could miss
        // an acknowledged write. That must include the COMMITs from before the restart. The journal no longer has those
        // up to the stable checkpoint, so assume that they were all sent. The restored state need not cover them,
        // because the replica may have adopted that checkpoint from a NEW-VIEW without having its state.
        highestCommitSentSeq = state.lowWaterMark();
        for (Signed<Commit> vote : recovered.commits()) {
            highestCommitSentSeq =
                    Math.max(highestCommitSentSeq, vote.statement().seq());
            if (state.inWindow(vote.statement().seq())) {
                Slot slot = getOrCreateSlot(vote.statement().seq());
                slot.addCommit(vote);
                slot.restoreCommitView(vote.statement().view());
            }
        }
        if (state.isNormal()) {
            discardEarlierPrePrepares();
        }
        logSize.onRecovered();
    }
}
