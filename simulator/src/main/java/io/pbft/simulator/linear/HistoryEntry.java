package io.pbft.simulator.linear;

import java.util.Optional;

/**
 * One operation of a history.
 *
 * @param client the client that invoked it, used only to display a counterexample
 * @param invokedAt the time of the invocation
 * @param returnedAt the time of the reply, or {@link #NEVER} if there was none. An operation without a reply may take
 *     effect at any time after {@code invokedAt}, or never.
 */
public record HistoryEntry<I, O>(int client, I input, long invokedAt, Optional<O> output, long returnedAt) {
    public static final long NEVER = Long.MAX_VALUE;

    public HistoryEntry {
        if (returnedAt < invokedAt) {
            throw new IllegalArgumentException("returned at " + returnedAt + " before it was invoked at " + invokedAt);
        }
        if (output.isPresent() && returnedAt == NEVER) {
            throw new IllegalArgumentException("an operation with an answer has returned");
        }
    }
}
