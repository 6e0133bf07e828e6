package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.net.InetAddress;

/**
 * Receives frames and connection events. Methods run on shared event loop threads and must not block. The frames of one
 * connection are delivered one at a time and in order. With several event loops, different connections may call the
 * handler concurrently.
 */
public interface FrameHandler {
    /**
     * Receives a non-empty frame. To apply backpressure, pause the connection through {@code from}. Frames then
     * accumulate in the sender's queue instead of local memory until the connection is resumed.
     */
    void onFrame(InboundConnection from, Bytes frame);

    /**
     * Reports that a connection to {@code peer} came up, including an additional or replacement connection, or that its
     * last connection closed. A failure is detected immediately if the peer's process dies, after the read idle timeout
     * if the network goes silent, and only after resuming if reading is paused. Calls are serialized across event
     * loops.
     */
    void onPeerConnection(NodeId peer, boolean up);

    /**
     * Receives the greeting from a new connection's handshake, before {@link #onPeerConnection} reports the connection. The
     * greeting is authenticated by the peer's key. It is empty if the peer sent none, as older releases do.
     */
    default void onGreeting(NodeId peer, Bytes greeting) {}

    /**
     * Reports that {@code peer} authenticated itself and then rejected this node's key. Called for every such attempt to
     * connect. A peer that is down or has no free connection is not reported.
     */
    default void onKeyRejected(NodeId peer) {}

    /**
     * Reports, up to twenty times per second, that data arrives from a replica, even if it is only part of a frame.
     *
     * @param roundTripMillis the round trip that TCP measured when the connection was new, or 0 without Linux's epoll
     */
    default void onReplicaHeard(NodeId replica, int roundTripMillis) {}

    /** Reports that an unauthenticated peer held a handshake slot until the timeout while other peers were rejected. */
    default void onHandshakeSlotAbuse(InetAddress address) {}

    /** Reports, once per keep-alive interval, that {@code client} has a large backlog and read none of it. */
    default void onClientNotReading(NodeId client) {}

    /** Reports that dialling a peer ran out of memory. The transport may never dial that peer again. */
    default void onDialerFailed(OutOfMemoryError cause) {}
}
