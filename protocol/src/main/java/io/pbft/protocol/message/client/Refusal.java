package io.pbft.protocol.message.client;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;

/** An unsigned hint that a replica cannot accept a request now. It is reliable only if f + 1 replicas send it. */
public record Refusal(long epoch, long number, Reason reason) implements Message {
    /** No session has this epoch, so clients of release 0.7.0 ignore the refusal of a read. */
    private static final long READ_EPOCH = Long.MAX_VALUE;

    /** Returns the hint that a stale read waits for an overdue confirmation. The number cannot encode the nonce's sign. */
    public static Refusal ofRead(long nonce) {
        return new Refusal(READ_EPOCH, nonce & Long.MAX_VALUE, Reason.OVERLOADED);
    }

    /** Returns the hint that the time of a certified read is too far from the replica's clock. */
    public static Refusal ofCertifiedRead(long nonce) {
        return new Refusal(READ_EPOCH, nonce, Reason.CLOCK_SKEW);
    }

    public boolean isForRead() {
        return epoch == READ_EPOCH;
    }

    /** The reason, with its wire code. */
    public enum Reason {
        OVERLOADED(1),
        SESSION_EXPIRED(2),
        CLOCK_SKEW(3);

        private final byte code;

        Reason(int code) {
            this.code = (byte) code;
        }

        public byte code() {
            return code;
        }
    }

    @Override
    public MessageType type() {
        return MessageType.REFUSAL;
    }
}
