package io.pbft.protocol;

import org.jetbrains.annotations.ApiStatus;

/**
 * Reports bytes that are not a canonical encoding. Malformed input from a peer is expected, so the receiver counts the
 * reason and drops the frame. The exception has no stack trace, which keeps hostile input cheap to reject.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class MalformedMessage extends RuntimeException {
    private static final long serialVersionUID = 1L;

    /** The cause of the failure. Each failure has exactly one, so they can be counted. */
    public enum Reason {
        /** A field, or the data that a count or length announces, extends beyond the end of the frame. */
        TRUNCATED,
        /** Bytes follow the end of the message. */
        TRAILING_BYTES,
        /** The first byte is not the code of a {@link io.pbft.protocol.MessageType}. */
        UNKNOWN_TYPE,
        /** A code or flag has an undefined value. */
        UNKNOWN_CODE,
        /** A number is out of range. */
        OUT_OF_RANGE,
        /** A count exceeds its limit. */
        TOO_MANY,
        /** A length exceeds its limit. */
        TOO_LONG,
        /** A list is not in the required order. */
        OUT_OF_ORDER
    }

    private final transient Reason reason;

    public MalformedMessage(Reason reason, String detail) {
        super(reason + ": " + detail, null, false, false);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
