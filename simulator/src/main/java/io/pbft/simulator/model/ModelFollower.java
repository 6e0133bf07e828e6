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
public final class ModelFollower {
    private final EraModels model;
    private long steps;
    private boolean ended;

    /** @param faulty the replicas that are faulty at any time in the run, and so may send anything */
    public ModelFollower(Quorum quorum, ProtocolParameters parameters, Set<Integer> faulty) {
        this.model = new EraModels(
                quorum.replicas(),
                parameters.checkpointInterval(),
                parameters.window(),
                Tap.name(Batch.NULL.digest()),
                faulty);
    }

    /** Applies a step, and returns an error description if it is the first invalid step. */
    public Optional<String> take(Step step) {
        if (ended) {
            return Optional.empty();
        }
        steps++;
        String refused = model.take(step);
        String wrong = refused == null ? model.broken(step) : refused;
        ended = wrong != null;
        return Optional.ofNullable(wrong)
                .map(why -> "step " + steps + ", replica " + step.by() + ": " + step + ": " + why);
    }
}
