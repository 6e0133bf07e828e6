package io.pbft.replica.server.net;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import java.util.OptionalLong;

/** Tells by its first bytes whether a frame is a {@link io.pbft.protocol.message.client.Follow}, whose answer belongs to one connection. */
public final class FollowFrame {
    private FollowFrame() {}

    /** The id that its answer will carry; nothing for any other frame. */
    public static OptionalLong id(NodeId from, Bytes frame) {
        return from.isClient() && frame.get(0) == MessageType.FOLLOW.code() && frame.size() > Long.BYTES
                ? OptionalLong.of(frame.asReadOnlyBuffer().getLong(1))
                : OptionalLong.empty();
    }
}
