package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;

/**
 * A client's request for events from one replica. The replica responds with {@link Events} as soon as it has matching
 * events or has executed {@code until}. A later request with the same {@code id} replaces this one.
 *
 * @param id identifies the subscription within the client. The response echoes it and the nonce
 * @param prefix the key prefix of the requested events
 * @param below the exclusive upper bound on keys, or empty for no bound
 * @param after the position after which events are requested; {@link Place#NOW} requests only the replica's position
 * @param until the sequence number at which the replica responds even if it has no events
 * @param upToDate whether the replica first executes every batch for which it had sent a COMMIT when the request
 *     arrived, as in a {@link ReadRequest}
 * @param full whether to send the events or only their digests
 * @param era see {@link ReadRequest}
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
    /** Creates a request for era 0. */
    public Follow(
            long id, long nonce, Bytes prefix, Bytes below, Place after, long until, boolean upToDate, boolean full) {
        this(id, nonce, prefix, below, after, until, upToDate, full, 0);
    }

    /** Returns whether an event with this key matches the request. */
    public boolean wants(Bytes key) {
        return key.startsWith(prefix) && (below.isEmpty() || key.compareTo(below) < 0);
    }

    @Override
    public MessageType type() {
        return MessageType.FOLLOW;
    }
}
