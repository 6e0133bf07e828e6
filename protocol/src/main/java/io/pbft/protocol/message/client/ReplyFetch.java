package io.pbft.protocol.message.client;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;

/** Requests a full result of which the client has only the digest. The connection identifies the client. */
public record ReplyFetch(long epoch, long number) implements Message {
    @Override
    public MessageType type() {
        return MessageType.REPLY_FETCH;
    }
}
