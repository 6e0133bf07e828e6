package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;

/** The receiving side of one authenticated connection. Thread-safe. */
public interface InboundConnection {
    /** Returns the authenticated identity of the peer. */
    NodeId peer();

    /**
     * Pauses reading, if it is not already paused. A call from {@link FrameHandler#onFrame} takes effect before the
     * next frame. After a call from another thread, frames in flight may still be delivered.
     */
    void pauseReading();

    /**
     * Sends a frame on this connection only, because several processes may share a client's key and only one of them
     * sent the request. Returns false if the connection is closed.
     */
    default boolean respond(Lane lane, Bytes frame) {
        return false;
    }

    /**
     * Records that a request with this ID arrived here, so that {@link Transport#respond} routes its replies to this
     * connection instead of the peer's other connections.
     */
    default void recordRequest(long requestId) {}

    /** Returns whether the connection is closed, in which case it never needs to be resumed. */
    default boolean isClosed() {
        return false;
    }

    /** Resumes reading. Does nothing if reading is not paused or the connection is closed. */
    void resumeReading();
}
