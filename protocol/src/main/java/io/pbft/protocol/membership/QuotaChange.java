package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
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
public record QuotaChange(long revision, int client, long limitBytes, long validUntilMillis) {
    private static final byte[] SIGNING_DOMAIN = "pbft.quota.v1".getBytes(StandardCharsets.US_ASCII);

    /** A change with its approvals. */
    public record Approved(QuotaChange change, List<Change.Approval> approvals) {
        public Approved {
            approvals = List.copyOf(approvals);
        }

        public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
            return Approvals.areValid(change.signingPayload(clusterId), approvals, scheme);
        }

        /** Returns whether {@link #approvedByProposal} created the change. */
        public boolean isFromProposal() {
            return approvals.isEmpty();
        }

        /** Returns whether the change may be applied to this revision of the settings. */
        public boolean appliesTo(long revision) {
            return isFromProposal() || revision == change.revision();
        }

        void put(WireWriter out) {
            change.put(out);
            Approvals.put(out, approvals);
        }

        static Approved read(WireReader in) {
            QuotaChange change = new QuotaChange(
                    in.i64("revision"),
                    in.u32("client", Limits.CLIENTS_MAX - 1),
                    in.i64("limitBytes"),
                    in.i64("validUntilMillis"));
            return new Approved(change, Approvals.read(in));
        }
    }

    /**
     * Returns the operation with which a replica applies a quota from an accepted proposal. It applies to any revision. An
     * administrator cannot send it, because it has no signatures.
     */
    public static AdminOperation.ChangeQuota approvedByProposal(int client, long limitBytes) {
        return new AdminOperation.ChangeQuota(new Approved(new QuotaChange(0, client, limitBytes, 0), List.of()));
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
        out.u32(client);
        out.i64(limitBytes);
        out.i64(validUntilMillis);
    }
}
