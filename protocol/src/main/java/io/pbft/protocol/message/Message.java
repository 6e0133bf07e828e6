package io.pbft.protocol.message;

import io.pbft.protocol.Link;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Follow;
import io.pbft.protocol.message.client.ReadReply;
import io.pbft.protocol.message.client.ReadRequest;
import io.pbft.protocol.message.client.Refusal;
import io.pbft.protocol.message.client.Reply;
import io.pbft.protocol.message.client.ReplyFetch;
import io.pbft.protocol.message.client.Spread;

/**
 * What travels in one frame: a signed statement, or a record that nobody signs and that is believed only as far as its
 * contents prove themselves and as the connection proves its sender.
 */
public sealed interface Message
        permits Signed,
                Proposal,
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
                Spread,
                Held,
                Outline,
                Notice,
                Follow,
                Events {
    MessageType type();
}
