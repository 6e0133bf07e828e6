package io.pbft.replica.core.state;

import io.pbft.checkpoint.StateView;
import io.pbft.protocol.message.Batch;
import io.pbft.protocol.message.client.Request;
import io.pbft.replica.core.replicated.StoredSettings;
import java.util.List;

/**
 * Delays the change of a jar until the state before it is stable, if a jar without confirmation has produced that state
 * (rule: checkpoint before a jar change). Only replicated state selects the batch, so all replicas that share a state take
 * the same checkpoint. See spec/outcomes.md. Not thread-safe.
 */
public final class JarChangeBarrier {
    private final ReplicaState state;

    /** The last sequence number whose state needs a checkpoint before a jar changes, or -1. */
    private long enabledSeq = -1;

    /** The last batch that was found to change a jar in such a state, or 0. */
    private long changeSeq;

    JarChangeBarrier(ReplicaState state) {
        this.state = state;
    }

    public void load(long seq, List<StateView.Entry> system) {
        boolean isEnabled = system.stream()
                .filter(entry -> entry.key().equals(StoredSettings.KEY))
                .anyMatch(entry -> StoredSettings.decode(entry.value()).needsCheckpointBeforeJarChange());
        enabledSeq = isEnabled ? seq : -1;
        changeSeq = 0;
    }

    public void enableAfter(long seq) {
        enabledSeq = seq;
    }

    boolean isEnabled() {
        return enabledSeq >= state.lastExecuted();
    }

    /** Examines the next committed batch, and returns true once if the current state needs a checkpoint before it. */
    public boolean onNextBatch(Batch batch) {
        long seq = state.lastExecuted() + 1;
        if (!isEnabled() || changeSeq == seq || !changesJar(seq, batch)) {
            return false;
        }
        changeSeq = seq;
        return true;
    }

    /** Ignores replayed and forged requests, which a faulty primary could add to every batch. */
    private boolean changesJar(long seq, Batch batch) {
        long timeMillis = Math.max(state.agreedTimeMillis(), batch.timeMillis());
        for (int i = 0; i < batch.requests().size(); i++) {
            Request request = batch.requests().get(i).statement();
            if (state.registry.hasApprovedJarChange(seq, request, timeMillis)
                    && state.registry.isSignedWithCurrentKey(seq, batch, i)
                    && !state.clientTable.isSettled(request)) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the next batch must wait. Peers discard the awaited proof once a later checkpoint is stable. */
    public boolean isWaiting() {
        long seq = state.lastExecuted();
        return changeSeq == seq + 1
                && state.highestKnownStableSeq() <= seq
                && (state.lowWaterMark() < seq || state.localCheckpoints.root(seq) == null);
    }
}
