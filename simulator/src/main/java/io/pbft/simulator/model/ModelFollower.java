package io.pbft.simulator.model;

import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Quorum;
import io.pbft.protocol.message.Batch;
import java.util.Optional;
import java.util.Set;

/**
 * Holds a run against the model while it goes on, each step as it happens. It ends with the first one that is not allowed: what
 * comes after rests on it. NOT thread-safe.
 */
public final class ModelFollower {
    private final EraModels model;
    private long steps;
    private boolean ended;

    /** @param faulty who is not correct from the first to the last: may say anything */
    public ModelFollower(Quorum quorum, ProtocolParameters parameters, Set<Integer> faulty) {
        this.model = new EraModels(
                quorum.replicas(),
                parameters.checkpointInterval(),
                parameters.window(),
                Tap.name(Batch.NULL.digest()),
                faulty);
    }

    /** What is wrong with this step, if it is the first with which something is. */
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
