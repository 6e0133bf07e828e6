package io.pbft.simulator.workload;

import io.pbft.simulator.linear.SequentialModel;
import java.util.Optional;

/** The sequential specification of one key. Its state is the key's value. */
public final class KeyModel implements SequentialModel<Optional<String>, Call, KeyModel.Response> {
    /** The result that a client receives, and whether the operation failed. */
    public record Response(boolean failed, String text) {
        @Override
        public String toString() {
            return (failed ? "the error \"" : "the result \"") + text + '"';
        }
    }

    /** The new value and the result. */
    public record Outcome(Optional<String> value, Response response) {}

    /** Runs {@code call} on a key that has {@code value}. */
    public static Outcome run(Call call, Optional<String> value) {
        try {
            CallSemantics.Effect effect = CallSemantics.apply(call, value);
            return new Outcome(effect.value(), new Response(false, effect.result()));
        } catch (IllegalArgumentException e) {
            return new Outcome(value, new Response(true, String.valueOf(e.getMessage())));
        }
    }

    @Override
    public Optional<String> initialState() {
        return Optional.empty();
    }

    @Override
    public Optional<Optional<String>> apply(Optional<String> state, Call call, Optional<Response> output) {
        Outcome outcome = run(call, state);
        boolean possible = output.isEmpty() || output.get().equals(outcome.response());
        return possible ? Optional.of(outcome.value()) : Optional.empty();
    }
}
