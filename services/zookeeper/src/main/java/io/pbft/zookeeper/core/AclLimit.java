package io.pbft.zookeeper.core;

import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.Id;
import io.pbft.zookeeper.tree.Write;
import java.util.List;

/**
 * Keeps ACLs that are too large to store away from the replicas.
 *
 * <p>A replica fails the whole operation if a node does not fit into one state entry, and that operation may contain writes of
 * other sessions. Rejecting the ACL in the state machine would change replicated results. The front end therefore replaces it
 * with an empty ACL, which replicas of every version reject with InvalidACL, at the correct position within a multi.
 */
final class AclLimit {
    private final long identityBytes;

    /** @param ids the identities of the connection, to which an {@code auth} entry expands */
    AclLimit(List<Id> ids) {
        identityBytes = ids.stream()
                .filter(id -> !id.scheme().equals(Id.IP))
                .mapToLong(Acl::storedBytes)
                .sum();
    }

    Write clearOversizedAcls(Write write) {
        return switch (write) {
            case Write.Create create
            when isTooLarge(create.acl()) ->
                new Write.Create(
                        create.opcode(), create.path(), create.data(), List.of(), create.flags(), create.ttl());
            case Write.SetAcl set when isTooLarge(set.acl()) -> new Write.SetAcl(set.path(), List.of(), set.version());
            case Write.Multi(List<Write> parts) ->
                new Write.Multi(parts.stream().map(this::clearOversizedAcls).toList());
            case Write.Create _, Write.SetAcl _, Write.Delete _, Write.SetData _, Write.Check _ -> write;
            case Write.OpenSession _, Write.MoveSession _, Write.CloseSession _ -> write;
        };
    }

    private boolean isTooLarge(List<Acl> acl) {
        long bytes = acl.stream()
                .distinct()
                .map(Acl::id)
                .mapToLong(id -> id.scheme().equals(Id.AUTH) ? identityBytes : Acl.storedBytes(id))
                .sum();
        return bytes > Acl.STORED_BYTES_MAX;
    }
}
