package io.pbft.replica.server.net;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import java.util.OptionalLong;

/**
 * Recognizes a {@link io.pbft.protocol.message.client.FollowRequest} without decoding it, so that the response can be routed
 * to the connection that sent it.
 */
public final class SubscriptionFrame {
    private SubscriptionFrame() {}

    /** Returns the ID that the response will carry, or empty for any other frame. */
    public static OptionalLong subscriptionId(NodeId from, Bytes frame) {
        return from.isClient() && frame.get(0) == MessageType.FOLLOW.code() && frame.size() > Long.BYTES
                ? OptionalLong.of(frame.asReadOnlyBuffer().getLong(1))
                : OptionalLong.empty();
    }
}
