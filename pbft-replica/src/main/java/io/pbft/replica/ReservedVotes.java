package io.pbft.replica;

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
final class ReservedVotes {
    /**
     * The count of sequence numbers reserved beyond a vote. If the primary proposes consecutively, a crashed replica
     * abstains from up to this many sequence numbers, unless the view changes.
     */
    static final int AHEAD = 32;

    /** The reservation is extended when fewer than this many sequence numbers remain. */
    private static final int AHEAD_MIN = 24;

    /** The reservation of an earlier process. It remains binding in its view, so new reservations must include it. */
    private final Reservation found;

    private Reservation durable = Reservation.NONE;
    private Reservation asked = Reservation.NONE;

    ReservedVotes(Reservation found) {
        this.found = found;
    }

    /** Returns whether {@code vote} may be sent before it is durable. */
    boolean cover(Vote vote) {
        return durable.covers(vote.view(), vote.seq());
    }

    /** Returns the reservation to journal with {@code vote}, or empty if enough is already reserved. */
    Optional<Reservation> with(Vote vote) {
        if (asked.covers(vote.view(), vote.seq() + AHEAD_MIN)) {
            return Optional.empty();
        }
        long upTo = vote.seq() + AHEAD;
        asked = new Reservation(vote.view(), found.view() == vote.view() ? Math.max(found.upTo(), upTo) : upTo);
        return Optional.of(asked);
    }

    void durable(Reservation reservation) {
        durable = reservation;
    }

    /**
     * Returns the reservation to leave behind after a graceful shutdown, when all votes are durable. This is the
     * reservation found at startup. Returns empty if this process has not replaced it.
     */
    Optional<Reservation> atRest() {
        return asked.equals(Reservation.NONE) ? Optional.empty() : Optional.of(found);
    }

    static JournalEntry entry(Reservation reservation) {
        return new JournalEntry(Kind.RESERVED, 0, 0, reservation.encode());
    }
}
