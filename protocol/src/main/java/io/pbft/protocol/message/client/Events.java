package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import java.util.List;
import java.util.Optional;

/**
 * One replica's response to a {@link FollowRequest}. It is unsigned, so only the connection authenticates it.
 *
 * @param upTo for {@link Availability#KEPT}, the position up to which {@code marks} covers the requested events. For {@link
 *     Availability#GONE}, the position from which the client can follow again
 * @param marks the end position and digest of each link of the {@link io.pbft.protocol.proof.EventChain}
 * @param content the encoded chain, if the client requested it
 */
public record Events(
        long id, long nonce, Availability availability, Place upTo, List<ChainMark> marks, Optional<Bytes> content)
        implements Message {
    /** The availability of the requested events. */
    public enum Availability {
        /** The replica has the events. */
        KEPT(1),
        /** Some of the events have been discarded, or a migration has changed the data without events. */
        GONE(2),
        /** The cluster does not retain events. */
        NONE(3),
        /** The client is not permitted to read the events. */
        REFUSED(4);

        private final byte code;

        Availability(int code) {
            this.code = (byte) code;
        }

        public byte code() {
            return code;
        }
    }

    /** The end position of a link, and the digest of the chain up to that position. */
    public record ChainMark(Place position, Digest digest) {}

    public Events {
        marks = List.copyOf(marks);
    }

    /** Creates a response without events. */
    public Events(FollowRequest request, Availability availability, Place upTo) {
        this(request.id(), request.nonce(), availability, upTo, List.of(), Optional.empty());
    }

    @Override
    public MessageType type() {
        return MessageType.EVENTS;
    }
}
