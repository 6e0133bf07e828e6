package io.pbft.protocol;

import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Request;

/**
 * What somebody signs. The signature covers the cluster, the type and every field (see {@link io.pbft.protocol.codec.SigningPayload}), so that
 * no statement can pass for another type's, another cluster's, or another signer's.
 */
public sealed interface Statement permits Request, Vote, Checkpoint, ViewChange, NewView, ReplyRoot {
    MessageType type();

    /** Whose statement this is: the signature is checked with this node's key. */
    NodeId signer();
}
