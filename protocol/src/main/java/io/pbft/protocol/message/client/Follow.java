package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;

/**
 * A client asks one replica for events. The replica answers, with {@link Events}, as soon as it has some, or has executed
 * {@code until}; a later question with the same {@code id} takes the place of this one.
 *
 * @param id tells apart what one client follows; the answer carries it, as it does the nonce
 * @param prefix with which the keys of events begin
 * @param below a key that they come before; empty: none
 * @param after only events behind this place; {@link Place#NOW}: none at all, the question is how far the replica is
 * @param until the sequence number from which on it answers even without events
 * @param upToDate whether it answers only after it has executed everything that it had sent COMMIT for when the question
 *     arrived, as in a {@link ReadRequest}
 * @param full whether to send the events, or only their digests
 * @param era as in a {@link ReadRequest}
 */
public record Follow(
        long id,
        long nonce,
        Bytes prefix,
        Bytes below,
        Place after,
        long until,
        boolean upToDate,
        boolean full,
        long era)
        implements Message {
    /** Of a client that knows the cluster as it began. */
    public Follow(
            long id, long nonce, Bytes prefix, Bytes below, Place after, long until, boolean upToDate, boolean full) {
        this(id, nonce, prefix, below, after, until, upToDate, full, 0);
    }

    /** Whether an event with this key is asked for. */
    public boolean wants(Bytes key) {
        return key.startsWith(prefix) && (below.isEmpty() || key.compareTo(below) < 0);
    }

    @Override
    public MessageType type() {
        return MessageType.FOLLOW;
    }
}
