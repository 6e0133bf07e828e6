package io.pbft.protocol;

import io.pbft.crypto.Digest;
import org.jetbrains.annotations.ApiStatus;

/**
 * The root of a Merkle tree (RFC 9162) over {@code leaves} {@link ReplyLeaf}s. Signing the root authenticates many
 * replies with one signature.
 *
 * @param view the replica's current view, from which clients derive the primary for their next request
 * @param ofReads whether the leaves are {@link ReadLeaf}s. The signature then covers a different type, so that the answer
 *     to a read can never pass as the outcome of an ordered operation, or the reverse
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record ReplyRoot(long view, Digest root, int leaves, int replica, boolean ofReads) implements Statement {
    /** Creates the root over the outcomes of ordered operations. */
    public ReplyRoot(long view, Digest root, int leaves, int replica) {
        this(view, root, leaves, replica, false);
    }

    @Override
    public MessageType type() {
        return ofReads ? MessageType.READ_ROOT : MessageType.REPLY_ROOT;
    }

    @Override
    public NodeId signer() {
        return NodeId.replica(replica);
    }
}
