package io.pbft.zookeeper.tree.internal;

import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.Acl;
import java.util.List;
import java.util.Optional;

/**
 * The stored form of a node.
 *
 * @param czxid the zxid of its creation
 * @param mzxid the zxid of the last data change
 * @param pzxid the zxid of the last creation or deletion of a child
 * @param ctime the agreed time of its creation
 * @param mtime the agreed time of the last data change
 * @param version the number of data changes
 * @param childrenCreated the number of children ever created, which is the next sequence number
 * @param aversion the number of ACL changes
 * @param owner the session ID of an ephemeral node, {@link #CONTAINER_OWNER}, an encoded TTL, or 0 for a persistent node
 * @param childCount the current number of children
 * @param dataBytes the length of the data
 * @param data the inline data, or empty if the data is null or large. Large data has separate entries, because every
 *     creation or deletion of a child rewrites the node
 */
public record Node(
        long czxid,
        long mzxid,
        long pzxid,
        long ctime,
        long mtime,
        int version,
        int childrenCreated,
        int aversion,
        long owner,
        int childCount,
        int dataBytes,
        Optional<Bytes> data,
        List<Acl> acl) {
    /** The limit for inline data. It keeps a node small enough to be stored in a leaf of the state's Merkle tree. */
    static final int INLINE_DATA_BYTES_MAX = 128;

    /** The owner of a container, which is deleted automatically after its last child. */
    public static final long CONTAINER_OWNER = Long.MIN_VALUE;

    /** The maximum TTL in milliseconds. */
    static final long TTL_MAX = 0xff_ffff_ffffL;

    private static final long TTL_MARK = 0xffL << 56;

    /** @param data the complete data, which the node contains only if it is small */
    static Node created(long zxid, long timeMillis, long owner, Optional<Bytes> data, List<Acl> acl) {
        return new Node(zxid, zxid, zxid, timeMillis, timeMillis, 0, 0, 0, owner, 0, sizeOf(data), ifInline(data), acl);
    }

    private static int sizeOf(Optional<Bytes> data) {
        return data.map(Bytes::size).orElse(0);
    }

    private static Optional<Bytes> ifInline(Optional<Bytes> data) {
        return data.filter(content -> content.size() <= INLINE_DATA_BYTES_MAX);
    }

    public boolean hasExternalData() {
        return dataBytes > INLINE_DATA_BYTES_MAX;
    }

    static long ownerOfTtl(long ttlMillis) {
        return TTL_MARK | ttlMillis;
    }

    /** Sets the number of built-in children, which do not advance the sequence counter. */
    Node withBuiltInChildren(int count) {
        return withChildren(pzxid, 0, count);
    }

    Node withChildAdded(long zxid) {
        return withChildren(zxid, childrenCreated + 1, childCount + 1);
    }

    Node withChildRemoved(long zxid) {
        return withChildren(zxid, childrenCreated, childCount - 1);
    }

    private Node withChildren(long zxid, int created, int left) {
        return new Node(
                czxid, mzxid, zxid, ctime, mtime, version, created, aversion, owner, left, dataBytes, data, acl);
    }

    /** @param newData the complete data, which the node contains only if it is small */
    Node withData(long zxid, long timeMillis, int newVersion, Optional<Bytes> newData) {
        int bytes = sizeOf(newData);
        Optional<Bytes> inlineData = ifInline(newData);
        return new Node(
                czxid,
                zxid,
                pzxid,
                ctime,
                timeMillis,
                newVersion,
                childrenCreated,
                aversion,
                owner,
                childCount,
                bytes,
                inlineData,
                acl);
    }

    Node withAcl(int newAversion, List<Acl> newAcl) {
        return new Node(
                czxid,
                mzxid,
                pzxid,
                ctime,
                mtime,
                version,
                childrenCreated,
                newAversion,
                owner,
                childCount,
                dataBytes,
                data,
                newAcl);
    }

    /** Returns the number of child creations plus the number of child deletions. */
    public int cversion() {
        return 2 * childrenCreated - childCount;
    }

    /** Relies on session IDs being positive, and on container and TTL owners being negative. */
    public boolean isEphemeral() {
        return owner > 0;
    }

    /** Returns the Stat's {@code ephemeralOwner}, which is 0 unless the node is ephemeral. */
    public long ephemeralOwner() {
        return isEphemeral() ? owner : 0;
    }

    /**
     * Returns whether the node has no children and is either a container that once had some, or a TTL node that has
     * expired.
     */
    public boolean isExpired(long timeMillis) {
        if (childCount > 0 || owner >= 0) {
            return false;
        }
        return owner == CONTAINER_OWNER ? childrenCreated > 0 : timeMillis - mtime > (owner & TTL_MAX);
    }
}
