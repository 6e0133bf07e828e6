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
    void outgoing(NodeId to, Message message, Way way) {
        way.pass(to, message);
    }

    /** Returns whether to deliver an incoming message to the core. */
    boolean hears(NodeId from, Message message, Way way) {
        return true;
    }

    /** Runs on each tick of the replica's clock. */
    void tick(Way way) {}
}
