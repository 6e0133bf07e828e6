package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;

/** The response to a {@link BatchFetch}. The batch's digest authenticates it. */
public record BatchBody(Batch batch) implements Message {
    @Override
    public MessageType type() {
        return MessageType.BATCH_BODY;
    }
}
