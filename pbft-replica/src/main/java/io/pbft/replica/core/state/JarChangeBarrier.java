package io.pbft.replica.core.state;

import io.pbft.checkpoint.StateView;
import io.pbft.protocol.governance.Action;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.List;
import java.util.function.Predicate;

/**
 * Delays a batch that changes a service's jar, or turns on the confirmation of all outcomes, until the state before that
 * batch is a stable checkpoint (rule: checkpoint before a jar change). See spec/outcomes.md. Not thread-safe.
 *
 * <p>The barrier applies while the cluster does not confirm outcomes. Replicas then compare their states only
 * at checkpoints, so the states may have diverged unnoticed. If the new jar confirms outcomes, a replica signs a later
 * checkpoint only after a quorum has computed the same outcomes, which diverged replicas may never do. No signed state
 * would contain the writes since the previous checkpoint, and a repair would lose them.
 *
 * <p>Each replica therefore takes an extra checkpoint just before the change. The decision depends only on the
 * replicated state and the committed batch, so all replicas with the same state take the same checkpoint.
 */
public final class JarChangeBarrier {
    private final ReplicaState state;

    /**
     * The last sequence number after which the barrier applied, or -1. The driver renews it after each such batch, so
     * the barrier is disabled as soon as execution passes this number.
     */
    private long enabledSeq = -1;

    /** Selects the changes that must wait after {@link #enabledSeq}. */
    private Predicate<Action> mustWait = action -> false;

    /** The sequence number of the last batch that the barrier has stopped, or 0. */
    private long changeSeq;

    JarChangeBarrier(ReplicaState state) {
        this.state = state;
    }

    public void load(long seq, List<StateView.Entry> system) {
        enabledSeq = -1;
        changeSeq = 0;
        system.stream()
                .filter(entry -> entry.key().equals(StoredSettings.KEY))
                .map(entry -> StoredSettings.decode(entry.value()))
                .filter(StoredSettings::needsCheckpointBeforeJarChange)
                .forEach(settings -> enableAfter(seq, settings));
    }

    public void enableAfter(long seq, StoredSettings settings) {
        enabledSeq = seq;
        mustWait = settings::mayStartChain;
    }

    boolean isEnabled() {
        return enabledSeq >= state.lastExecuted();
    }

    /** Examines the next committed batch, and returns true once if the current state needs a checkpoint before it. */
    public boolean onNextBatch(Batch batch) {
        long seq = state.lastExecuted() + 1;
        if (!isEnabled() || changeSeq == seq || !hasChange(seq, batch)) {
            return false;
        }
        changeSeq = seq;
        return true;
    }

    /**
     * Returns whether the batch contains an approved change that must wait. Replayed and forged requests do not count,
     * because they change nothing. A faulty primary could otherwise add one to every batch, and make the cluster wait
     * for a checkpoint each time.
     */
    private boolean hasChange(long seq, Batch batch) {
        long timeMillis = Math.max(state.agreedTimeMillis(), batch.timeMillis());
        for (int i = 0; i < batch.requests().size(); i++) {
            Request request = batch.requests().get(i).statement();
            if (state.registry.hasApprovedChange(seq, request, timeMillis, mustWait)
                    && state.registry.isSignedWithCurrentKey(seq, batch, i)
                    && !state.clientTable.isSettled(request)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Returns whether the next batch must wait. The wait normally ends when the checkpoint of the current state is
     * stable and its local snapshot is durable. It also ends if a later checkpoint is known to be stable. The peers
     * have then discarded the proof of the awaited checkpoint, so a lagging replica would never receive it.
     */
    public boolean isWaiting() {
        long seq = state.lastExecuted();
        return changeSeq == seq + 1
                && state.highestKnownStableSeq() <= seq
                && (state.lowWaterMark() < seq || state.localCheckpoints.root(seq) == null);
    }
}
