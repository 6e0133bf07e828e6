package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * A change of one client's {@link io.pbft.protocol.ClientQuota}, in the form that administrators sign.
 *
 * @param revision the revision of the cluster's settings. The change has no effect on any other, which prevents replays
 * @param limitBytes the new limit, or 0 to remove the quota and discard its usage
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record QuotaChange(long revision, int client, long limitBytes, long validUntilMillis) implements SignableChange {
    private static final byte[] SIGNING_DOMAIN = "pbft.quota.v1".getBytes(StandardCharsets.US_ASCII);

    /**
     * Returns the operation with which a replica applies a quota from an accepted proposal. It applies to any revision. An
     * administrator cannot send it, because it has no signatures.
     */
    public static AdminOperation.ChangeQuota approvedByProposal(int client, long limitBytes) {
        return new AdminOperation.ChangeQuota(
                new ApprovedChange<>(new QuotaChange(0, client, limitBytes, 0), List.of()));
    }

    /** Signs this change with the given administrators' keys. */
    public ApprovedChange<QuotaChange> approve(Digest clusterId, List<Signer> signers) {
        return ApprovedChange.sign(this, clusterId, signers);
    }

    @Override
    public byte[] signingPayload(Digest clusterId) {
        return Approvals.signingPayload(SIGNING_DOMAIN, clusterId, this::put);
    }

    @Override
    public void put(WireWriter out) {
        out.i64(revision);
        out.u32(client);
        out.i64(limitBytes);
        out.i64(validUntilMillis);
    }

    static ApprovedChange<QuotaChange> read(WireReader in) {
        QuotaChange change = new QuotaChange(
                in.i64("revision"),
                in.u32("client", Limits.CLIENTS_MAX - 1),
                in.i64("limitBytes"),
                in.i64("validUntilMillis"));
        return new ApprovedChange<>(change, Approvals.read(in));
    }
}
