package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;

/** A committed batch with its certificate, which lets a lagging replica catch up. */
public record Decision(CommitCertificate certificate, Batch batch) implements Message {
    @Override
    public MessageType type() {
        return MessageType.DECISION;
    }
}
