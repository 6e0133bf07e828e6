package io.pbft.protocol;

import io.pbft.crypto.Digest;
import org.jetbrains.annotations.ApiStatus;

/**
 * The root of a Merkle tree (RFC 9162) over {@code leaves} {@link ReplyLeaf}s. Signing the root authenticates many
 * replies with one signature.
 *
 * @param view the replica's current view, from which clients derive the primary for their next request
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record ReplyRoot(long view, Digest root, int leaves, int replica) implements Statement {
    @Override
    public MessageType type() {
        return MessageType.REPLY_ROOT;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
