package io.pbft.zookeeper.tree;

import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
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
 * The whole tree in memory, as it was after one write: what a front end answers reads from. It does not run writes; it takes over
 * what they changed. Nothing iterates over its hash table. NOT thread-safe.
 */
public final class Mirror {
    /** A node with what hangs on it. */
    private static final class Place {
        private final Node node;
        private Optional<Bytes> data = Optional.empty();
        private @Nullable TreeSet<String> children;

        Place(Node node) {
            this.node = node;
        }
    }

    /** In this order: data belongs to nodes that are there, and its parts follow each other. */
    private static final List<Bytes> KINDS = List.of(Keys.NODES, Keys.DATA, Keys.MORE_DATA, Keys.SESSIONS);

    /** What a node takes besides its path, data and name, about. */
    private static final int NODE_BYTES = 500;

    private final Map<String, Place> places = new HashMap<>();
    private final TreeMap<Long, SessionRecord> sessions = new TreeMap<>();
    private final TreeMap<Long, TreeSet<String>> ephemerals = new TreeMap<>();

    private long pathChars;
    private long dataBytes;

    /** Begins with the entries of one moment. */
    public Mirror(Collection<StateView.Entry> entries) {
        for (Bytes kind : KINDS) {
            for (StateView.Entry entry : entries) {
                if (entry.key().startsWith(kind)) {
                    apply(entry.key(), Optional.of(entry.value()));
                }
            }
        }
    }

    /** Whether a mirror needs this entry. */
    public static boolean needs(Bytes key) {
        return Keys.isFollowed(key);
    }

    /** Takes over what one write changed. */
    public void apply(TreeEvent event) {
        for (Bytes kind : KINDS) {
            for (TreeEvent.Change change : event.changes()) {
                if (change.key().startsWith(kind)) {
                    apply(change.key(), change.value());
                }
            }
        }
    }

    private void apply(Bytes key, Optional<Bytes> value) {
        if (key.startsWith(Keys.SESSIONS)) {
            long session = Keys.number(key, 0);
            value.ifPresentOrElse(
                    present -> sessions.put(session, TreeCodec.session(present)), () -> sessions.remove(session));
            return;
        }
        if (key.startsWith(Keys.MORE_DATA)) {
            Place place = places.get(Keys.path(key.slice(0, key.size() - 2), 1));
            if (place != null && value.isPresent()) {
                setData(place, Optional.of(place.data.orElse(Bytes.EMPTY).concat(value.get())));
            }
            return;
        }
        String path = Keys.path(key, 1);
        if (key.startsWith(Keys.DATA)) {
            Place place = places.get(path);
            if (place != null && place.node.hasDataApart()) {
                setData(place, value);
            }
        } else if (value.isPresent()) {
            put(path, TreeCodec.node(value.get()));
        } else {
            remove(path);
        }
    }

    private void setData(Place place, Optional<Bytes> data) {
        dataBytes += size(data) - size(place.data);
        place.data = data;
    }

    private static int size(Optional<Bytes> data) {
        return data.map(Bytes::size).orElse(0);
    }

    private void put(String path, Node node) {
        Place made = new Place(node);
        Place before = places.put(path, made);
        if (before != null) {
            made.data = before.data;
            made.children = before.children;
            disown(path, before.node);
        } else {
            pathChars += path.length();
        }
        if (!node.hasDataApart()) {
            setData(made, node.data());
        }
        if (before == null && !path.equals(Paths.ROOT)) {
            Place parent = places.get(Paths.parent(path));
            if (parent != null) {
                if (parent.children == null) {
                    parent.children = new TreeSet<>();
                }
                parent.children.add(name(path));
            }
        }
        if (node.isEphemeral()) {
            ephemerals.computeIfAbsent(node.owner(), owner -> new TreeSet<>()).add(path);
        }
    }

    private void remove(String path) {
        Place gone = places.remove(path);
        if (gone == null) {
            return;
        }
        pathChars -= path.length();
        dataBytes -= size(gone.data);
        Place parent = places.get(Paths.parent(path));
        if (parent != null && parent.children != null) {
            parent.children.remove(name(path));
        }
        disown(path, gone.node);
    }

    private void disown(String path, Node node) {
        TreeSet<String> owned = node.isEphemeral() ? ephemerals.get(node.owner()) : null;
        if (owned != null && owned.remove(path) && owned.isEmpty()) {
            ephemerals.remove(node.owner());
        }
    }

    private static String name(String path) {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    public Optional<Node> find(String path) {
        return Optional.ofNullable(places.get(path)).map(place -> place.node);
    }

    /** @throws TreeError when there is none */
    public Node node(String path) {
        return place(path).node;
    }

    /**
     * Empty where none was ever given.
     *
     * @throws TreeError when there is no such node
     */
    public Optional<Bytes> data(String path) {
        return place(path).data;
    }

    /**
     * The names of a node's children, in order.
     *
     * @throws TreeError when there is no such node
     */
    public Collection<String> children(String path) {
        TreeSet<String> children = place(path).children;
        return children == null ? List.of() : children;
    }

    /** How many nodes are below this one, at any depth. */
    public int countBelow(String path) {
        int count = 0;
        for (String child : children(path)) {
            count += 1 + countBelow((path.equals(Paths.ROOT) ? "" : path) + Paths.ROOT + child);
        }
        return count;
    }

    private Place place(String path) {
        Place place = places.get(path);
        if (place == null) {
            throw new TreeError(Errors.NO_NODE);
        }
        return place;
    }

    public Optional<SessionRecord> session(long id) {
        return Optional.ofNullable(sessions.get(id));
    }

    /** The sessions that a run of a front end speaks for, by their ids. */
    public SortedMap<Long, SessionRecord> sessionsOf(long speaker) {
        TreeMap<Long, SessionRecord> found = new TreeMap<>(sessions);
        found.values().removeIf(session -> session.speaker() != speaker);
        return found;
    }

    public int sessions() {
        return sessions.size();
    }

    /** About as much memory as it takes. */
    public long bytes() {
        return (long) NODE_BYTES * places.size() + 2 * pathChars + dataBytes;
    }

    /** Returns the total length of all paths and data, which ZooKeeper calls the approximate data size. */
    public long contentBytes() {
        return pathChars + dataBytes;
    }

    public int ephemeralCount() {
        return ephemerals.values().stream().mapToInt(TreeSet::size).sum();
    }

    public int nodes() {
        return places.size();
    }

    /** The paths of a session's ephemeral nodes, in order. */
    public SortedSet<String> ephemerals(long session) {
        return ephemerals.getOrDefault(session, new TreeSet<>());
    }
}
