package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;

/** A backup tells the primary that the request with this {@link io.pbft.protocol.message.client.Request#digest} was {@link io.pbft.protocol.message.client.Spread} to it. */
public record Held(Digest request) implements Message {
    @Override
    public MessageType type() {
        return MessageType.HELD;
    }
}
