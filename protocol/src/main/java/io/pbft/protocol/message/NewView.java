package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import java.util.List;

/**
 * Starts {@code view}. The new primary proves that a quorum requested the view and lists the batches that must be
 * proposed again (OSDI'99, section 4.4, NEW-VIEW).
 *
 * @param viewChanges V, the VIEW-CHANGEs of a quorum for {@code view}, in ascending replica order
 * @param prePrepares O, a PRE-PREPARE in {@code view} for each sequence number between min-s and max-s, in ascending
 *     order without gaps. Every replica recomputes O from V and compares
 */
public record NewView(
        long view, List<Signed<ViewChange>> viewChanges, List<Signed<PrePrepare>> prePrepares, int replica)
        implements Statement {
    public NewView {
        viewChanges = List.copyOf(viewChanges);
        prePrepares = List.copyOf(prePrepares);
    }

    @Override
    public MessageType type() {
        return MessageType.NEW_VIEW;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
