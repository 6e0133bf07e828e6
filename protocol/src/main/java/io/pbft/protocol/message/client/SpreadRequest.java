package io.pbft.protocol.message.client;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;

/**
 * A request that the client spreads to all replicas, so that the primary need not send it (TOCS'02, section 4.2).
 * The primary orders it. A backup stores it and sends {@link io.pbft.protocol.message.Held}, but does not wait for its
 * execution.
 */
public record SpreadRequest(Signed<Request> request) implements Message {
    @Override
    public MessageType type() {
        return MessageType.SPREAD;
    }
}
