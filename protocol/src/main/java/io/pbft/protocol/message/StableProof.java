package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;

/** The certificate of a stable checkpoint. It notifies a lagging replica that it needs a state transfer. */
public record StableProof(CheckpointCertificate certificate) implements Message {
    @Override
    public MessageType type() {
        return MessageType.STABLE_PROOF;
    }
}
