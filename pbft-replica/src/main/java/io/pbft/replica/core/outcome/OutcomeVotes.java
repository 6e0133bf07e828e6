package io.pbft.replica.core.outcome;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.OutcomeCertificate;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.Signed;
import io.pbft.replica.core.state.CheckpointVotes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * Stores each replica's OUTCOME votes for a bounded number of sequence numbers. A second vote for the same sequence
 * number replaces the first, and is no sign of a fault. A correct replica whose outcome was outvoted fetches the
 * quorum's state, and then votes for the quorum's outcomes. Not thread-safe.
 */
final class OutcomeVotes {
    private final int perReplicaMax;
    private final TreeMap<Integer, TreeMap<Long, Signed<OutcomeVote>>> byReplica = new TreeMap<>();

    OutcomeVotes(int perReplicaMax) {
        this.perReplicaMax = perReplicaMax;
    }

    void add(Signed<OutcomeVote> vote) {
        NavigableMap<Long, Signed<OutcomeVote>> votes = of(vote.statement().replica());
        votes.put(vote.statement().seq(), vote);
        if (votes.size() > perReplicaMax) {
            votes.pollFirstEntry();
        }
    }

    NavigableMap<Long, Signed<OutcomeVote>> of(int replica) {
        return byReplica.computeIfAbsent(replica, first -> new TreeMap<>());
    }

    private Stream<Signed<OutcomeVote>> at(long seq) {
        return byReplica.values().stream().flatMap(votes -> Stream.ofNullable(votes.get(seq)));
    }

    Optional<OutcomeCertificate> certificate(long seq, Digest digest, int quorum) {
        List<Signed<OutcomeVote>> matching = at(seq).filter(
                        vote -> vote.statement().digest().equals(digest))
                .limit(quorum)
                .toList();
        return matching.size() < quorum ? Optional.empty() : Optional.of(new OutcomeCertificate(seq, digest, matching));
    }

    CheckpointVotes.Divergence signersAt(long seq) {
        Map<Digest, List<Integer>> signers = new TreeMap<>();
        at(seq).map(Signed::statement)
                .forEach(vote -> signers.computeIfAbsent(vote.digest(), first -> new ArrayList<>())
                        .add(vote.replica()));
        return new CheckpointVotes.Divergence(seq, signers);
    }
}
