package io.pbft.replica;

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
        Reservation asked = votes.with(vote(2, 10)).orElseThrow();
        assertThat(asked).isEqualTo(new Reservation(2, 10 + ReservedVotes.AHEAD));
        assertThat(votes.cover(vote(2, 10))).isFalse();
        votes.durable(asked);
        assertThat(votes.cover(vote(2, asked.upTo()))).isTrue();
        assertThat(votes.cover(vote(2, asked.upTo() + 1))).isFalse();
        assertThat(votes.cover(vote(3, 10))).isFalse();
        assertThat(votes.with(vote(2, 11))).isEmpty();
    }

    /**
     * A faulty primary proposes far ahead, and a crash loses the replica's vote there. A later reservation for a lower
     * sequence number must still cover that vote, in case of a second crash.
     */
    @Test
    void earlierReservationIsPreservedInItsView() {
        ReservedVotes votes = new ReservedVotes(new Reservation(0, 92));
        assertThat(votes.with(vote(0, 1))).contains(new Reservation(0, 92));
        assertThat(votes.with(vote(0, 80))).contains(new Reservation(0, 80 + ReservedVotes.AHEAD));
        assertThat(votes.atRest()).contains(new Reservation(0, 92));
        assertThat(new ReservedVotes(new Reservation(0, 92)).with(vote(1, 1)))
                .contains(new Reservation(1, 1 + ReservedVotes.AHEAD));
    }

    @Test
    void shutdownWithoutVotesLeavesTheReservationUnchanged() {
        assertThat(new ReservedVotes(new Reservation(0, 92)).atRest()).isEmpty();
    }
}
