package io.pbft.protocol.message;

/**
 * The meaning of {@link Status#awaitedSeq}. Version 1 of the protocol uses that field only for a sequence number, so the two
 * later meanings are encoded as very large numbers. A version 1 replica treats them as an unreachable checkpoint, and orders
 * no null requests for it.
 *
 * <p>Every value decodes, and encodes to the same value again, because a Byzantine peer can send any of them.
 */
public sealed interface AwaitedField {
    /**
     * The sequence number that must be executed or covered by a stable checkpoint before the sender votes again.
     *
     * @param seq the sequence number, or 0 if the sender awaits none
     */
    record Checkpoint(long seq) implements AwaitedField {
        /** Returns false for 0, and for the unassigned values above the marker of a {@link SlowPrimaryReport}. */
        boolean isAwaited() {
            return seq > 0 && seq < SlowPrimaryReport.MARKER;
        }
    }

    /** The sender's wall clock. It is encoded as 2^62 plus the time. */
    record ClockReading(long millis) implements AwaitedField {
        private static final long FLAG = 1L << 62;
    }

    /** A complaint that the primary of the sender's view is slow. It is encoded as 2^61. */
    record SlowPrimaryReport() implements AwaitedField {
        private static final long MARKER = 1L << 61;
    }

    static AwaitedField decode(long value) {
        if ((value & ClockReading.FLAG) != 0) {
            return new ClockReading(value ^ ClockReading.FLAG);
        }
        return value == SlowPrimaryReport.MARKER ? new SlowPrimaryReport() : new Checkpoint(value);
    }

    default long encode() {
        return switch (this) {
            case Checkpoint(long seq) -> seq;
            case ClockReading(long millis) -> ClockReading.FLAG | millis;
            case SlowPrimaryReport _ -> SlowPrimaryReport.MARKER;
        };
    }
}
