package io.pbft.protocol.message;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;

/**
 * The primary's assignment of a sequence number to a batch digest (TOCS'02, section 4.3, PRE-PREPARE). A {@link
 * ProposedBatch} carries it together with the batch.
 */
public record PrePrepare(long view, long seq, Digest digest, int replica) implements Vote {
    @Override
    public MessageType type() {
        return MessageType.PRE_PREPARE;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
