package io.pbft.simulator.linear;

import java.util.Optional;

/**
 * The sequential specification of one object, against which a history is checked.
 *
 * @param <S> the state type, a value type with equals and hashCode
 * @param <I> the input type
 * @param <O> the output type
 */
public interface SequentialModel<S, I, O> {
    S initialState();

    /**
     * Returns the state after {@code input} produced {@code output}, or empty if that output is impossible in this
     * state.
     *
     * @param output the observed output, or empty if it is unknown and any output is acceptable
     */
    Optional<S> apply(S state, I input, Optional<O> output);
}
