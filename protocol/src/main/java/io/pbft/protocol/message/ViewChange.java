package io.pbft.protocol.message;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Statement;
import java.util.List;

/**
 * Requests a change to {@code view} and reports the sender's log (OSDI'99, section 4.4, VIEW-CHANGE).
 *
 * @param view the target view, which is higher than every view that the replica voted in
 * @param stable the certificate of the replica's last stable checkpoint
 * @param prepared the highest-view certificate for each sequence number in the window that prepared at this replica, in
 *     strictly ascending sequence order. Each has a view below {@code view}
 */
public record ViewChange(long view, CheckpointCertificate stable, List<PreparedCertificate> prepared, int replica)
        implements Statement {
    public ViewChange {
        prepared = List.copyOf(prepared);
    }

    @Override
    public MessageType type() {
        return MessageType.VIEW_CHANGE;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
