package io.pbft.client.admin;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.Rights;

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
}
