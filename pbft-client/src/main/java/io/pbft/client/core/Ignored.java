package io.pbft.client.core;

/** The reason why a replica's message was ignored. The client counts messages under these names. */
public enum Ignored {
    /** The sender is not a member of the cluster. */
    NOT_A_REPLICA,
    /** Clients do not handle this message type. */
    WRONG_TYPE,
    /** The reply is for a different client. */
    WRONG_CLIENT,
    /** The reply is for a different session of this client. */
    WRONG_SESSION,
    /** The operation has already completed or been dropped. */
    ALREADY_DONE,
    /** The operation number was never sent. */
    NEVER_SENT,
    /** The operation's digest does not match the bytes that were submitted under this number. */
    WRONG_OPERATION,
    /** The message is a duplicate. */
    REPEATED,
    /** The reply contradicts an earlier one from the same replica. */
    CONTRADICTION,
    /** The replica's buffer is full. The digest was counted, but the result bytes were dropped. */
    TOO_MUCH_HELD,
    /** The read is unknown or has already completed. */
    UNKNOWN_READ,
    /** An operation exceeded a session window that was reduced after it was sent. The client sends it again. */
    WINDOW_REDUCED,
    /** The reply was validly signed, but f + 1 replicas then agreed on a different result. */
    OUTVOTED
}
