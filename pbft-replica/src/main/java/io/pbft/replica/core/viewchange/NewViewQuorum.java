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
 * Chooses V, the quorum of VIEW-CHANGEs with which a primary starts its view. It prefers a quorum whose batches are all
 * available locally, because a certificate may refer to a batch that only a Byzantine replica has and withholds (rule:
 * withheld batches). This is safe, because every quorum reports all committed batches. If each candidate quorum lacks a
 * batch, all missing batches are requested. Correct replicas serve the batches that they report, so some quorum
 * eventually becomes complete.
 *
 * @param viewChanges V in ascending order of sender, or all candidate VIEW-CHANGEs if batches are missing
 * @param missingBatches the digests of the missing batches, each with a sequence number at which it is re-proposed
 */
record NewViewQuorum(List<Signed<ViewChange>> viewChanges, Map<Digest, Long> missingBatches) {
    /**
     * Chooses among the VIEW-CHANGEs for one view, which must be in ascending order of sender. Returns null until they
     * form a quorum that includes this replica.
     */
    static @Nullable NewViewQuorum choose(
            List<Signed<ViewChange>> matching, ReplicaState state, NewViewBatches batches) {
        List<Signed<ViewChange>> left = new ArrayList<>(matching);
        TreeMap<Digest, Long> missing = new TreeMap<>();
        List<Signed<ViewChange>> quorum = firstQuorum(left, state);
        while (!quorum.isEmpty()) {
            NewViewPlan plan = NewViewPlan.of(quorum, NewViewPlan.NULL_DIGEST);
            Map<Digest, Long> unavailable = batches.missingBatches(plan, plan.minSeq());
            if (unavailable.isEmpty()) {
                return new NewViewQuorum(quorum, unavailable);
            }
            missing.putAll(unavailable);
            left.removeIf(vote -> vote.statement().prepared().stream()
                    .anyMatch(certificate -> unavailable.containsKey(certificate.digest())));
            quorum = firstQuorum(left, state);
        }
        return missing.isEmpty() ? null : new NewViewQuorum(matching, missing);
    }

    /**
     * Returns a quorum of this replica's VIEW-CHANGE and the first other ones, or an empty list if there is no such
     * quorum.
     */
    private static List<Signed<ViewChange>> firstQuorum(List<Signed<ViewChange>> matching, ReplicaState state) {
        List<Signed<ViewChange>> quorum = new ArrayList<>(matching);
        int surplus = quorum.size() - state.quorum.quorum();
        boolean includesSelf = quorum.stream().anyMatch(vote -> vote.statement().replica() == state.self);
        if (surplus < 0 || !includesSelf) {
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
