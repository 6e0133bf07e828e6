package io.pbft.replica.core.viewchange;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.ViewChange;
import io.pbft.replica.core.NewViewPlan;
import io.pbft.replica.core.state.ReplicaState;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * V, the VIEW-CHANGEs with which a primary begins its view. If possible those whose batches are all here: a certificate may
 * be of a batch that one liar alone still holds, and hands to nobody (rule: withheld batches). Every quorum shows what was
 * committed, so this skips nothing that matters. Where each quorum lacks something, everything that they lack is asked for:
 * what correct replicas show can be fetched, and in the end a quorum has all its batches.
 *
 * @param viewChanges V, in ascending order of sender; where batches are missing, all that show what is
 * @param missing the digests of missing batches, each with a number at which it is proposed again
 */
record NewViewChoice(List<Signed<ViewChange>> viewChanges, Map<Digest, Long> missing) {
    /**
     * Chooses among the VIEW-CHANGEs for a view, which are in ascending order of sender. Null while there is no quorum of
     * them, one's own among them.
     */
    static @Nullable NewViewChoice among(
            List<Signed<ViewChange>> matching, ReplicaState state, NewViewBatches batches) {
        List<Signed<ViewChange>> left = new ArrayList<>(matching);
        TreeMap<Digest, Long> missing = new TreeMap<>();
        List<Signed<ViewChange>> quorum = firstQuorum(left, state);
        while (!quorum.isEmpty()) {
            NewViewPlan plan = NewViewPlan.of(quorum, NewViewPlan.NULL_DIGEST);
            Map<Digest, Long> lacking = batches.missing(plan, plan.minSeq());
            if (lacking.isEmpty()) {
                return new NewViewChoice(quorum, lacking);
            }
            missing.putAll(lacking);
            left.removeIf(vote -> vote.statement().prepared().stream()
                    .anyMatch(certificate -> lacking.containsKey(certificate.digest())));
            quorum = firstQuorum(left, state);
        }
        return missing.isEmpty() ? null : new NewViewChoice(matching, missing);
    }

    /** The first of {@code matching} and one's own; nothing where they are too few, or one's own is not there. */
    private static List<Signed<ViewChange>> firstQuorum(List<Signed<ViewChange>> matching, ReplicaState state) {
        List<Signed<ViewChange>> quorum = new ArrayList<>(matching);
        int surplus = quorum.size() - state.quorum.quorum();
        boolean own = quorum.stream().anyMatch(vote -> vote.statement().replica() == state.self);
        if (surplus < 0 || !own) {
            return List.of();
        }
        for (int i = quorum.size() - 1; surplus > 0; i--) {
            if (quorum.get(i).statement().replica() != state.self) {
                quorum.remove(i);
                surplus--;
            }
        }
        return quorum;
    }
}
