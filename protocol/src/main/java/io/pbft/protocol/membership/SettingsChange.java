package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.BuiltInService;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;

/**
 * A change of the {@link io.pbft.protocol.ClusterSettings}, in the form that administrators sign.
 *
 * @param revision the revision that it replaces. It has no effect on any other revision, which prevents replays
 * @param limitBytes the limit on the state's size, or 0 for none
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record SettingsChange(long revision, long limitBytes, Set<BuiltInService> disabled, long validUntilMillis) {
    private static final byte[] SIGNING_DOMAIN = "pbft.settings.v1".getBytes(StandardCharsets.US_ASCII);

    /** A change with its approvals. */
    public record Approved(SettingsChange change, List<Change.Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
        }

        public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
            return Approvals.areValid(change.signingPayload(clusterId), approvals, scheme);
        }

        void put(WireWriter out) {
            change.put(out);
            Approvals.put(out, approvals);
        }

        static Approved read(WireReader in) {
            SettingsChange change = new SettingsChange(
                    in.i64("revision"),
                    in.i64("limitBytes"),
                    BuiltInService.fromMask(in.u8("disabled", 255)),
                    in.i64("validUntilMillis"));
            return new Approved(change, Approvals.read(in));
        }
    }

    /** Signs this change with the given administrators' keys. */
    public Approved approve(Digest clusterId, List<Signer> signers) {
        return new Approved(this, Approvals.sign(signingPayload(clusterId), signers));
    }

    private byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    private void put(WireWriter out) {
        out.i64(revision);
        out.i64(limitBytes);
        out.u8(BuiltInService.toMask(disabled));
        out.i64(validUntilMillis);
    }
}
