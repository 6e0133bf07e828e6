package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * An administrator's order to cancel timers of one client, in all services.
 *
 * <p>One order cancels a bounded number of timers, and the result contains that number. The administrator repeats the order
 * until the number is 0.
 *
 * @param name the name of the timer; empty for all timers of the client
 * @param validUntilMillis the agreed time after which the order has no effect, in milliseconds since 1970
 */
public record TimerCancellation(int client, String name, long validUntilMillis) implements SignableChange {
    @Override
    public String signingDomain() {
        return "pbft.timers.cancel.v1";
    }

    @Override
    public void put(WireWriter out) {
        out.u32(client);
        out.bytes(Bytes.utf8(name));
        out.i64(validUntilMillis);
    }

    static TimerCancellation read(WireReader in) {
        int client = in.u32("client", Limits.CLIENTS_MAX - 1);
        Bytes name = in.bytes("name", Timer.NAME_BYTES_MAX);
        if (!Bytes.utf8(name.toUtf8()).equals(name)) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "name", "UTF-8", name);
        }
        return new TimerCancellation(client, name.toUtf8(), in.i64("validUntilMillis"));
    }
}
