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
 *
 * <p>A group frame has the highest bit of its length set. The frames are these:
 *
 * <ul>
 *   <li>The first group frame of a client contains a unique member number (i64) and a random token of 16 bytes.
 *       Connections with the same token form a group. A process uses a different secret token for each replica.
 *   <li>A replica may then send a reply of up to 2 KiB on any connection of the group, after the addressee's member
 *       number. A client ignores unknown member numbers.
 *   <li>A replica may confirm each member with the member number -1 followed by the byte 1. Confirmed members may carry
 *       each other's requests of up to 2 KiB, after the sender's member number. The replica applies the sender's
 *       limits, and retains only its latest such request while the sender is paused. A client therefore takes part only
 *       with each replica's first copy of its only outstanding request. If the carrier is paused, revoked or closed,
 *       the sender retransmits on its own connections.
 * </ul>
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
