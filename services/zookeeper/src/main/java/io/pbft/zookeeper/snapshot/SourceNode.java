package io.pbft.zookeeper.snapshot;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.internal.Node;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A node as ZooKeeper persists it. The fields have the same meaning as those of {@link Node}. */
final class SourceNode {
    /** ZooKeeper marks a TTL node by an owner that starts with these 24 bits. The other 40 bits are the TTL. */
    private static final long TTL_PREFIX = 0xff_0000L;

    Optional<Bytes> data = Optional.empty();

    /** Null if the snapshot lacks the ACL. This happens if the ACL was first used while the snapshot was being written. */
    @Nullable
    List<Acl> acl;

    long czxid;
    long mzxid;
    long pzxid;
    long ctime;
    long mtime;
    int version;
    int childrenCreated;
    int aversion;
    long owner;
    int childCount;

    static long ttlOwner(long ttlMillis) {
        return TTL_PREFIX << 40 | ttlMillis;
    }

    boolean isEphemeral() {
        return owner != 0 && owner != Node.CONTAINER_OWNER && owner >>> 40 != TTL_PREFIX;
    }

    long newestZxid() {
        return Math.max(czxid, Math.max(mzxid, pzxid));
    }
}
