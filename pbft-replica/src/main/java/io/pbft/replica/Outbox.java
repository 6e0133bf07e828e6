package io.pbft.replica;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.Proposal;
import java.util.Map;

/**
 * Where messages leave. No method blocks or throws for what the network does: a message that cannot be sent now is
 * dropped, and the protocol resends what is needed.
 *
 * <p>The driver's thread calls it, and so does the executor that the driver was given for replies.
 */
public interface Outbox {
    void send(NodeId to, Message message);

    /** To all other replicas. */
    void broadcast(Message message);

    /** Broadcasts {@code proposal}; a backup that has an entry in {@code outlines} may be sent that instead. */
    default void propose(Proposal proposal, Map<Integer, Outline> outlines) {
        broadcast(proposal);
    }
}
