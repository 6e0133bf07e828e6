package io.pbft.simulator.model;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.Batch;
import java.util.Optional;
import java.util.Set;

/**
 * Checks each step of a run against the model as it happens. It stops at the first invalid step, because later steps
 * depend on it. Not thread-safe.
 */
public final class ModelCheck {
    private final EraModels model;

    /**
     * The model assumes that faulty replicas vote for everything. With more than f of them, its invariants therefore fail
     * for decisions that no replica made. If they form a quorum, it also misses the decisions that they made alone.
     */
    private final boolean checksInvariants;

    private long stepCount;
    private boolean stopped;

    /** @param faulty the replicas that are faulty at any time in the run, and so may send anything */
    public ModelCheck(Quorum quorum, ProtocolParameters parameters, Set<Integer> faulty) {
        this.checksInvariants = faulty.size() <= quorum.faulty();
        this.stopped = faulty.size() >= quorum.quorum();
        this.model = new EraModels(
                quorum.replicas(),
                parameters.checkpointInterval(),
                parameters.window(),
                StepRecorder.batchId(Batch.NULL.digest()),
                faulty);
    }

    /** Applies a step, and returns an error description if it is the first invalid step. */
    public Optional<String> apply(ModelStep step) {
        if (stopped) {
            return Optional.empty();
        }
        stepCount++;
        String refused = model.apply(step);
        String violation = refused == null && checksInvariants ? model.violatedInvariant(step) : refused;
        stopped = violation != null;
        return Optional.ofNullable(violation)
                .map(reason ->
                        "replica " + step.by() + " " + step.describe() + " (step " + stepCount + "), but " + reason);
    }
}
