package io.pbft.replica.journal;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.Reservation;
import java.util.Optional;

/**
 * Maintains a {@link Reservation} ahead of the replica's votes, so that PRE-PREPAREs and PREPAREs need not wait for the
 * disk. This reduces the three sequential fsyncs per batch to one, which writes the COMMIT, the prepared certificate
 * and the batch.
 *
 * <p>A reservation is written together with a promise that needs an fsync anyway: the first vote in a view, and an
 * occasional COMMIT after that. Not thread-safe.
 */
public final class ReservedVotes {
    /**
     * The count of sequence numbers reserved beyond a vote. If the primary proposes consecutively, a crashed replica
     * abstains from up to this many sequence numbers, unless the view changes.
     */
    public static final int SEQS_RESERVED_AHEAD = 32;

    /** The reservation is extended when fewer than this many sequence numbers remain. */
    private static final int EXTEND_THRESHOLD = 24;

    /** The reservation of an earlier process. It remains binding in its view, so new reservations must include it. */
    private final Reservation recoveredReservation;

    private Reservation durableReservation = Reservation.NONE;
    private Reservation requestedReservation = Reservation.NONE;

    public ReservedVotes(Reservation recoveredReservation) {
        this.recoveredReservation = recoveredReservation;
    }

    /** Returns whether {@code vote} may be sent before it is durable. */
    public boolean covers(Vote vote) {
        return durableReservation.covers(vote.view(), vote.seq());
    }

    /** Returns the reservation to journal with {@code vote}, or empty if enough is already reserved. */
    public Optional<Reservation> extensionFor(Vote vote) {
        if (requestedReservation.covers(vote.view(), vote.seq() + EXTEND_THRESHOLD)) {
            return Optional.empty();
        }
        long upTo = vote.seq() + SEQS_RESERVED_AHEAD;
        requestedReservation = new Reservation(
                vote.view(),
                recoveredReservation.view() == vote.view() ? Math.max(recoveredReservation.upTo(), upTo) : upTo);
        return Optional.of(requestedReservation);
    }

    public void markDurable(Reservation reservation) {
        durableReservation = reservation;
    }

    /**
     * Returns the reservation to leave behind after a graceful shutdown, when all votes are durable. This is the
     * reservation found at startup. Returns empty if this process has not replaced it.
     */
    public Optional<Reservation> shutdownReservation() {
        return requestedReservation.equals(Reservation.NONE) ? Optional.empty() : Optional.of(recoveredReservation);
    }

    public static JournalEntry journalEntry(Reservation reservation) {
        return new JournalEntry(Kind.RESERVED, 0, 0, reservation.encode());
    }
}
