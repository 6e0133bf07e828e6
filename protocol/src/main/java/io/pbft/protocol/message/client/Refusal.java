package io.pbft.protocol.message.client;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;

/** An unsigned hint that a replica cannot accept a request now. It is reliable only if f + 1 replicas send it. */
public record Refusal(long epoch, long number, Reason reason) implements Message {
    /** The reason, with its wire code. */
    public enum Reason {
        OVERLOADED(1),
        SESSION_EXPIRED(2);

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
