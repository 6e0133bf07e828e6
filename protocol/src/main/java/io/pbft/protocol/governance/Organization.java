package io.pbft.protocol.governance;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Administrators;
import io.pbft.protocol.Limits;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/**
 * A party to a {@link Charter}.
 *
 * @param id the operator connects as client {@code Administrators.FIRST_ID + id}
 * @param approvalKey signs proposals, and never connects
 * @param operatorKey connects to read the configuration and to submit proposals, and cannot approve
 * @param replicas the IDs of the replicas that the organization runs, possibly none
 */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Organization(int id, String name, PublicKey approvalKey, PublicKey operatorKey, List<Integer> replicas) {
    public Organization {
        Fields.requireRange("organization ID", id, 0, Administrators.MAX - 1);
        Fields.requireOrganizationName(name);
        replicas = replicas.stream().sorted().toList();
        replicas.forEach(Fields::requireReplicaId);
    }

    void put(WireWriter out) {
        Fields.put(out, id, name, approvalKey, operatorKey, replicas.size());
        replicas.forEach(out::u32);
    }

    static Organization read(WireReader in) {
        return new Organization(
                Fields.number(in),
                Fields.text(in),
                Fields.key(in),
                Fields.key(in),
                Fields.list(in, Limits.REPLICAS_MAX, Fields::number));
    }
}
