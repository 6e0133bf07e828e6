package io.pbft.zookeeper.snapshot;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * ZooKeeper's nodes by path. While transactions are replayed over a snapshot, a node may temporarily lack its parent. Not
 * thread-safe.
 */
final class SourceTree {
    final Map<String, SourceNode> nodes = new HashMap<>();
    private final Map<Long, Set<String>> ephemerals = new HashMap<>();

    Optional<SourceNode> find(String path) {
        return Optional.ofNullable(nodes.get(path));
    }

    Optional<SourceNode> parentOf(String path) {
        int slash = path.lastIndexOf('/');
        return slash < 0 || path.length() == 1 ? Optional.empty() : find(path.substring(0, Math.max(1, slash)));
    }

    void put(String path, SourceNode node) {
        remove(path);
        nodes.put(path, node);
        if (node.isEphemeral()) {
            ephemerals.computeIfAbsent(node.owner, owner -> new HashSet<>()).add(path);
        }
    }

    /** Deletes a node. The parent is updated even if the node is missing, because a snapshot may contain half of a deletion. */
    void delete(String path, long zxid) {
        remove(path);
        parentOf(path).ifPresent(parent -> parent.pzxid = Math.max(parent.pzxid, zxid));
    }

    private void remove(String path) {
        SourceNode removed = nodes.remove(path);
        Set<String> owned = removed == null ? null : ephemerals.get(removed.owner);
        if (owned != null) {
            owned.remove(path);
        }
    }

    void closeSession(long session, long zxid) {
        Set<String> owned = ephemerals.remove(session);
        if (owned != null) {
            owned.forEach(path -> delete(path, zxid));
        }
    }

    void closeAllSessions(long zxid) {
        List.copyOf(ephemerals.keySet()).forEach(session -> closeSession(session, zxid));
    }

    long newestZxid() {
        return nodes.values().stream().mapToLong(SourceNode::newestZxid).max().orElse(0);
    }
}
