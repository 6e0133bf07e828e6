package io.pbft.replica.core.ordering;

import io.pbft.checkpoint.ServiceTimers;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.CoreEvent;
import io.pbft.replica.core.Effects;
import io.pbft.replica.core.checkpoint.IdleCheckpointTrigger;
import io.pbft.replica.core.state.ClockEstimator;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;
import io.pbft.replica.core.state.RequestQueue;
import java.util.List;

/**
 * Forms the primary's batches from the queued requests (TOCS'02, section 6.1), and proposes the null requests
 * that lead to a checkpoint or an era boundary. {@link Agreement} orders them. Not thread-safe.
 */
public final class Proposer {
    private final ReplicaState state;
    private final Agreement agreement;
    private final ClockEstimator clocks;
    private final IdleCheckpointTrigger idleCheckpoints;
    private final PendingPrePrepares pendingPrePrepares;
    private final Pipeline pipeline;

    /** The next sequence number that this replica assigns while it is primary. */
    private long nextSeq = 1;

    private long viewStartSeq;

    /** The tick until which a further timer batch waits for the peers. */
    private long timerPauseEndTick;

    public Proposer(
            ReplicaState state,
            Agreement agreement,
            ClockEstimator clocks,
            IdleCheckpointTrigger idleCheckpoints,
            PendingPrePrepares pendingPrePrepares) {
        this.state = state;
        this.agreement = agreement;
        this.clocks = clocks;
        this.idleCheckpoints = idleCheckpoints;
        this.pendingPrePrepares = pendingPrePrepares;
        this.pipeline = new Pipeline(
                state.parameters.pipelineDepth(),
                state.parameters.batchOperationsMax(),
                state.parameters.batchBytesMax(),
                state.toTicks(state.parameters.requestTimeoutMillis() / 8));
    }

    /**
     * Proposes batches while the pipeline has capacity and another batch is worth its cost, then any null requests that
     * are due.
     */
    public void propose(Effects out) {
        pipeline.onExecuted(state.lastExecuted(), state.currentTick());
        pipeline.setDistanceTicks(state.connections.distanceTicks());
        proposeBatches(out);
        if (!state.pacing.isPaused(FiredTimer.CLIENT)) {
            proposeTimerBatch(out);
        }
        proposeNullRequests(out);
    }

    private void proposeBatches(Effects out) {
        while (mayProposeInWindow() && !isLogFull() && state.queue.hasUnproposed() && shouldProposeBatch()) {
            List<Signed<Request>> requests = state.queue.takeBatch(
                    state.parameters.batchOperationsMax(), state.parameters.batchBytesMax(), state.clientTable);
            if (requests.isEmpty()) {
                break;
            }
            propose(state.registry.buildBatch(nextSeq, clocks.batchTimeMillis(), requests), out);
        }
    }

    /**
     * Proposes a batch without requests if a service's timer is due (rule: due timers). It does so only if no batch is
     * in flight, because such a batch may fire or cancel the timer. Backups would then find no due timer, and would not
     * vote for the timer batch.
     */
    private void proposeTimerBatch(Effects out) {
        if (state.hasTimer() && lastAssignedSeq() == state.lastExecuted() && mayProposeInWindow() && !isLogFull()) {
            long timeMillis = clocks.batchTimeMillis();
            if (state.isTimerDue(timeMillis) && !pausesTimerBatches()) {
                int pauseMillis =
                        Math.min(ServiceTimers.REPEAT_MILLIS_MIN, state.parameters.requestTimeoutMillis() / 4);
                timerPauseEndTick = state.currentTick() + state.toTicks(pauseMillis);
                propose(new Batch(timeMillis, List.of()), out);
            }
        }
    }

    /**
     * Returns whether a timer batch would follow the previous one faster than the cluster absorbs them (rule: table pace).
     * Until the outcome is confirmed, the peers may still be executing, and a request that arrived meanwhile may be unread.
     * Until the checkpoint is stable, further batches bring the write throttle closer, which would delay the clients too.
     */
    private boolean pausesTimerBatches() {
        return state.currentTick() < timerPauseEndTick
                && (!state.outcomes.unconfirmed().isEmpty()
                        || state.config.checkpointFrom(state.lowWaterMark() + 1) <= state.lastExecuted());
    }

    public void proposeNullRequests(Effects out) {
        while (mayProposeInWindow() && isLogFull() && !hasProposedUpToCheckpoint()) {
            propose(Batch.NULL, out);
        }
        while (shouldPadToBoundary()) {
            propose(Batch.NULL, out);
        }
        while (mayProposeInWindow() && idleCheckpoints.tryGrantNullRequest(nextSeq)) {
            state.reportEvent(
                    out,
                    CoreEvent.NULL_REQUEST_PROPOSED,
                    nextSeq,
                    "to reach a checkpoint that a replica is waiting for");
            propose(Batch.NULL, out);
        }
        if (state.statesDiffer()
                && hasPipelineCapacity()
                && state.inWindow(nextSeq)
                && idleCheckpoints.tryGrantExtraCheckpoint(nextSeq)) {
            state.reportEvent(
                    out, CoreEvent.NULL_REQUEST_PROPOSED, nextSeq, "to check whether the replicas' states match again");
            propose(Batch.NULL, out);
        }
    }

    private void propose(Batch batch, Effects out) {
        long seq = nextSeq++;
        pipeline.onProposed(seq, batch, state.currentTick());
        agreement.sendPrePrepare(seq, batch, out);
    }

    private boolean shouldProposeBatch() {
        RequestQueue.EligibleWork ready = state.queue.eligibleWork();
        return pipeline.shouldPropose(ready.operations(), ready.bytes(), state.currentTick());
    }

    private boolean isLogFull() {
        return state.log.logSize().isFull(pendingPrePrepares.bytes());
    }

    /**
     * Returns whether all sequence numbers up to the next checkpoint are proposed. That checkpoint frees the log, and
     * further null requests would not speed it up.
     */
    private boolean hasProposedUpToCheckpoint() {
        long next = state.config.checkpointFrom(nextSeq);
        return next - state.parameters.checkpointInterval() > state.lowWaterMark();
    }

    /** Returns whether a null request is needed to reach the era boundary or the activation of the registry. */
    private boolean shouldPadToBoundary() {
        if (DivergenceRecovery.isLastIntervalOfEra(state, state.lowWaterMark())) {
            // Propose the whole last interval at once. No client is served until it is executed, and there is nothing
            // to batch in the meantime.
            return mayPropose() && nextSeq <= state.eraBoundary();
        }
        return state.needsNullRequests()
                && mayProposeInWindow()
                && !(state.queue.hasUnproposed() && state.queue.hasDueRequest(state.currentTick()));
    }

    private boolean mayProposeInWindow() {
        // Leave the last checkpoint interval of the window free, so that a backup whose window advances slightly later
        // than the primary's can still accept every PRE-PREPARE. DivergenceRecovery also needs that interval.
        return hasPipelineCapacity() && nextSeq <= DivergenceRecovery.orderingLimitSeq(state);
    }

    private boolean hasPipelineCapacity() {
        return mayPropose() && nextSeq - 1 - state.lastExecuted() < state.parameters.pipelineDepth();
    }

    private boolean mayPropose() {
        return state.isPrimary() && !state.isTransferringState() && state.wallMillis() > 0;
    }

    /** Marks all sequence numbers up to {@code seq} as assigned. */
    public void markAssignedUpTo(long seq) {
        nextSeq = Math.max(nextSeq, seq + 1);
    }

    public long lastAssignedSeq() {
        return nextSeq - 1;
    }

    /** Resets the proposer for a new view, whose last re-proposed sequence number is {@code seq}. */
    public void startView(long seq) {
        viewStartSeq = seq;
        nextSeq = seq + 1;
        pipeline.clear();
        pendingPrePrepares.clear();
    }

    /**
     * Returns whether this primary is still executing batches of earlier views. It must not pause a client for the work
     * in those batches ({@link io.pbft.replica.core.state.ClientPacing}). The backups may have executed them long ago
     * and ended all pauses when the view started, so they would take a new pause for censorship.
     */
    public boolean isExecutingEarlierViews() {
        return state.isPrimary() && state.lastExecuted() < viewStartSeq;
    }
}
