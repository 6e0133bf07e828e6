package io.pbft.zookeeper.mirror;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.zookeeper.tree.internal.Errors;
import io.pbft.zookeeper.tree.internal.Keys;
import io.pbft.zookeeper.tree.internal.Node;
import io.pbft.zookeeper.tree.internal.Paths;
import io.pbft.zookeeper.tree.internal.SessionRecord;
import io.pbft.zookeeper.tree.internal.TreeCodec;
import io.pbft.zookeeper.tree.internal.TreeError;
import io.pbft.zookeeper.tree.internal.TreeEvent;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A front end's in-memory copy of the tree, from which it serves reads.
 *
 * <p>The mirror does not execute writes. It copies the state changes that their events contain. Its hash table is never
 * iterated, so its behavior is deterministic. Not thread-safe.
 */
public final class TreeMirror {
    /** A node with its full data and the names of its children. */
    private static final class TreeNode {
        private final Node node;
        private Optional<Bytes> data = Optional.empty();
        private @Nullable TreeSet<String> children;

        TreeNode(Node node) {
            this.node = node;
        }
    }

    /**
     * The order in which entries are applied. A node must exist before its data, and the first part of the data must
     * precede the remaining parts.
     */
    private static final List<Bytes> PREFIXES_IN_APPLY_ORDER =
            List.of(Keys.NODES, Keys.DATA, Keys.DATA_CONTINUATION, Keys.SESSIONS);

    /** The estimated memory use of a node, excluding its path and data. */
    private static final int NODE_OVERHEAD_BYTES = 500;

    private final Map<String, TreeNode> nodes = new HashMap<>();
    private final TreeMap<Long, SessionRecord> sessions = new TreeMap<>();
    private final TreeMap<Long, TreeSet<String>> ephemerals = new TreeMap<>();

    private long pathChars;
    private long dataBytes;

    /** The number of container and TTL nodes that will expire without any further write. */
    private int expiringCount;

    /** Creates a mirror from the entries of a consistent state, which must be sorted by key. */
    public TreeMirror(Collection<StateView.Entry> entries) {
        for (Bytes kind : PREFIXES_IN_APPLY_ORDER) {
            for (StateView.Entry entry : entries) {
                if (entry.key().startsWith(kind)) {
                    apply(entry.key(), Optional.of(entry.value()));
                }
            }
        }
    }

    /** Returns whether the entry with this key is part of the mirror. */
    public static boolean isMirrored(Bytes key) {
        return Keys.isMirrored(key);
    }

    /** Applies the state changes of one write. */
    public void apply(TreeEvent event) {
        for (Bytes kind : PREFIXES_IN_APPLY_ORDER) {
            for (TreeEvent.Change change : event.changes()) {
                if (change.key().startsWith(kind)) {
                    apply(change.key(), change.value());
                }
            }
        }
    }

    private void apply(Bytes key, Optional<Bytes> value) {
        if (key.startsWith(Keys.SESSIONS)) {
            long session = Keys.decodeNumber(key, 0);
            value.ifPresentOrElse(
                    present -> sessions.put(session, TreeCodec.decodeSession(present)), () -> sessions.remove(session));
            return;
        }
        if (key.startsWith(Keys.DATA_CONTINUATION)) {
            TreeNode treeNode = nodes.get(Keys.decodePath(key.slice(0, key.size() - 2), 1));
            if (treeNode != null && value.isPresent()) {
                setData(treeNode, Optional.of(treeNode.data.orElse(Bytes.EMPTY).concat(value.get())));
            }
            return;
        }
        String path = Keys.decodePath(key, 1);
        if (key.startsWith(Keys.DATA)) {
            TreeNode treeNode = nodes.get(path);
            if (treeNode != null && treeNode.node.hasExternalData()) {
                setData(treeNode, value);
            }
        } else if (value.isPresent()) {
            put(path, TreeCodec.decodeNode(value.get()));
        } else {
            remove(path);
        }
    }

    private void setData(TreeNode treeNode, Optional<Bytes> data) {
        dataBytes += size(data) - size(treeNode.data);
        treeNode.data = data;
    }

    private static int size(Optional<Bytes> data) {
        return data.map(Bytes::size).orElse(0);
    }

    private void put(String path, Node node) {
        TreeNode created = new TreeNode(node);
        TreeNode before = nodes.put(path, created);
        expiringCount += countIfExpiring(node);
        if (before != null) {
            expiringCount -= countIfExpiring(before.node);
            created.data = before.data;
            created.children = before.children;
            removeEphemeral(path, before.node);
        } else {
            pathChars += path.length();
        }
        if (!node.hasExternalData()) {
            setData(created, node.data());
        }
        if (before == null && !path.equals(Paths.ROOT)) {
            TreeNode parent = nodes.get(Paths.parent(path));
            if (parent != null) {
                if (parent.children == null) {
                    parent.children = new TreeSet<>();
                }
                parent.children.add(lastPathComponent(path));
            }
        }
        if (node.isEphemeral()) {
            ephemerals.computeIfAbsent(node.owner(), owner -> new TreeSet<>()).add(path);
        }
    }

    private void remove(String path) {
        TreeNode removed = nodes.remove(path);
        if (removed == null) {
            return;
        }
        pathChars -= path.length();
        expiringCount -= countIfExpiring(removed.node);
        dataBytes -= size(removed.data);
        TreeNode parent = nodes.get(Paths.parent(path));
        if (parent != null && parent.children != null) {
            parent.children.remove(lastPathComponent(path));
        }
        removeEphemeral(path, removed.node);
    }

    private static int countIfExpiring(Node node) {
        return node.isExpired(Long.MAX_VALUE) ? 1 : 0;
    }

    /** Returns whether a session or a node is waiting for the session clock. */
    public boolean needsClock() {
        return expiringCount > 0 || !sessions.isEmpty();
    }

    private void removeEphemeral(String path, Node node) {
        TreeSet<String> owned = node.isEphemeral() ? ephemerals.get(node.owner()) : null;
        if (owned != null && owned.remove(path) && owned.isEmpty()) {
            ephemerals.remove(node.owner());
        }
    }

    private static String lastPathComponent(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    public Optional<Node> find(String path) {
        return Optional.ofNullable(nodes.get(path)).map(treeNode -> treeNode.node);
    }

    /** @throws TreeError if the node does not exist */
    public Node node(String path) {
        return treeNode(path).node;
    }

    /**
     * Returns a node's data, or empty if the data is null.
     *
     * @throws TreeError if the node does not exist
     */
    public Optional<Bytes> data(String path) {
        return treeNode(path).data;
    }

    /**
     * Returns the sorted names of a node's children.
     *
     * @throws TreeError if the node does not exist
     */
    public Collection<String> children(String path) {
        TreeSet<String> children = treeNode(path).children;
        return children == null ? List.of() : children;
    }

    /** Returns the number of descendants of a node. */
    public int countDescendants(String path) {
        int count = 0;
        for (String child : children(path)) {
            count += 1 + countDescendants((path.equals(Paths.ROOT) ? "" : path) + Paths.ROOT + child);
        }
        return count;
    }

    private TreeNode treeNode(String path) {
        TreeNode treeNode = nodes.get(path);
        if (treeNode == null) {
            throw new TreeError(Errors.NO_NODE);
        }
        return treeNode;
    }

    public Optional<SessionRecord> session(long id) {
        return Optional.ofNullable(sessions.get(id));
    }

    /** Returns the sessions that belong to a speaker, by session ID. */
    public SortedMap<Long, SessionRecord> sessionsOf(long frontEndId) {
        TreeMap<Long, SessionRecord> found = new TreeMap<>(sessions);
        found.values().removeIf(session -> session.frontEndId() != frontEndId);
        return found;
    }

    public int sessionCount() {
        return sessions.size();
    }

    /** Returns the estimated memory use. */
    public long estimatedHeapBytes() {
        return (long) NODE_OVERHEAD_BYTES * nodes.size() + 2 * pathChars + dataBytes;
    }

    /** Returns the total length of all paths and data, which ZooKeeper calls the approximate data size. */
    public long contentBytes() {
        return pathChars + dataBytes;
    }

    public int ephemeralCount() {
        return ephemerals.values().stream().mapToInt(TreeSet::size).sum();
    }

    public int nodeCount() {
        return nodes.size();
    }

    /** Returns the sorted paths of a session's ephemeral nodes. */
    public SortedSet<String> ephemerals(long session) {
        return ephemerals.getOrDefault(session, new TreeSet<>());
    }
}
