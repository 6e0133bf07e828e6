package io.pbft.protocol.message;

import io.pbft.protocol.Link;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.FollowRequest;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.SpreadRequest;

/**
 * The content of one frame: a signed statement or an unsigned record. An unsigned record is authenticated only by the
 * proofs that it contains and by the connection that delivered it.
 */
public sealed interface Message
        permits Signed,
                ProposedBatch,
                Reply,
                ReplyFetch,
                Refusal,
                ReadRequest,
                ReadReply,
                Status,
                Decision,
                StableProof,
                BatchFetch,
                BatchBody,
                StateFetch,
                StateNodes,
                Link,
                SpreadRequest,
                Held,
                Outline,
                RequestNotice,
                FollowRequest,
                Events {
    MessageType type();
}
