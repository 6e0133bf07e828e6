package io.pbft.transport;

/** The reason for dropping a frame, or for rejecting or closing a connection. Counted in {@link TransportStats}. */
public enum Incident {
    /** A frame was addressed to a peer that is not connected. */
    DROPPED_NOT_CONNECTED,
    /** The oldest frame of a full priority lane was dropped. */
    DROPPED_PRIORITY_FULL,
    /** The oldest frame of a full bulk lane was dropped, because the peer reads too slowly. */
    DROPPED_BULK_FULL,
    /** A frame was still queued when its connection closed. */
    DROPPED_CONNECTION_CLOSED,

    /** The limit on concurrent handshakes was reached. */
    REFUSED_HANDSHAKES_FULL,
    /** The limit on concurrent handshakes from one address was reached. */
    REFUSED_ADDRESS_FULL,
    /** A client authenticated, but the limit on client connections was reached. */
    REFUSED_CONNECTIONS_FULL,
    /** The peer's key is not registered, does not belong to the dialled node, or may not dial this node. */
    REFUSED_KEY,
    /** The peer did not use TLS 1.3 with a certificate, or aborted the handshake. */
    HANDSHAKE_FAILED,
    HANDSHAKE_TIMEOUT,

    /** The dialled peer closed the connection before accepting it, because it rejects this key, is full or timed out. */
    CLOSED_BEFORE_ACCEPTED,
    /** A newer connection from the same node replaced this one. */
    CLOSED_REPLACED,
    /** The peer was removed or its key was rotated. */
    CLOSED_KEY_RETIRED,
    /** No data arrived within the read idle timeout. */
    CLOSED_READ_IDLE,
    /** A client with a large backlog read none of it within the read idle timeout. */
    CLOSED_UNREAD,
    /** The connections of one or all clients buffered too much data, and this was the fullest client's fullest one. */
    CLOSED_BUFFERS_FULL,
    /** A frame's length was negative or above the limit. */
    CLOSED_BAD_FRAME,
    /** The connection failed with an I/O error. */
    CLOSED_IO_ERROR,
    /** The peer closed the connection. */
    CLOSED_BY_PEER,
    /** This transport was closed. */
    CLOSED_HERE,
    /** The local frame handler threw an exception. */
    CLOSED_HANDLER_FAILED,
    /** An outgoing connection attempt failed. */
    DIAL_FAILED
}
