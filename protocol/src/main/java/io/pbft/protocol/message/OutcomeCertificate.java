package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import java.util.List;

/** A quorum's votes for one chain of outcomes, in ascending order of their replicas. */
public record OutcomeCertificate(long seq, Digest digest, List<Signed<OutcomeVote>> votes) {
    public OutcomeCertificate {
        votes = List.copyOf(votes);
    }
}
