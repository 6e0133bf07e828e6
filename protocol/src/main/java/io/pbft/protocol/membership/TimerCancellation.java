package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Limits;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * An administrator's order to cancel timers of one client, in all services.
 *
 * @param name the name of the timer; empty for all timers of the client
 * @param validUntilMillis the agreed time after which the order has no effect, in milliseconds since 1970
 */
public record TimerCancellation(int client, String name, long validUntilMillis) implements SignableChange {
    private static final byte[] SIGNING_DOMAIN = "pbft.timers.cancel.v1".getBytes(StandardCharsets.US_ASCII);

    /** Signs this cancellation with the given administrators' keys. */
    public ApprovedChange<TimerCancellation> approve(Digest clusterId, List<Signer> signers) {
        return ApprovedChange.sign(this, clusterId, signers);
    }

    @Override
    public byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    @Override
    public void put(WireWriter out) {
        out.u32(client);
        out.bytes(Bytes.utf8(name));
        out.i64(validUntilMillis);
    }

    static ApprovedChange<TimerCancellation> read(WireReader in) {
        int client = in.u32("client", Limits.CLIENTS_MAX - 1);
        Bytes name = in.bytes("name", Timer.NAME_BYTES_MAX);
        if (!Bytes.utf8(name.toUtf8()).equals(name)) {
            throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "name", "UTF-8", name);
        }
        return new ApprovedChange<>(
                new TimerCancellation(client, name.toUtf8(), in.i64("validUntilMillis")), Approvals.read(in));
    }
}
