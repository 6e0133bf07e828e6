package io.pbft.zookeeper.tree;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.internal.TreeResult;
import java.util.List;
import org.jetbrains.annotations.ApiStatus;

/** An entry of an access control list (ACL), which grants a set of permissions to an identity. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Acl(int perms, Id id) {
    public static final int READ = 1;
    public static final int WRITE = 2;
    public static final int CREATE = 4;
    public static final int DELETE = 8;
    public static final int ADMIN = 16;

    /**
     * The maximum stored size of an ACL. With this ACL, the longest path and inline data, a node still fits into one state entry
     * and into one {@link TreeResult.Page}.
     */
    public static final int STORED_BYTES_MAX = 256_000;

    public static final List<Acl> OPEN = List.of(new Acl(READ | WRITE | CREATE | DELETE | ADMIN, Id.ANYONE));
    public static final List<Acl> READ_ONLY = List.of(new Acl(READ, Id.ANYONE));

    /** Returns the stored size of an ACL entry for the given identity. */
    public static int storedBytes(Id id) {
        return Long.BYTES
                + 2 * Integer.BYTES
                + Bytes.utf8(id.scheme()).size()
                + Bytes.utf8(id.id()).size();
    }
}
