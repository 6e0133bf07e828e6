package io.pbft.client.admin;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;
import io.pbft.protocol.governance.ClientRecord;
import org.jetbrains.annotations.ApiStatus;

/**
 * A client in the cluster's replicated registry.
 *
 * @param name a label for operators, which may be empty and need not be unique
 * @param revoked whether the client has permanently lost its access
 * @param owner the organization that owns the client, or an empty string
 */
public record RegisteredClient(int id, PublicKey key, String name, Rights rights, boolean revoked, String owner) {
    /** Creates a client without an owner. */
    public RegisteredClient(int id, PublicKey key, String name, Rights rights, boolean revoked) {
        this(id, key, name, rights, revoked, "");
    }

    /** Returns the client in the form that {@link io.pbft.protocol.governance.Action.UpdateClient} needs. */
    @ApiStatus.Internal
    @SuppressWarnings("exports")
    public ClientRecord toRecord() {
        return new ClientRecord(key, name, owner, rights);
    }
}
