package io.pbft.protocol;

import io.pbft.crypto.Digest;

/** A backup tells the primary that the request with this {@link Request#digest} was {@link Spread} to it. */
public record Held(Digest request) implements Message {
    @Override
    public MessageType type() {
        return MessageType.HELD;
    }
}
