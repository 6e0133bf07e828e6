package io.pbft.protocol.membership;

import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/**
 * The operation that applies a change to the application's state, with the signatures of the administrators who approved it.
 * It returns an {@link AdminResult.ChangeResult}, whose number each kind of change defines.
 *
 * @param approvals empty if a replica derived the change from an accepted proposal
 */
public record ApprovedChange(SignableChange change, List<Change.Approval> approvals)
        implements AdminOperation.ForApplication {
    public ApprovedChange {
        approvals = List.copyOf(approvals);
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
