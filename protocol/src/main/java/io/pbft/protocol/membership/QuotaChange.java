package io.pbft.protocol.membership;

import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/**
 * A change of one client's {@link io.pbft.protocol.ClientQuota}, in the form that administrators sign.
 *
 * <p>The result contains the revision of the settings.
 *
 * @param revision the revision of the cluster's settings. The change has no effect on any other, which prevents replays
 * @param limitBytes the new limit, or 0 to remove the quota and discard its usage
 * @param validUntilMillis the agreed time at which the change expires, in milliseconds since 1970
 */
public record QuotaChange(long revision, int client, long limitBytes, long validUntilMillis) implements SignableChange {
    /**
     * Returns the operation with which a replica applies a quota from an accepted proposal. It applies to any revision. An
     * administrator cannot send it, because it has no signatures.
     */
    public static ApprovedChange approvedByProposal(int client, long limitBytes) {
        return new ApprovedChange(new QuotaChange(0, client, limitBytes, 0), List.of());
    }

    @Override
    public String signingDomain() {
        return "pbft.quota.v1";
    }

    @Override
    public void put(WireWriter out) {
        out.i64(revision);
        out.u32(client);
        out.i64(limitBytes);
        out.i64(validUntilMillis);
    }

    static QuotaChange read(WireReader in) {
        return new QuotaChange(
                in.i64("revision"),
                in.u32("client", Limits.CLIENTS_MAX - 1),
                in.i64("limitBytes"),
                in.i64("validUntilMillis"));
    }
}
