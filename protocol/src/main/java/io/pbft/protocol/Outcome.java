package io.pbft.protocol;

/** The outcome of an ordered operation. Replicas agree on the outcome as well as on the result. */
public enum Outcome {
    /** The state machine executed the operation and returned the result. */
    EXECUTED(1),
    /** Not executed, because the session was evicted or is older than every retained session. */
    SESSION_EXPIRED(2),
    /** Not executed, because the session's start time is too far ahead of the agreed time. */
    SESSION_IN_FUTURE(3),
    /** Not executed, because the operation number is beyond the session window. */
    OUT_OF_WINDOW(4),
    /** The state machine rejected the operation with an error. The result is the error text. */
    FAILED(5),
    /** The operation had no effect, because the client's unacknowledged results left no space for its result. */
    RESULTS_FULL(6);

    private final byte code;

    Outcome(int code) {
        this.code = (byte) code;
    }

    public byte code() {
        return code;
    }
}
