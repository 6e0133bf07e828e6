package io.pbft.replica;

import org.jetbrains.annotations.ApiStatus;

/**
 * An exception that the application's state machine threw. The replica rolls back the operation and continues.
 *
 * @param seq the sequence number of the operation; for a query, the last one executed
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record OperationFailure(Kind kind, long seq, int client, Exception cause) {
    /** The kind of call that failed. */
    public enum Kind {
        OPERATION,
        QUERY,
        ACTIVATION,
        TIMER
    }
}
