package io.pbft.replica.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import java.nio.ByteBuffer;

/**
 * A range of sequence numbers in one view in which a replica may send PRE-PREPAREs and PREPAREs before they are
 * durable. The reservation itself must be durable before the first such vote is sent. A crash can lose these votes, so
 * a restarted replica sends no PRE-PREPARE or PREPARE in the reserved range. The restriction ends with the view.
 *
 * @param upTo the last reserved sequence number, or 0 if nothing is reserved
 */
public record Reservation(long view, long upTo) {
    public static final Reservation NONE = new Reservation(0, 0);

    private static final int ENCODED_BYTES = 2 * Long.BYTES;

    public boolean covers(long inView, long seq) {
        return inView == view && seq <= upTo;
    }

    public Bytes encode() {
        return Bytes.wrap(
                ByteBuffer.allocate(ENCODED_BYTES).putLong(view).putLong(upTo).array());
    }

    /**
     * Decodes the output of {@link #encode}.
     *
     * @throws MalformedMessage if the length is incorrect or a value is negative
     */
    public static Reservation decode(Bytes content) {
        ByteBuffer in = content.asReadOnlyBuffer();
        if (in.remaining() != ENCODED_BYTES) {
            throw new MalformedMessage(
                    in.remaining() < ENCODED_BYTES ? Reason.TRUNCATED : Reason.TRAILING_BYTES,
                    "a reservation of " + ENCODED_BYTES + " bytes expected, found " + in.remaining());
        }
        Reservation reservation = new Reservation(in.getLong(), in.getLong());
        if (reservation.view < 0 || reservation.upTo < 0) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, "no negative numbers expected, found " + reservation);
        }
        return reservation;
    }
}
