package io.pbft.replica.core;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.MalformedMessage.Reason;
import java.nio.ByteBuffer;

/**
 * A range of sequence numbers in one view: in {@code view}, up to {@code upTo}, a replica may have sent PRE-PREPAREs and PREPAREs
 * that it no longer knows of after a crash. So it is durable before the first of them leaves, they need not be, and a process
 * that finds it gives no such vote in that range. What bounds this is the view: a later one has nothing reserved.
 *
 * @param upTo 0: nothing is reserved
 */
public record Reservation(long view, long upTo) {
    public static final Reservation NONE = new Reservation(0, 0);

    private static final int BYTES = 2 * Long.BYTES;

    public boolean covers(long inView, long seq) {
        return inView == view && seq <= upTo;
    }

    public Bytes encode() {
        return Bytes.wrap(ByteBuffer.allocate(BYTES).putLong(view).putLong(upTo).array());
    }

    /** @throws MalformedMessage when it is not what {@link #encode} makes */
    public static Reservation decode(Bytes content) {
        ByteBuffer in = content.asReadOnlyBuffer();
        if (in.remaining() != BYTES) {
            throw new MalformedMessage(
                    in.remaining() < BYTES ? Reason.TRUNCATED : Reason.TRAILING_BYTES,
                    "a reservation of " + BYTES + " bytes expected, found " + in.remaining());
        }
        Reservation reservation = new Reservation(in.getLong(), in.getLong());
        if (reservation.view < 0 || reservation.upTo < 0) {
            throw new MalformedMessage(Reason.OUT_OF_RANGE, "no negative numbers expected, found " + reservation);
        }
        return reservation;
    }
}
