package io.pbft.client.core;

/** The reason why a call has no result. */
public enum CallFailure {
    /** The operation was never sent, so it will never be executed. */
    NOT_SENT,
    /** The queue was full, and the call was never sent. */
    OVERLOADED,
    /** The operation was sent and may be executed, at most once. */
    UNKNOWN,
    /**
     * The operation previously failed as {@link #UNKNOWN} and is no longer retransmitted. Its outcome will remain unknown.
     */
    GIVEN_UP,
    /** The operation was sent, and then the replicas evicted the session. Its outcome will remain unknown. */
    SESSION_LOST,
    /** A read received no reply. It had no effect. */
    READ_UNANSWERED,
    /** Too few replicas have a confirmed state for a stale read. */
    READ_UNCONFIRMED,
    /** Too few replicas run a release with certified reads. */
    READ_UNSUPPORTED,
    /** Too few replicas accept the time of a certified read. */
    READ_CLOCK_SKEW
}
