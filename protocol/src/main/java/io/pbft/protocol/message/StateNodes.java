package io.pbft.protocol.message;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import java.util.List;

/**
 * State tree nodes of the checkpoint at {@code seq}. The receiver checks each node against the digest in its parent, up
 * to the certified root.
 *
 * @param available false if the sender does not have that checkpoint, in which case {@code nodes} is empty
 */
public record StateNodes(long seq, boolean available, List<Node> nodes) implements Message {
    /** A node's path and content. The parent node contains the digest of the content. */
    public record Node(Bytes path, Bytes content) {}

    public StateNodes {
        nodes = List.copyOf(nodes);
    }

    @Override
    public MessageType type() {
        return MessageType.STATE_NODES;
    }
}
