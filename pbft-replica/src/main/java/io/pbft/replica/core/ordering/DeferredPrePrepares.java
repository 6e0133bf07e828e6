package io.pbft.replica.core.ordering;

import io.pbft.protocol.message.PrePrepare;
import io.pbft.protocol.message.Proposal;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Holds back the proposals of the current view that lie in the last interval of the window. That interval is reserved
 * for {@link DivergenceRecovery}, and a Byzantine primary must not consume it before a divergence is detected. Such a
 * proposal is deferred rather than dropped, because the primary's window may have advanced slightly earlier. A timer
 * batch likewise waits until this replica has executed the batch that set the timer. Not thread-safe.
 */
public final class DeferredProposals {
    private final ReplicaState state;
    private final IdleCheckpointTrigger idleCheckpoints;
    private final TreeMap<Long, Proposal> bySeq = new TreeMap<>();

    public DeferredProposals(ReplicaState state, IdleCheckpointTrigger idleCheckpoints) {
        this.state = state;
        this.idleCheckpoints = idleCheckpoints;
    }

    /** Returns whether, judging by the checkpoints known locally, a correct primary cannot have made this proposal yet. */
    boolean mustDefer(Proposal proposal) {
        PrePrepare prePrepare = proposal.prePrepare().statement();
        // Replicas of release 0.5.0 reject a timer batch, so none may commit before a timer exists (rule: due timers).
        if (proposal.batch().isTimerBatch()
                && prePrepare.seq() > state.lastExecuted()
                && !state.isTimerDue(proposal.batch().timeMillis())) {
            return true;
        }
        if (prePrepare.replica() == state.self
                || prePrepare.seq() <= DivergenceRecovery.proposalLimitSeq(state, state.highestKnownStableSeq())) {
            return false;
        }
        // The next view would fill any skipped sequence numbers with null requests, which no share accounts for.
        boolean granted = DivergenceRecovery.isLastIntervalOfEra(state, state.highestKnownStableSeq())
                || (prePrepare.seq() <= state.lastExecuted() + 1
                        && idleCheckpoints.tryGrantReservedSeq(prePrepare.seq()));
        return !(proposal.batch().isNull() && granted);
    }

    void add(Proposal proposal) {
        bySeq.put(proposal.prePrepare().statement().seq(), proposal);
    }

    /** Passes the proposals that are no longer early to {@code handler}, in ascending order. */
    public void releaseReady(Consumer<Proposal> handler) {
        for (Proposal proposal : List.copyOf(bySeq.values())) {
            if (!mustDefer(proposal)) {
                bySeq.remove(proposal.prePrepare().statement().seq());
                handler.accept(proposal);
            }
        }
    }

    public void clear() {
        bySeq.clear();
    }
}
