package io.pbft.zookeeper.core;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Stores the watches of all connections. A change notifies each connection at most once, even if several of its watches
 * match. Not thread-safe.
 */
final class Watches {
    /** Watch kinds are bit flags, because a connection can have several kinds on one path. */
    static final int DATA = 1;

    static final int CHILDREN = 2;
    static final int PERSISTENT = 4;
    static final int RECURSIVE = 8;
    static final int ANY = DATA | CHILDREN | PERSISTENT | RECURSIVE;

    /** The memory of a connection's watches on one path, without the characters of the path. */
    private static final int WATCH_OVERHEAD_BYTES = 240;

    private final TreeMap<String, TreeMap<Long, Integer>> kindsOfPath = new TreeMap<>();
    private final TreeMap<Long, TreeSet<String>> pathsOfConnection = new TreeMap<>();
    private final TreeMap<Long, Long> bytesOfConnection = new TreeMap<>();
    private long totalBytes;

    /** The number of recursive watches. If it is 0, a change need not check the ancestors of its path. */
    private int recursiveWatchCount;

    void add(long connection, String path, int kind) {
        set(connection, path, get(connection, path) | kind);
    }

    /** Returns whether the connection has a watch of any of the given kinds on the path. */
    boolean has(long connection, String path, int kinds) {
        return (get(connection, path) & kinds) != 0;
    }

    /** Removes the watches of the given kinds, and returns whether there were any. */
    boolean remove(long connection, String path, int kinds) {
        int before = get(connection, path);
        set(connection, path, before & ~kinds);
        return (before & kinds) != 0;
    }

    void removeAll(long connection) {
        for (String path : List.copyOf(pathsOfConnection.getOrDefault(connection, new TreeSet<>()))) {
            set(connection, path, 0);
        }
    }

    /** Returns the connections to notify of a creation or data change, and removes the one-time watches that fire. */
    SortedSet<Long> triggerDataChanged(String path) {
        return trigger(path, DATA);
    }

    /** Returns the connections to notify of a deletion, and removes the one-time watches that fire. */
    SortedSet<Long> triggerDeleted(String path) {
        return trigger(path, DATA | CHILDREN);
    }

    /**
     * Returns the connections to notify of a changed child list, and removes the one-time watches that fire. Recursive
     * watches do not fire, because they receive the child's own event.
     */
    SortedSet<Long> triggerChildrenChanged(String path) {
        SortedSet<Long> notified = new TreeSet<>();
        for (Map.Entry<Long, Integer> entry : watchers(path)) {
            if ((entry.getValue() & (CHILDREN | PERSISTENT)) != 0) {
                notified.add(entry.getKey());
                set(entry.getKey(), path, entry.getValue() & ~CHILDREN);
            }
        }
        return notified;
    }

    private SortedSet<Long> trigger(String path, int once) {
        SortedSet<Long> notified = new TreeSet<>();
        for (Map.Entry<Long, Integer> entry : watchers(path)) {
            if ((entry.getValue() & (once | PERSISTENT | RECURSIVE)) != 0) {
                notified.add(entry.getKey());
                set(entry.getKey(), path, entry.getValue() & ~once);
            }
        }
        for (String ancestor = path; recursiveWatchCount > 0 && ancestor.length() > 1; ) {
            ancestor = ancestor.substring(0, Math.max(1, ancestor.lastIndexOf('/')));
            for (Map.Entry<Long, Integer> entry : watchers(ancestor)) {
                if ((entry.getValue() & RECURSIVE) != 0) {
                    notified.add(entry.getKey());
                }
            }
        }
        return notified;
    }

    private List<Map.Entry<Long, Integer>> watchers(String path) {
        TreeMap<Long, Integer> kinds = kindsOfPath.get(path);
        if (kinds == null) {
            return List.of();
        }
        List<Map.Entry<Long, Integer>> copy = new ArrayList<>(kinds.size());
        kinds.forEach((connection, kind) -> copy.add(Map.entry(connection, kind)));
        return copy;
    }

    private int get(long connection, String path) {
        TreeMap<Long, Integer> kinds = kindsOfPath.get(path);
        return kinds == null ? 0 : kinds.getOrDefault(connection, 0);
    }

    private void set(long connection, String path, int kinds) {
        int before = get(connection, path);
        recursiveWatchCount += Integer.signum(kinds & RECURSIVE) - Integer.signum(before & RECURSIVE);
        long addedBytes =
                (Integer.signum(kinds) - Integer.signum(before)) * (WATCH_OVERHEAD_BYTES + 2L * path.length());
        totalBytes += addedBytes;
        if (addedBytes != 0) {
            bytesOfConnection.merge(connection, addedBytes, Long::sum);
        }
        if (kinds != 0) {
            kindsOfPath.computeIfAbsent(path, missing -> new TreeMap<>()).put(connection, kinds);
            pathsOfConnection
                    .computeIfAbsent(connection, missing -> new TreeSet<>())
                    .add(path);
        } else if (before != 0) {
            TreeMap<Long, Integer> left = kindsOfPath.getOrDefault(path, new TreeMap<>());
            left.remove(connection);
            if (left.isEmpty()) {
                kindsOfPath.remove(path);
            }
            TreeSet<String> paths = pathsOfConnection.getOrDefault(connection, new TreeSet<>());
            paths.remove(path);
            if (paths.isEmpty()) {
                pathsOfConnection.remove(connection);
                bytesOfConnection.remove(connection);
            }
        }
    }

    /** Returns the estimated memory of all watches. */
    long totalBytes() {
        return totalBytes;
    }

    long bytesOf(long connection) {
        return bytesOfConnection.getOrDefault(connection, 0L);
    }

    /** Returns the number of distinct pairs of connection and watched path. */
    int size() {
        return pathsOfConnection.values().stream().mapToInt(TreeSet::size).sum();
    }
}
