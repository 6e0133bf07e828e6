package io.pbft.replica.core;

import io.pbft.protocol.ProtocolParameters;
import java.util.List;

/**
 * The parameters that affect execution results. Every replica must execute a given sequence number with the same
 * values, including when it re-executes after a restart. Each change therefore names the sequence number after which it
 * applies.
 *
 * @param after these values apply above this sequence number, until the next change
 * @param clients the number of clients that share the budget for cached results
 * @param clockSkewMillis see {@link ProtocolParameters}, which also defines the remaining components
 */
public record ExecutionParameters(
        long after,
        int clients,
        int clockSkewMillis,
        int sessionWindow,
        int sessionsPerClient,
        int resultBytesMax,
        int eventBytesMax) {

    /** Extracts the execution parameters from a configuration. */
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

    /** Returns whether all values except {@code after} are equal. */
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

    /** Returns the parameters that apply when {@code seq} is executed. */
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
