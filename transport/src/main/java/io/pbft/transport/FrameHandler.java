package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.net.InetAddress;

/**
 * Receives frames and the news of peers. Called on event-loop threads, which serve many connections: never block in
 * here. The frames of one connection come one after the other, in their order; different connections may call at the
 * same time when there is more than one event loop.
 */
public interface FrameHandler {
    /**
     * A frame has arrived; it is not empty. A handler that cannot keep up pauses the connection through {@code from}:
     * no further frame of it comes until it is resumed, and the sender's own queue fills up instead of memory here.
     */
    void onFrame(Inbound from, Bytes frame);

    /**
     * A connection with {@code peer} has come up (also when it joins or replaces another one), or the last one has
     * gone. A broken connection is reported as soon as it is noticed: at once when the peer's process dies, after the
     * read idle time when the network goes silent, after resuming when reading is paused. These calls are serialised,
     * whatever the number of event loops.
     */
    void onPeer(NodeId peer, boolean up);

    /**
     * What {@code peer} says of itself in the handshake of a new connection, before {@link #onPeer} reports that; as sure as
     * the peer's key is. Empty where it says nothing, as builds before this method do.
     */
    default void onGreeting(NodeId peer, Bytes greeting) {}

    /**
     * Reports that {@code peer} authenticated itself and then rejected this node's key. Called for every such attempt to
     * connect. A peer that is down or has no free connection is not reported.
     */
    default void onKeyRejected(NodeId peer) {}

    /** Somebody at {@code address} has held a place for the whole time of a handshake, while newcomers were turned away. */
    default void onStranger(InetAddress address) {}

    /** {@code client} has much to read, and has taken nothing of it since the last keep-alive was due. Told for each one. */
    default void onUnread(NodeId client) {}
}
