package io.pbft.protocol.repair;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.SignatureScheme;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.membership.Change.Approval;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import java.util.TreeMap;

/**
 * A repair with its approvals, as the ledger records it.
 *
 * @param approvals at most one for each key, in the order of the keys
 */
public record ApprovedRepair(Repair repair, List<Approval> approvals) {

    public ApprovedRepair {
        TreeMap<Bytes, Approval> byKey = new TreeMap<>();
        approvals.forEach(approval -> byKey.put(approval.signerKey().encoded(), approval));
        approvals = List.copyOf(byKey.values());
    }

    /** Returns whether it is for this cluster and has only valid signatures. The state decides whose signatures count. */
    public boolean isSigned(Digest clusterId, SignatureScheme scheme) {
        byte[] payload = repair.signingPayload();
        return repair.clusterId().equals(clusterId)
                && approvals.stream().allMatch(each -> scheme.verify(each.signerKey(), payload, each.signature()));
    }

    public Bytes encode() {
        WireWriter out = new WireWriter();
        repair.put(out);
        Approvals.put(out, approvals);
        return out.toBytes();
    }

    public static ApprovedRepair read(WireReader in) {
        return new ApprovedRepair(Repair.read(in), Approvals.read(in));
    }
}
