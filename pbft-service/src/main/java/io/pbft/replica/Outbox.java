package io.pbft.replica;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.Outline;
import io.pbft.protocol.message.ProposedBatch;
import java.util.Map;
import org.jetbrains.annotations.ApiStatus;

/**
 * Sends a replica's messages. Methods never block or throw because of the network. A message that cannot be sent
 * immediately is dropped, and the protocol retransmits it if necessary.
 *
 * <p>Called from the driver's thread and from the driver's reply executor.
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public interface Outbox {
    void send(NodeId to, Message message);

    /** Sends a message to all other replicas. */
    void broadcast(Message message);

    /** Broadcasts {@code proposed}; a backup that has an entry in {@code outlines} may be sent that instead. */
    default void propose(ProposedBatch proposed, Map<Integer, Outline> outlines) {
        broadcast(proposed);
    }
}
