package io.pbft.replica.journal;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Prepare;
import io.pbft.protocol.message.Vote;
import io.pbft.replica.core.Reservation;
import org.junit.jupiter.api.Test;

class ReservedVotesTest {
    private static Vote vote(long view, long seq) {
        return new Prepare(view, seq, Digest.ZERO, 1);
    }

    @Test
    void reservationAppliesOnlyWhenDurable() {
        ReservedVotes votes = new ReservedVotes(Reservation.NONE);
        Reservation asked = votes.extensionFor(vote(2, 10)).orElseThrow();
        assertThat(asked).isEqualTo(new Reservation(2, 10 + ReservedVotes.SEQS_RESERVED_AHEAD));
        assertThat(votes.covers(vote(2, 10))).isFalse();
        votes.markDurable(asked);
        assertThat(votes.covers(vote(2, asked.upTo()))).isTrue();
        assertThat(votes.covers(vote(2, asked.upTo() + 1))).isFalse();
        assertThat(votes.covers(vote(3, 10))).isFalse();
        assertThat(votes.extensionFor(vote(2, 11))).isEmpty();
    }

    /**
     * A faulty primary proposes far ahead, and a crash loses the replica's vote there. A later reservation for a lower
     * sequence number must still cover that vote, in case of a second crash.
     */
    @Test
    void earlierReservationIsPreservedInItsView() {
        ReservedVotes votes = new ReservedVotes(new Reservation(0, 92));
        assertThat(votes.extensionFor(vote(0, 1))).contains(new Reservation(0, 92));
        assertThat(votes.extensionFor(vote(0, 80)))
                .contains(new Reservation(0, 80 + ReservedVotes.SEQS_RESERVED_AHEAD));
        assertThat(votes.shutdownReservation()).contains(new Reservation(0, 92));
        assertThat(new ReservedVotes(new Reservation(0, 92)).extensionFor(vote(1, 1)))
                .contains(new Reservation(1, 1 + ReservedVotes.SEQS_RESERVED_AHEAD));
    }

    @Test
    void shutdownWithoutVotesLeavesTheReservationUnchanged() {
        assertThat(new ReservedVotes(new Reservation(0, 92)).shutdownReservation())
                .isEmpty();
    }
}
