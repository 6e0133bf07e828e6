package io.pbft.protocol;

import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.NewView;
import io.pbft.protocol.message.OutcomeVote;
import io.pbft.protocol.message.ViewChange;
import io.pbft.protocol.message.Vote;
import io.pbft.protocol.message.client.Request;
import org.jetbrains.annotations.ApiStatus;

/**
 * The signed content of a message. The signature covers the cluster, the type and every field (see {@link
 * io.pbft.protocol.codec.SigningPayload}), so it cannot be reused for a different type, cluster or signer.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public sealed interface Statement permits Request, Vote, Checkpoint, OutcomeVote, ViewChange, NewView, ReplyRoot {
    MessageType type();

    /** Returns the node whose key verifies the signature. */
    NodeId signer();
}
