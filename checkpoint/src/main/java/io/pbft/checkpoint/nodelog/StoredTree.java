package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeSource;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Reads the trees in the {@link NodeLog} through one read-only transaction. Keys include their keyspace prefix. All
 * methods throw {@link CorruptRecord} for the first corrupt record on their way.
 */
public final class StoredTree {
    /**
     * Every lookup passes through the top four levels of the tree, so each of their positions has a slot in the cache. The fourth
     * level has 4,096 positions, so only its inner nodes are cached, which need at most 3.5 MB.
     */
    private static final int CACHED_DEPTH_MAX = 3;

    private static final int CACHED_NODES = 1 + 16 + 256 + 4_096;
    private static final int CACHED_BODY_BYTES_MAX = 2048;

    private record LookupResult(StoredNode leaf, int depth, EncodedLeafEntry item) {}

    private final LogReader logReader;
    private final long[] cachedAddresses = new long[CACHED_NODES];
    private final @Nullable StoredNode[] cachedNodes = new StoredNode[CACHED_NODES];

    public StoredTree(NodeLog logReader, Txn<ByteBuffer> txn) {
        this.logReader = new LogReader(logReader, txn);
    }

    LogReader logReader() {
        return logReader;
    }

    /** Returns the value of a key, or null if there is none. */
    public @Nullable Bytes get(NodeRef root, Bytes key) {
        LookupResult found = find(root, key);
        if (found == null) {
            return null;
        }
        EncodedLeafEntry item = found.item();
        if (!item.isLargeValue()) {
            return item.smallValue();
        }
        Bytes value = logReader.value(item.valueAddress(), item.valueDigest());
        if (value == null) {
            throw new CorruptRecord(pathOf(found), item.valueDigest(), key);
        }
        return value;
    }

    /** Returns the path of a key's large value or else of its leaf, or null if the tree does not contain the key. */
    public @Nullable Bytes pathOf(NodeRef root, Bytes key) {
        LookupResult found = find(root, key);
        return found == null ? null : pathOf(found);
    }

    private static Bytes pathOf(LookupResult found) {
        Bytes leaf = path(Digest.of(found.item().key()).toBytes(), found.depth());
        return found.item().isLargeValue()
                ? StateTree.valuePath(leaf, found.leaf().items().indexOf(found.item()))
                : leaf;
    }

    @Nullable
    EncodedLeafEntry findLeafEntry(NodeRef root, Bytes key) {
        LookupResult found = find(root, key);
        return found == null ? null : found.item();
    }

    private @Nullable LookupResult find(NodeRef root, Bytes key) {
        Bytes hash = Digest.of(key).toBytes();
        StoredNode node = require(root, hash, 0, 0);
        int depth = 0;
        for (int slot = 0; !node.isLeaf(); ) {
            int step = StateTree.childIndex(hash, depth++);
            int link = node.linkIndexOfChild(step);
            if (link < 0) {
                return null;
            }
            slot = childSlot(slot, step);
            // A cached child needs no copy of its digest.
            StoredNode cached = cached(node.linkAddress(link), depth, slot);
            node = cached != null ? cached : require(Objects.requireNonNull(node.child(step)), hash, depth, slot);
        }
        EncodedLeafEntry item = node.find(key.toByteArray());
        return item == null ? null : new LookupResult(node, depth, item);
    }

    private StoredNode require(NodeRef ref, Bytes hash, int depth, int slot) {
        StoredNode node = loadCached(ref, depth, slot);
        if (node == null) {
            throw new CorruptRecord(path(hash, depth), ref.digest(), null);
        }
        return node;
    }

    private static Bytes path(Bytes hash, int depth) {
        byte[] path = new byte[depth];
        for (int i = 0; i < depth; i++) {
            path[i] = (byte) StateTree.childIndex(hash, i);
        }
        return Bytes.wrap(path);
    }

    /** Numbers the positions level by level. The result is meaningless below the cached levels. */
    private static int childSlot(int slot, int step) {
        return slot * StateTree.FANOUT + 1 + step;
    }

    private @Nullable StoredNode cached(long address, int depth, int slot) {
        return depth <= CACHED_DEPTH_MAX && cachedAddresses[slot] == address ? cachedNodes[slot] : null;
    }

    private @Nullable StoredNode loadCached(NodeRef ref, int depth, int slot) {
        StoredNode cached = cached(ref.address(), depth, slot);
        if (cached != null) {
            return cached;
        }
        StoredNode node = logReader.node(ref.address(), ref.digest());
        if (node != null
                && depth < CACHED_DEPTH_MAX + (node.isLeaf() ? 0 : 1)
                && node.body().length <= CACHED_BODY_BYTES_MAX) {
            cachedAddresses[slot] = ref.address();
            // Only an update needs the base record, which may be a second copy of the body.
            cachedNodes[slot] = new StoredNode(node.body(), node.linkCount(), null);
        }
        return node;
    }

    /**
     * Returns the content of the node or large value at {@code path}, or null if there is none. Peers and backups
     * receive it, so it is verified by its digest and not just by its checksum.
     */
    public @Nullable Bytes verifiedContent(NodeRef root, Bytes path) {
        boolean isValue = StateTree.isValuePath(path);
        Bytes nodePath = isValue ? path.view(0, path.size() - 2) : path;
        NodeRef ref = refAtPath(root, nodePath);
        if (ref == null) {
            return null;
        }
        StoredNode node = loadVerified(ref, nodePath);
        if (!isValue) {
            return node.contentWithoutLinks();
        }
        List<EncodedLeafEntry> items = node.isLeaf() ? node.items() : List.of();
        int index = path.get(path.size() - 1);
        return index >= 0 && index < items.size() && items.get(index).isLargeValue()
                ? verifiedValue(items.get(index), path)
                : null;
    }

    /** Returns the tree at {@code root} as a source that reports corrupt content as missing. */
    public TreeSource asTreeSource(NodeRef root) {
        return new TreeSource() {
            @Override
            public @Nullable Bytes node(Bytes path, Digest digest) {
                try {
                    return verifiedContent(root, path);
                } catch (CorruptRecord corrupt) {
                    return null;
                }
            }

            @Override
            public @Nullable Bytes value(Bytes path, Bytes key, Digest digest) {
                return node(path, digest);
            }
        };
    }

    private @Nullable NodeRef refAtPath(NodeRef root, Bytes path) {
        NodeRef ref = root;
        for (int depth = 0, slot = 0; ref != null && depth < path.size(); depth++) {
            StoredNode node = loadCached(ref, depth, slot);
            if (node == null) {
                throw new CorruptRecord(path.slice(0, depth), ref.digest(), null);
            }
            int step = path.get(depth);
            ref = node.isLeaf() || step < 0 || step >= StateTree.FANOUT ? null : node.child(step);
            slot = childSlot(slot, step);
        }
        return ref;
    }

    StoredNode load(NodeRef ref, Bytes path) {
        StoredNode node = logReader.node(ref.address(), ref.digest());
        if (node == null) {
            throw new CorruptRecord(path, ref.digest(), null);
        }
        return node;
    }

    StoredNode loadVerified(NodeRef ref, Bytes path) {
        StoredNode node = load(ref, path);
        if (!Digest.of(node.contentWithoutLinks()).equals(ref.digest())) {
            throw new CorruptRecord(path, ref.digest(), null);
        }
        return node;
    }

    Bytes verifiedValue(EncodedLeafEntry item, Bytes path) {
        Bytes value = logReader.value(item.valueAddress(), item.valueDigest());
        if (value == null || !TreeNode.digestOfValue(value).equals(item.valueDigest())) {
            throw new CorruptRecord(path, item.valueDigest(), item.key().compact());
        }
        return value;
    }
}
