package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;

/**
 * A client's request for events from one replica. The replica responds with {@link Events} as soon as it has matching
 * events or has executed {@code untilSeq}. A later request with the same {@code id} replaces this one.
 *
 * @param id identifies the subscription within the client. The response echoes it and the nonce
 * @param prefix the key prefix of the requested events
 * @param keyLimit the exclusive upper bound on keys, or empty for no bound
 * @param after the position after which events are requested; {@link Place#NOW} requests only the replica's position
 * @param untilSeq the sequence number at which the replica responds even if it has no events
 * @param upToDate whether the replica first executes every batch for which it had sent a COMMIT when the request
 *     arrived, as in a {@link ReadRequest}
 * @param fullEvents whether to send the events or only their digests
 * @param era see {@link ReadRequest}
 */
public record FollowRequest(
        long id,
        long nonce,
        Bytes prefix,
        Bytes keyLimit,
        Place after,
        long untilSeq,
        boolean upToDate,
        boolean fullEvents,
        long era)
        implements Message {
    /** Creates a request for era 0. */
    public FollowRequest(
            long id,
            long nonce,
            Bytes prefix,
            Bytes keyLimit,
            Place after,
            long untilSeq,
            boolean upToDate,
            boolean fullEvents) {
        this(id, nonce, prefix, keyLimit, after, untilSeq, upToDate, fullEvents, 0);
    }

    /** Returns whether an event with this key matches the request. */
    public boolean matches(Bytes key) {
        return key.startsWith(prefix) && (keyLimit.isEmpty() || key.compareTo(keyLimit) < 0);
    }

    @Override
    public MessageType type() {
        return MessageType.FOLLOW;
    }
}
