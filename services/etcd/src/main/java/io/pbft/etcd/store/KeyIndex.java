package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.Item;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A B-tree that counts the existing keys, so that a range can count or skip keys without reading them. Its leaves are
 * <i>buckets</i>: intervals of a few dozen heads, which the tree describes but does not contain.
 *
 * <p>Each subtree records the last position at which a key in it was created or deleted. Its count is therefore also
 * valid for all views after that position. Overwriting a key does not change the tree. A subtree is removed with its
 * last head, and subtrees are never merged.
 *
 * <p>An instance caches the nodes for one command. Not thread-safe.
 */
final class KeyIndex {
    /** A bound can be as long as a key, so buckets of long keys must not be smaller, or the index would be large. */
    private static final int BUCKET_HEADS_MAX = 64;

    private static final int CHILDREN_MAX = 32;

    /** Above this total size of its bounds, a node splits as soon as each half would have two children. */
    private static final int BOUNDS_BYTES_MAX = 8 << 10;

    private static final long ROOT = 0;
    private static final int CHUNK = 64;

    /**
     * The first part of a range.
     *
     * @param keys the number of existing keys in this part, or {@link #UNKNOWN} if its heads must be read
     */
    record Span(KeyRange range, int keys) {
        static final int UNKNOWN = -1;
    }

    /** A subtree or bucket. It ends where the next child starts. The first child starts where its parent does. */
    private static final class Child {
        final Bytes from;

        /** The ID of the subtree's node, or 0 for a bucket. */
        final long node;

        /** The number of heads, including those of deleted keys. */
        int heads;

        int keys;
        long changed;

        Child(Bytes from, long node) {
            this.from = from;
            this.node = node;
        }

        void add(int addedHeads, int addedKeys, long position) {
            heads += addedHeads;
            keys += addedKeys;
            changed = Math.max(changed, position);
        }
    }

    private final State state;
    private final StoreMetadata meta;
    private final Map<Long, List<Child>> nodes = new TreeMap<>();
    private final Set<Long> dirty = new TreeSet<>();

    KeyIndex(State state, StoreMetadata meta) {
        this.state = state;
        this.meta = meta;
    }

    /** Returns whether the index covers all keys. Until then, reads do not use it. */
    boolean isComplete() {
        return meta.hasIndex && meta.unindexed == null;
    }

    /** Adds the heads that version 2 wrote while the budget lasts, and returns whether some remain. */
    boolean build(CommandBudget budget) {
        if (!meta.hasIndex || meta.unindexed == null) {
            return false;
        }
        Cursor heads = new Cursor(state, Keys.HEADS, Keys.head(meta.unindexed), CHUNK);
        while (!budget.isExhausted()) {
            StateView.Entry entry = heads.next();
            if (entry == null) {
                meta.unindexed = null;
                return false;
            }
            Item head = HistoryEntry.decodeHead(entry);
            meta.unindexed = KeyRange.successor(head.key());
            replace(null, head);
        }
        return true;
    }

    /** Records a head that has just been stored. */
    void replace(@Nullable Item old, Item head) {
        int keys = keys(head) - (old == null ? 0 : keys(old));
        if (old == null || keys != 0) {
            update(head.key(), old == null ? 1 : 0, keys, head.position());
        }
    }

    /** Records that a compaction has removed the head of a deleted key. */
    void remove(Bytes key) {
        update(key, -1, 0, 0);
    }

    private static int keys(Item head) {
        return head.isDelete() ? 0 : 1;
    }

    private void update(Bytes key, int heads, int keys, long position) {
        if (!meta.hasIndex || (meta.unindexed != null && key.compareTo(meta.unindexed) >= 0)) {
            return;
        }
        List<Child> root = node(ROOT);
        if (root.isEmpty()) {
            root.add(new Child(Bytes.EMPTY, 0));
        }
        update(ROOT, Bytes.EMPTY, key, heads, keys, position);
        if (isFull(root)) {
            Child left = moveToNewNode(root);
            root.add(left);
            root.add(splitNode(left));
        }
    }

    private void update(long id, Bytes nodeFrom, Bytes key, int heads, int keys, long position) {
        List<Child> children = node(id);
        dirty.add(id);
        int index = find(children, key);
        Child child = children.get(index);
        Bytes from = index == 0 ? nodeFrom : child.from;
        child.add(heads, keys, position);
        if (child.node != 0) {
            update(child.node, from, key, heads, keys, position);
        }
        if (child.heads == 0) {
            children.remove(index);
        } else if (child.node == 0 && child.heads > BUCKET_HEADS_MAX) {
            children.add(index + 1, splitBucket(child, from));
        } else if (child.node != 0 && isFull(node(child.node))) {
            children.add(index + 1, splitNode(child));
        }
    }

    private static boolean isFull(List<Child> children) {
        int bytes = 0;
        for (Child child : children) {
            bytes += child.from.size();
        }
        return children.size() > CHILDREN_MAX || (children.size() >= 4 && bytes > BOUNDS_BYTES_MAX);
    }

    /** Shrinks a bucket to its first half, and returns the second half. */
    private Child splitBucket(Child bucket, Bytes from) {
        Cursor cursor = new Cursor(state, Keys.HEADS, Keys.head(from), CHUNK / 4);
        Child left = new Child(from, 0);
        Bytes last = from;
        Item head = HistoryEntry.decodeHead(Objects.requireNonNull(cursor.next()));
        while (left.heads < BUCKET_HEADS_MAX / 2) {
            left.add(1, keys(head), 0);
            last = head.key();
            head = HistoryEntry.decodeHead(Objects.requireNonNull(cursor.next()));
        }
        Child right = new Child(shortestBound(last, head.key()), 0);
        right.add(bucket.heads - left.heads, bucket.keys - left.keys, bucket.changed);
        bucket.add(-right.heads, -right.keys, 0);
        return right;
    }

    /** Returns the shortest prefix of {@code after} that is greater than {@code before}. */
    private static Bytes shortestBound(Bytes before, Bytes after) {
        int common = 0;
        while (common < before.size() && before.get(common) == after.get(common)) {
            common++;
        }
        return after.slice(0, common + 1);
    }

    /** Shrinks a subtree to its first half, and returns the second half. */
    private Child splitNode(Child subtree) {
        List<Child> children = node(subtree.node);
        Child right = moveToNewNode(children.subList(children.size() / 2, children.size()));
        subtree.add(-right.heads, -right.keys, 0);
        return right;
    }

    private Child moveToNewNode(List<Child> children) {
        Child parent = new Child(children.get(0).from, ++meta.lastIndexNode);
        children.forEach(child -> parent.add(child.heads, child.keys, child.changed));
        nodes.put(parent.node, new ArrayList<>(children));
        dirty.add(parent.node);
        children.clear();
        return parent;
    }

    /**
     * Returns the largest subtree at the start of a range that is known to contain at most {@code keysMax} keys in a
     * view. If there is none, returns the part of the range that is in its first bucket.
     */
    Span first(KeyRange range, long view, int keysMax) {
        List<Child> children = node(ROOT);
        Bytes from = Bytes.EMPTY;
        Bytes to = Bytes.EMPTY;
        while (!children.isEmpty()) {
            int index = find(children, range.from());
            Child child = children.get(index);
            from = index == 0 ? from : child.from;
            to = index + 1 == children.size() ? to : children.get(index + 1).from;
            KeyRange part = range.endingBy(to);
            boolean whole = from.equals(range.from()) && to.equals(part.to());
            if (child.changed < view && (child.keys == 0 || (whole && child.keys <= keysMax))) {
                return new Span(part, child.keys);
            }
            if (child.node == 0) {
                return new Span(part, Span.UNKNOWN);
            }
            children = node(child.node);
        }
        return new Span(range, 0);
    }

    /** Returns the index of the child that contains a key. */
    private static int find(List<Child> children, Bytes key) {
        int low = 0;
        int high = children.size() - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            if (children.get(middle).from.compareTo(key) <= 0) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    private List<Child> node(long id) {
        return nodes.computeIfAbsent(
                id, absent -> decode(state.get(Keys.indexNode(id)).orElse(Bytes.EMPTY)));
    }

    private static List<Child> decode(Bytes encoded) {
        List<Child> children = new ArrayList<>(CHILDREN_MAX + 1);
        WireReader in = WireReader.ofViews(encoded);
        while (in.remaining() > 0) {
            Child child = new Child(in.bytes("from", KeyRange.BOUND_BYTES_MAX), in.i64("node"));
            child.add(in.u32("heads", Integer.MAX_VALUE), in.u32("keys", Integer.MAX_VALUE), in.i64("changed"));
            children.add(child);
        }
        return children;
    }

    /** Stores the nodes that the command has changed. */
    void flush() {
        for (long id : dirty) {
            WireWriter out = WireWriter.scratch();
            for (Child child : node(id)) {
                out.bytes(child.from);
                out.i64(child.node);
                out.u32(child.heads);
                out.u32(child.keys);
                out.i64(child.changed);
            }
            Bytes encoded = out.toBytes();
            if (encoded.isEmpty()) {
                state.delete(Keys.indexNode(id));
            } else {
                state.put(Keys.indexNode(id), encoded);
            }
        }
    }
}
