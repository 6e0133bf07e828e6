package io.pbft.protocol.membership;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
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
public record TimerCancellation(int client, String name, long validUntilMillis) {
    private static final byte[] SIGNING_DOMAIN = "pbft.timers.cancel.v1".getBytes(StandardCharsets.US_ASCII);

    /** A cancellation with the signatures of the administrators who approved it. */
    public record Approved(TimerCancellation cancellation, List<Change.Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
        }

        public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
            return Approvals.areValid(cancellation.signingPayload(clusterId), approvals, scheme);
        }

        void put(WireWriter out) {
            cancellation.put(out);
            Approvals.put(out, approvals);
        }

        static Approved read(WireReader in) {
            int client = in.u32("client", Limits.CLIENTS_MAX - 1);
            Bytes name = in.bytes("name", Timer.NAME_BYTES_MAX);
            if (!Bytes.utf8(name.toUtf8()).equals(name)) {
                throw in.malformed(MalformedMessage.Reason.OUT_OF_RANGE, "name", "UTF-8", name);
            }
            return new Approved(
                    new TimerCancellation(client, name.toUtf8(), in.i64("validUntilMillis")), Approvals.read(in));
        }
    }

    /** Signs this cancellation with the given administrators' keys. */
    public Approved approve(Digest clusterId, List<Signer> signers) {
        return new Approved(this, Approvals.sign(signingPayload(clusterId), signers));
    }

    private byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    private void put(WireWriter out) {
        out.u32(client);
        out.bytes(Bytes.utf8(name));
        out.i64(validUntilMillis);
    }
}
