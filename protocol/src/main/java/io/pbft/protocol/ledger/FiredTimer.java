package io.pbft.protocol.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * The operation behind a timer's outcome in the ledger. No batch contains it, so the ledger has only its digest, and a replay
 * reproduces it. The outcome's epoch is the timer's deadline, and its number is its position among the timers of the batch.
 *
 * @param service the name of the service, which is empty for the unnamed service
 */
public record FiredTimer(String service, String name, Bytes payload) {
    /** The client ID of timers. It follows the IDs of administrators, learners and recovery agents, so no request can have it. */
    public static final int CLIENT = Administrators.LAST_ID + 2 * Limits.REPLICAS_MAX + 1;

    public Bytes encode() {
        WireWriter out = new WireWriter();
        out.bytes(Bytes.utf8(service));
        out.bytes(Bytes.utf8(name));
        out.bytes(payload);
        return out.toBytes();
    }

    public static FiredTimer decode(Bytes bytes) {
        WireReader in = new WireReader(bytes);
        FiredTimer timer = new FiredTimer(
                in.bytes("service", Limits.KEY_BYTES_MAX).toUtf8(),
                in.bytes("name", Limits.KEY_BYTES_MAX).toUtf8(),
                in.bytes("payload", Limits.VALUE_BYTES_MAX));
        in.requireEnd();
        return timer;
    }
}
