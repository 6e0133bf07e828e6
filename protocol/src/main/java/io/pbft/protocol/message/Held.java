package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;

/**
 * Notifies the primary that a backup received the request with this {@link
 * io.pbft.protocol.message.client.Request#digest} in a {@link io.pbft.protocol.message.client.SpreadRequest}.
 */
public record Held(Digest request) implements Message {
    @Override
    public MessageType type() {
        return MessageType.HELD;
    }
}
