package io.pbft.simulator.byzantine;

import io.pbft.protocol.NodeId;
import io.pbft.protocol.message.Message;

/**
 * A kind of Byzantine behaviour. A Byzantine replica runs the correct core, with a chain of behaviours between the core
 * and the network. Behaviours can alter, withhold, delay or invent outgoing messages for each receiver, and can filter
 * incoming messages. They cannot sign with the current key of any other node. Not thread-safe.
 */
abstract class Behaviour {
    /** Handles a message from the core or the previous behaviour. Forwarding it unchanged is the correct behaviour. */
    void onSend(NodeId to, Message message, BehaviourContext context) {
        context.forward(to, message);
    }

    /** Returns whether to deliver an incoming message to the core. */
    boolean shouldDeliver(NodeId from, Message message, BehaviourContext context) {
        return true;
    }

    /** Runs on each tick of the replica's clock. */
    void tick(BehaviourContext context) {}
}
