package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;

/**
 * Describes a timer to an administrator.
 *
 * @param service the named service that stores the timer; empty if the timer layer wraps all services
 * @param client the client that set the timer, or {@link #SERVICE_CLIENT}
 * @param failed whether the timer has already fired and its operation failed
 * @param timeMillis the agreed time at which it fires or fired, in milliseconds since 1970
 */
public record TimerInfo(String service, int client, String name, boolean failed, long timeMillis) {
    /** Stands for the service itself. It is the last ID of a client, because older tools accept no higher one. */
    public static final int SERVICE_CLIENT = Limits.CLIENTS_MAX - 1;
    /** Appends the wire encoding. */
    public void put(WireWriter out) {
        out.bytes(Bytes.utf8(service));
        out.u32(client);
        out.bytes(Bytes.utf8(name));
        out.bool(failed);
        out.i64(timeMillis);
    }

    static TimerInfo read(WireReader in) {
        return new TimerInfo(
                in.bytes("service", Limits.KEY_BYTES_MAX).toUtf8(),
                in.u32("client", Limits.CLIENTS_MAX - 1),
                in.bytes("name", Timer.NAME_BYTES_MAX).toUtf8(),
                in.bool("failed"),
                in.i64("timeMillis"));
    }
}
