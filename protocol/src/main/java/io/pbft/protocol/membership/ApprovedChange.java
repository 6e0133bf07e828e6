package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/**
 * A change with the signatures of the administrators who approved it.
 *
 * @param approvals empty if a replica derived the change from an accepted proposal
 */
public record ApprovedChange<C extends SignableChange>(C change, List<Change.Approval> approvals) {
    public ApprovedChange {
        approvals = List.copyOf(approvals);
    }

    static <C extends SignableChange> ApprovedChange<C> sign(C change, Digest clusterId, List<Signer> signers) {
        return new ApprovedChange<>(change, Approvals.sign(change.signingPayload(clusterId), signers));
    }

    /** Returns whether there are signatures, and they are valid and strictly ordered by key. */
    public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
        return Approvals.areValid(change.signingPayload(clusterId), approvals, scheme);
    }

    void put(WireWriter out) {
        change.put(out);
        Approvals.put(out, approvals);
    }
}
