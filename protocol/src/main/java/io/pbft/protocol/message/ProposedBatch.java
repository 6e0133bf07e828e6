package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;

/** A PRE-PREPARE with the batch whose digest it names. The wire format calls this message PROPOSAL. */
public record ProposedBatch(Signed<PrePrepare> prePrepare, Batch batch) implements Message {
    @Override
    public MessageType type() {
        return MessageType.PROPOSAL;
    }
}
