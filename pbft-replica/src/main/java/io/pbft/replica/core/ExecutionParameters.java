package io.pbft.replica.core;

import io.pbft.protocol.ProtocolParameters;
import java.util.List;

/**
 * The parameters that results depend on. Every replica has to execute a sequence number under the same ones, also when
 * it executes it again after a restart. So a change names the number after which it holds.
 *
 * @param after they hold for the sequence numbers above this one, up to the next terms
 * @param clients how many clients share the results that are kept
 * @param clockSkewMillis see {@link ProtocolParameters}, as for all others
 */
public record ExecutionParameters(
        long after,
        int clients,
        int clockSkewMillis,
        int sessionWindow,
        int sessionsPerClient,
        int resultBytesMax,
        int eventBytesMax) {

    /** Those that follow from a configuration. */
    public static ExecutionParameters of(long after, int clients, ProtocolParameters parameters) {
        return new ExecutionParameters(
                after,
                clients,
                parameters.clockSkewMillis(),
                parameters.sessionWindow(),
                parameters.sessionsPerClient(),
                parameters.resultBytesMax(),
                parameters.eventBytesMax());
    }

    /** The same numbers, whatever they hold after. */
    public boolean sameAs(ExecutionParameters other) {
        return other.after(after).equals(this);
    }

    public ExecutionParameters forClients(int number) {
        return new ExecutionParameters(
                after, number, clockSkewMillis, sessionWindow, sessionsPerClient, resultBytesMax, eventBytesMax);
    }

    ExecutionParameters after(long seq) {
        return new ExecutionParameters(
                seq, clients, clockSkewMillis, sessionWindow, sessionsPerClient, resultBytesMax, eventBytesMax);
    }

    /** What {@code seq} is executed under. */
    public static ExecutionParameters at(List<ExecutionParameters> ascending, long seq) {
        ExecutionParameters found = ascending.get(0);
        for (ExecutionParameters terms : ascending) {
            if (terms.after < seq) {
                found = terms;
            }
        }
        return found;
    }
}
