package io.pbft.replica;

import io.pbft.checkpoint.journal.JournalEntry;
import io.pbft.checkpoint.journal.JournalEntry.Kind;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.Reservation;
import java.util.Optional;

/**
 * Keeps a {@link Reservation} ahead of what a replica votes for, so that its PRE-PREPAREs and PREPAREs need not wait for the
 * disk: of the three synchronous writes in a row that a batch would take, one is left, that of the COMMIT, with the prepared
 * certificate and the batch.
 *
 * <p>A reservation is written with a promise that waits for the disk anyway: the first vote in a view, and then a COMMIT now and
 * then. NOT thread-safe.
 */
final class ReservedVotes {
    /**
     * How many numbers beyond a vote are reserved with it. Where the primary proposes one after the other, a replica has no
     * vote in as many after a crash, until the view changes.
     */
    static final int AHEAD = 32;

    /** With fewer ahead, a new reservation is made. */
    private static final int AHEAD_MIN = 24;

    /** That of an earlier process: it holds on in its view, whatever else is reserved there. */
    private final Reservation found;

    private Reservation durable = Reservation.NONE;
    private Reservation asked = Reservation.NONE;

    ReservedVotes(Reservation found) {
        this.found = found;
    }

    /** Whether {@code vote} may leave, and be forgotten. */
    boolean cover(Vote vote) {
        return durable.covers(vote.view(), vote.seq());
    }

    /** What is to become durable with {@code vote}; empty: enough is reserved. */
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
     * What holds for the next process when this one ends in order, with all its votes on the disk: the reservation that it found.
     * Empty: it has made no other.
     */
    Optional<Reservation> atRest() {
        return asked.equals(Reservation.NONE) ? Optional.empty() : Optional.of(found);
    }

    static JournalEntry entry(Reservation reservation) {
        return new JournalEntry(Kind.RESERVED, 0, 0, reservation.encode());
    }
}
