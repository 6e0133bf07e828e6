package io.pbft.protocol.message.client;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import java.util.List;
import java.util.Optional;

/**
 * A replica's answer to a {@link Follow}: believed only as this one replica's, which the connection proves.
 *
 * @param upTo with {@link Standing#KEPT}, the events asked for are those of {@code marks}, from where the question began up to
 *     here; with {@link Standing#GONE}, everything behind this place is still there
 * @param marks where each link of the {@link io.pbft.protocol.proof.EventChain} ends, with its digest
 * @param content the chain, where it was asked for
 */
public record Events(long id, long nonce, Standing standing, Place upTo, List<Mark> marks, Optional<Bytes> content)
        implements Message {
    /** What a replica can say of the events asked for. */
    public enum Standing {
        /** It has them. */
        KEPT(1),
        /** Some of them have left the log. */
        GONE(2),
        /** This cluster keeps no events. */
        NONE(3),
        /** The client may not read them. */
        REFUSED(4);

        private final byte code;

        Standing(int code) {
            this.code = (byte) code;
        }

        public byte code() {
            return code;
        }
    }

    /** The end of a link, and the digest of everything up to it. */
    public record Mark(Place place, Digest digest) {}

    public Events {
        marks = List.copyOf(marks);
    }

    /** Without any. */
    public Events(Follow question, Standing standing, Place upTo) {
        this(question.id(), question.nonce(), standing, upTo, List.of(), Optional.empty());
    }

    @Override
    public MessageType type() {
        return MessageType.EVENTS;
    }
}
