package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import java.util.List;
import java.util.Optional;

/**
 * One replica's response to a {@link Follow}. It is unsigned, so only the connection authenticates it.
 *
 * @param upTo for {@link Standing#KEPT}, the position up to which {@code marks} covers the requested events. For {@link
 *     Standing#GONE}, the position after which all events are still retained
 * @param marks the end position and digest of each link of the {@link io.pbft.protocol.proof.EventChain}
 * @param content the encoded chain, if the client requested it
 */
public record Events(long id, long nonce, Standing standing, Place upTo, List<Mark> marks, Optional<Bytes> content)
        implements Message {
    /** The availability of the requested events. */
    public enum Standing {
        /** The replica has the events. */
        KEPT(1),
        /** Some of the events have been discarded. */
        GONE(2),
        /** The cluster does not retain events. */
        NONE(3),
        /** The client is not permitted to read the events. */
        REFUSED(4);

        private final byte code;

        Standing(int code) {
            this.code = (byte) code;
        }

        public byte code() {
            return code;
        }
    }

    /** The end position of a link, and the digest of the chain up to that position. */
    public record Mark(Place place, Digest digest) {}

    public Events {
        marks = List.copyOf(marks);
    }

    /** Creates a response without events. */
    public Events(Follow question, Standing standing, Place upTo) {
        this(question.id(), question.nonce(), standing, upTo, List.of(), Optional.empty());
    }

    @Override
    public MessageType type() {
        return MessageType.EVENTS;
    }
}
