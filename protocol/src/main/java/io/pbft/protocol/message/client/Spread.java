package io.pbft.protocol.message.client;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Signed;

/**
 * A request that its client sends to all replicas, so that the primary need not (TOCS'02, section 5.1.5). The primary orders it;
 * a backup holds it, says {@link io.pbft.protocol.message.Held}, and does not wait for it.
 */
public record Spread(Signed<Request> request) implements Message {
    @Override
    public MessageType type() {
        return MessageType.SPREAD;
    }
}
