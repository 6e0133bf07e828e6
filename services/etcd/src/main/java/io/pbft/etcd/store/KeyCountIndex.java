package io.pbft.etcd.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.etcd.codec.KeyChange;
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
final class KeyCountIndex {
    /** A bound can be as long as a key, so buckets of long keys must not be smaller, or the index would be large. */
    private static final int BUCKET_HEADS_MAX = 64;

    private static final int CHILDREN_MAX = 32;

    /** Above this total size of its bounds, a node splits as soon as each half would have two children. */
    private static final int BOUNDS_BYTES_MAX = 8 << 10;

    private static final long ROOT = 0;
    private static final int SCAN_ENTRIES = 64;

    /**
     * The first part of a range.
     *
     * @param liveKeyCount the number of existing keys in this part, or {@link #UNKNOWN_COUNT} if its heads must be read
     */
    record Span(KeyRange range, int liveKeyCount) {
        static final int UNKNOWN_COUNT = -1;
    }

    /** A subtree or bucket. It ends where the next child starts. The first child starts where its parent does. */
    private static final class Child {
        final Bytes from;

        /** The ID of the subtree's node, or 0 for a bucket. */
        final long nodeId;

        /** The number of heads, including those of deleted keys. */
        int headCount;

        int liveKeyCount;
        long lastChangePosition;

        Child(Bytes from, long nodeId) {
            this.from = from;
            this.nodeId = nodeId;
        }

        void addCounts(int addedHeads, int addedKeys, long position) {
            headCount += addedHeads;
            liveKeyCount += addedKeys;
            lastChangePosition = Math.max(lastChangePosition, position);
        }
    }

    private final State state;
    private final StoreMetadata meta;
    private final Map<Long, List<Child>> nodes = new TreeMap<>();
    private final Set<Long> dirtyNodeIds = new TreeSet<>();

    KeyCountIndex(State state, StoreMetadata meta) {
        this.state = state;
        this.meta = meta;
    }

    /** Returns whether the index covers all keys. Until then, reads do not use it. */
    boolean isComplete() {
        return meta.hasIndex && meta.firstUnindexedKey == null;
    }

    /** Adds the heads that version 2 wrote while the budget lasts, and returns whether some remain. */
    boolean indexRemainingKeys(CommandBudget budget) {
        if (!meta.hasIndex || meta.firstUnindexedKey == null) {
            return false;
        }
        PrefixScanCursor heads =
                new PrefixScanCursor(state, Keys.HEADS, Keys.head(meta.firstUnindexedKey), SCAN_ENTRIES);
        while (!budget.isExhausted()) {
            StateView.Entry entry = heads.next();
            if (entry == null) {
                meta.firstUnindexedKey = null;
                return false;
            }
            KeyChange head = HistoryEntry.decodeHead(entry);
            meta.firstUnindexedKey = KeyRange.keyPlusZeroByte(head.key());
            onHeadWritten(null, head);
        }
        return true;
    }

    /** Records a head that has just been stored. */
    void onHeadWritten(@Nullable KeyChange old, KeyChange head) {
        int keys = liveKeyCount(head) - (old == null ? 0 : liveKeyCount(old));
        if (old == null || keys != 0) {
            update(head.key(), old == null ? 1 : 0, keys, head.position());
        }
    }

    /** Records that a compaction has removed the head of a deleted key. */
    void onHeadRemoved(Bytes key) {
        update(key, -1, 0, 0);
    }

    private static int liveKeyCount(KeyChange head) {
        return head.isDelete() ? 0 : 1;
    }

    private void update(Bytes key, int heads, int keys, long position) {
        if (!meta.hasIndex || (meta.firstUnindexedKey != null && key.compareTo(meta.firstUnindexedKey) >= 0)) {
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
        dirtyNodeIds.add(id);
        int index = findChildIndex(children, key);
        Child child = children.get(index);
        Bytes from = index == 0 ? nodeFrom : child.from;
        child.addCounts(heads, keys, position);
        if (child.nodeId != 0) {
            update(child.nodeId, from, key, heads, keys, position);
        }
        if (child.headCount == 0) {
            children.remove(index);
        } else if (child.nodeId == 0 && child.headCount > BUCKET_HEADS_MAX) {
            children.add(index + 1, splitBucket(child, from));
        } else if (child.nodeId != 0 && isFull(node(child.nodeId))) {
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
        PrefixScanCursor cursor = new PrefixScanCursor(state, Keys.HEADS, Keys.head(from), SCAN_ENTRIES / 4);
        Child left = new Child(from, 0);
        Bytes last = from;
        KeyChange head = HistoryEntry.decodeHead(Objects.requireNonNull(cursor.next()));
        while (left.headCount < BUCKET_HEADS_MAX / 2) {
            left.addCounts(1, liveKeyCount(head), 0);
            last = head.key();
            head = HistoryEntry.decodeHead(Objects.requireNonNull(cursor.next()));
        }
        Child right = new Child(shortestBound(last, head.key()), 0);
        right.addCounts(
                bucket.headCount - left.headCount, bucket.liveKeyCount - left.liveKeyCount, bucket.lastChangePosition);
        bucket.addCounts(-right.headCount, -right.liveKeyCount, 0);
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
        List<Child> children = node(subtree.nodeId);
        Child right = moveToNewNode(children.subList(children.size() / 2, children.size()));
        subtree.addCounts(-right.headCount, -right.liveKeyCount, 0);
        return right;
    }

    private Child moveToNewNode(List<Child> children) {
        Child parent = new Child(children.get(0).from, ++meta.lastIndexNode);
        children.forEach(child -> parent.addCounts(child.headCount, child.liveKeyCount, child.lastChangePosition));
        nodes.put(parent.nodeId, new ArrayList<>(children));
        dirtyNodeIds.add(parent.nodeId);
        children.clear();
        return parent;
    }

    /**
     * Returns the largest subtree at the start of a range that is known to contain at most {@code keysMax} keys in a
     * view. If there is none, returns the part of the range that is in its first bucket.
     */
    Span firstSpan(KeyRange range, long view, int keysMax) {
        List<Child> children = node(ROOT);
        Bytes from = Bytes.EMPTY;
        Bytes to = Bytes.EMPTY;
        while (!children.isEmpty()) {
            int index = findChildIndex(children, range.from());
            Child child = children.get(index);
            from = index == 0 ? from : child.from;
            to = index + 1 == children.size() ? to : children.get(index + 1).from;
            KeyRange part = range.endingBy(to);
            boolean whole = from.equals(range.from()) && to.equals(part.to());
            if (child.lastChangePosition < view
                    && (child.liveKeyCount == 0 || (whole && child.liveKeyCount <= keysMax))) {
                return new Span(part, child.liveKeyCount);
            }
            if (child.nodeId == 0) {
                return new Span(part, Span.UNKNOWN_COUNT);
            }
            children = node(child.nodeId);
        }
        return new Span(range, 0);
    }

    /** Returns the index of the child that contains a key. */
    private static int findChildIndex(List<Child> children, Bytes key) {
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
            child.addCounts(in.u32("heads", Integer.MAX_VALUE), in.u32("keys", Integer.MAX_VALUE), in.i64("changed"));
            children.add(child);
        }
        return children;
    }

    /** Stores the nodes that the command has changed. */
    void flush() {
        for (long id : dirtyNodeIds) {
            WireWriter out = WireWriter.scratch();
            for (Child child : node(id)) {
                out.bytes(child.from);
                out.i64(child.nodeId);
                out.u32(child.headCount);
                out.u32(child.liveKeyCount);
                out.i64(child.lastChangePosition);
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
