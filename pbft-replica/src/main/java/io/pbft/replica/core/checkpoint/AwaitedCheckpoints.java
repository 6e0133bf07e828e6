package io.pbft.replica.core.checkpoint;

import io.pbft.replica.core.execution.Execution;
import io.pbft.replica.core.state.DivergenceRecovery;
import io.pbft.replica.core.state.ReplicaState;

/**
 * Tracks the checkpoints that this replica needs even if no client requests advance the log. Not thread-safe.
 */
public final class AwaitedCheckpoints {
    private final ReplicaState state;
    private final Execution execution;
    private final DivergenceRecovery divergenceRecovery;

    /** See {@link #setAwaitedCheckpoint}. */
    private long externallyAwaitedSeq;

    AwaitedCheckpoints(ReplicaState state, Execution execution, DivergenceRecovery divergenceRecovery) {
        this.state = state;
        this.execution = execution;
        this.divergenceRecovery = divergenceRecovery;
    }

    /**
     * Records that a task, such as a data backup, is waiting for a stable checkpoint at or above {@code seq}. Further
     * calls are ignored until that checkpoint is stable, unless the replicas' states differ.
     */
    public void setAwaitedCheckpoint(long seq) {
        // While the states differ, no checkpoint becomes stable, so the first request would block all later ones
        // forever. But an operator who prepares a repair needs a checkpoint that covers the last executed batch, even
        // if it is not stable.
        if (externallyAwaitedSeq <= state.lowWaterMark() || state.statesDiffer()) {
            externallyAwaitedSeq = seq;
        }
        divergenceRecovery.ensureCheckpointFrom(seq);
    }

    /** Returns the checkpoint at which this replica wants to test whether diverged states agree again, or 0 for none. */
    public long divergenceCheckpointSeq() {
        return divergenceRecovery.awaitedSeq();
    }

    /** Returns the stable checkpoint that the ledger or an external task is waiting for, or 0 if there is none. */
    public long awaitedCheckpointSeq() {
        return Math.max(
                execution.ledger().overdueCheckpointSeq(),
                externallyAwaitedSeq > state.lowWaterMark() ? externallyAwaitedSeq : 0);
    }
}
