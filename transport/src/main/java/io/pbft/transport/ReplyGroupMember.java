package io.pbft.transport;

import io.pbft.crypto.Bytes;

/**
 * One connection's part in a reply group. A process with many client identities has one connection per identity to each
 * replica, so a batch would cost both sides a TLS record, a packet and system calls per identity. The connections that
 * one event loop has to one replica therefore form a group, and the replica may send a small reply on a different
 * connection of the group if that connection is about to write anyway. Clients may do the same with
 * {@linkplain Transport#sendSoleRequest some requests}.
 *
 * <p>{@link ClientReplyGroups} and {@link ReplicaReplyGroups} implement the two sides. They exchange group frames, which
 * the {@link FrameHandler} never sees. All methods except {@link #tryForward} run on the connection's event loop.
 */
interface ReplyGroupMember {
    /** The size of the secret that identifies a group. */
    int TOKEN_BYTES = 16;

    /** The size of the largest reply or request that is forwarded. For a larger frame, a separate write adds little. */
    int REPLY_BYTES_MAX = 2 << 10;

    /** The size of the largest group frame, which is a member number and a reply. */
    int FRAME_BYTES_MAX = Long.BYTES + REPLY_BYTES_MAX;

    /** Permits a member to forward requests. */
    Bytes JOINED = Bytes.fromHex("ffffffffffffffff01");

    /** The role of a connection that can never belong to a group. */
    ReplyGroupMember NONE = new ReplyGroupMember() {};

    default void onEstablished(PeerConnection connection) {}

    /** Handles a group frame, and returns whether it was valid. */
    default boolean onGroupFrame(PeerConnection own, Bytes frame) {
        return false;
    }

    /** Queues a frame on a different connection. If it returns false, the caller sends the frame on {@code own}. */
    default boolean tryForward(PeerConnection own, Bytes frame) {
        return false;
    }

    default void onClosed() {}
}
