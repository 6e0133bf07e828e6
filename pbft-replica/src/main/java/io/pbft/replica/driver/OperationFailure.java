package io.pbft.replica.driver;

/**
 * An exception that the application's state machine threw. The replica rolls back the operation and continues.
 *
 * @param seq the sequence number of the operation; for a query, the last one executed
 */
public record OperationFailure(Kind kind, long seq, int client, Exception cause) {
    /** The kind of call that failed. */
    public enum Kind {
        OPERATION,
        QUERY,
        ACTIVATION,
        TIMER
    }
}
