package io.pbft.protocol.message.client;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;

/** A client asks one replica for a result in full that it has only the digest of. The client is the connection's. */
public record ReplyFetch(long epoch, long number) implements Message {
    @Override
    public MessageType type() {
        return MessageType.REPLY_FETCH;
    }
}
