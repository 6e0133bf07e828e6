package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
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
public record SettingsChange(long revision, long limitBytes, Set<BuiltInService> disabled, long validUntilMillis)
        implements SignableChange {
    private static final byte[] SIGNING_DOMAIN = "pbft.settings.v1".getBytes(StandardCharsets.US_ASCII);

    /** Signs this change with the given administrators' keys. */
    public ApprovedChange<SettingsChange> approve(Digest clusterId, List<Signer> signers) {
        return ApprovedChange.sign(this, clusterId, signers);
    }

    @Override
    public byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    @Override
    public void put(WireWriter out) {
        out.i64(revision);
        out.i64(limitBytes);
        out.u8(BuiltInService.toMask(disabled));
        out.i64(validUntilMillis);
    }

    static ApprovedChange<SettingsChange> read(WireReader in) {
        SettingsChange change = new SettingsChange(
                in.i64("revision"),
                in.i64("limitBytes"),
                BuiltInService.fromMask(in.u8("disabled", 255)),
                in.i64("validUntilMillis"));
        return new ApprovedChange<>(change, Approvals.read(in));
    }
}
