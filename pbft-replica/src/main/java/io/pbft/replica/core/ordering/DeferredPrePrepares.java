package io.pbft.replica.core.ordering;

import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.ProposedBatch;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.outcome.OutcomeConfirmer;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Holds back the PRE-PREPAREs of the current view that this replica must not vote for yet. They are deferred rather
 * than dropped, because a correct primary may simply be slightly ahead of this replica. Not thread-safe.
 *
 * <p>A PRE-PREPARE is deferred in three cases:
 *
 * <ul>
 *   <li>It lies in the last interval of the window. That interval is reserved for {@link DivergenceRecovery}, and a
 *       faulty primary must not use it up. A correct primary's PRE-PREPARE is released when the local window advances.
 *   <li>It is a timer batch, but no timer is due in the local state. This replica may not have executed the batch that
 *       set the timer yet.
 *   <li>It has a new batch, while the replicas may disagree on the outcome of an earlier one. A repair must list every
 *       prepared batch, so a further batch would invalidate a repair that operators have already approved.
 * </ul>
 */
public final class DeferredPrePrepares {
    private final ReplicaState state;
    private final IdleCheckpointTrigger idleCheckpoints;
    private final OutcomeConfirmer confirmer;
    private final TreeMap<Long, ProposedBatch> bySeq = new TreeMap<>();

    public DeferredPrePrepares(ReplicaState state, IdleCheckpointTrigger idleCheckpoints, OutcomeConfirmer confirmer) {
        this.state = state;
        this.idleCheckpoints = idleCheckpoints;
        this.confirmer = confirmer;
    }

    /** Returns whether, judging by the local state, a primary should not have sent this PRE-PREPARE yet. */
    boolean mustDefer(ProposedBatch proposed) {
        PrePrepare prePrepare = proposed.prePrepare().statement();
        // A timer batch has a timestamp but no requests. Voting only for a due timer keeps a faulty primary from
        // getting
        // one committed without a reason, or below the feature level that adds timers (rule: due timers).
        if (proposed.batch().isTimerBatch()
                && prePrepare.seq() > state.lastExecuted()
                && !state.isTimerDue(proposed.batch().timeMillis())) {
            return true;
        }
        if (prePrepare.replica() != state.self
                && !proposed.batch().isNull()
                && confirmer.isPausedAt(prePrepare.seq())) {
            return true;
        }
        if (prePrepare.replica() == state.self
                || prePrepare.seq() <= DivergenceRecovery.orderingLimitSeq(state, state.highestKnownStableSeq())) {
            return false;
        }
        // The reserved interval admits only null requests. At the end of an era, they lead to the boundary and need no
        // grant. Otherwise, each one must be granted, and in order. If a faulty primary could skip ahead, the next view
        // would fill the gap with null requests, and use up sequence numbers that no replica was granted.
        boolean granted = DivergenceRecovery.isLastIntervalOfEra(state, state.highestKnownStableSeq())
                || (prePrepare.seq() <= state.lastExecuted() + 1
                        && idleCheckpoints.tryGrantReservedSeq(prePrepare.seq()));
        return !(proposed.batch().isNull() && granted);
    }

    void add(ProposedBatch proposed) {
        bySeq.put(proposed.prePrepare().statement().seq(), proposed);
    }

    /** Passes the PRE-PREPAREs that are no longer early to {@code handler}, in ascending order. */
    public void releaseReady(Consumer<ProposedBatch> handler) {
        for (ProposedBatch proposed : List.copyOf(bySeq.values())) {
            if (!mustDefer(proposed)) {
                bySeq.remove(proposed.prePrepare().statement().seq());
                handler.accept(proposed);
            }
        }
    }

    public void clear() {
        bySeq.clear();
    }
}
