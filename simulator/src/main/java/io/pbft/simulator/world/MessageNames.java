package io.pbft.simulator.world;

import io.pbft.protocol.MessageType;

/** Relates the types of the wire format to the messages of the PBFT paper. */
public final class MessageNames {
    private MessageNames() {}

    /** A PRE-PREPARE is sent with its batch (PROPOSAL), with a part of it (OUTLINE) or without it. */
    public static MessageType inPaper(MessageType type) {
        return type == MessageType.PROPOSAL || type == MessageType.OUTLINE ? MessageType.PRE_PREPARE : type;
    }

    public static String of(MessageType type) {
        return inPaper(type).name().replace('_', '-');
    }
}
