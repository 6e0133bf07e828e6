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
 * Holds back the PRE-PREPAREs of the current view that lie in the last interval of the window. That interval is reserved
 * for {@link DivergenceRecovery}, and a Byzantine primary must not consume it before a divergence is detected. Such a
 * PRE-PREPARE is deferred rather than dropped, because the primary's window may have advanced slightly earlier. A timer
 * batch likewise waits until this replica has executed the batch that set the timer, and a new batch waits while
 * outcomes may have diverged. Not thread-safe.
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
        // Replicas of release 0.5.0 reject a timer batch, so none may commit before a timer exists (rule: due timers).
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
        // The next view would fill any skipped sequence numbers with null requests, which no share accounts for.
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
