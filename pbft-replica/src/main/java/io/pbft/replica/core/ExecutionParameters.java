package io.pbft.replica.core;

import io.pbft.protocol.ProtocolParameters;
import java.util.List;

/**
 * The parameters that affect execution results. Every replica must execute a given sequence number with the same
 * values, including when it re-executes after a restart. Each change therefore names the sequence number after which it
 * applies.
 *
 * @param afterSeq these values apply above this sequence number, until the next change
 * @param clients the number of clients that share the budget for cached results
 * @param clockSkewMillis see {@link ProtocolParameters}, which also defines the remaining components
 */
public record ExecutionParameters(
        long afterSeq,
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

    /** Returns whether all values except {@code afterSeq} are equal. */
    public boolean hasSameValues(ExecutionParameters other) {
        return other.withAfterSeq(afterSeq).equals(this);
    }

    public ExecutionParameters withClientCount(int number) {
        return new ExecutionParameters(
                afterSeq, number, clockSkewMillis, sessionWindow, sessionsPerClient, resultBytesMax, eventBytesMax);
    }

    ExecutionParameters withAfterSeq(long seq) {
        return new ExecutionParameters(
                seq, clients, clockSkewMillis, sessionWindow, sessionsPerClient, resultBytesMax, eventBytesMax);
    }

    /** Returns the parameters that apply when {@code seq} is executed. */
    public static ExecutionParameters activeAt(List<ExecutionParameters> ascending, long seq) {
        ExecutionParameters found = ascending.get(0);
        for (ExecutionParameters entry : ascending) {
            if (entry.afterSeq < seq) {
                found = entry;
            }
        }
        return found;
    }
}
