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

    /**
     * Returns the key under which a connection remembers a subscription. A process counts its IDs up from a random value, so
     * their upper half identifies it, and a connection needs only one key for any number of subscriptions.
     */
    static long routingKey(long subscriptionId) {
        return subscriptionId >>> Integer.SIZE;
    }

    /** Returns the routing key of the response, or empty for any other frame. */
    public static OptionalLong routingKey(NodeId from, Bytes frame) {
        return from.isClient() && frame.get(0) == MessageType.FOLLOW.code() && frame.size() > Long.BYTES
                ? OptionalLong.of(routingKey(frame.getLong(1)))
                : OptionalLong.empty();
    }
}
