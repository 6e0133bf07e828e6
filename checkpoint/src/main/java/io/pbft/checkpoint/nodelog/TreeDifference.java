package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Compares the keys and sizes of two stored trees. It reads only the subtrees whose digests differ. Single use. */
public final class TreeDifference {
    private final StoredTree tree;
    private final KeyChangeListener keyListener;
    private final Runnable onNodeRead;
    private long liveBytesAdded;

    /** @param onNodeRead called for each node that is read */
    public TreeDifference(StoredTree tree, KeyChangeListener keyListener, Runnable onNodeRead) {
        this.tree = tree;
        this.keyListener = keyListener;
        this.onNodeRead = onNodeRead;
    }

    /**
     * Reports the changed keys.
     *
     * @param before the old tree, or null if there is none
     * @return see {@link TreeUpdate#liveBytesAdded}
     * @throws CorruptRecord if a node of either tree is corrupt
     */
    public long compare(@Nullable NodeRef before, NodeRef after) {
        compare(Bytes.EMPTY, before, after);
        return liveBytesAdded;
    }

    private void compare(Bytes path, @Nullable NodeRef before, @Nullable NodeRef after) {
        if (before != null && after != null && before.digest().equals(after.digest())) {
            return;
        }
        StoredNode old = load(before, path, -1);
        StoredNode now = load(after, path, 1);
        if (old == null || old.isLeaf()) {
            Set<Bytes> removedKeys = keysOf(old);
            forEachKey(now, path, 1, key -> {
                if (!removedKeys.remove(key)) {
                    keyListener.onKeyAdded(key);
                }
            });
            removedKeys.forEach(keyListener::onKeyRemoved);
        } else if (now == null || now.isLeaf()) {
            Set<Bytes> added = keysOf(now);
            forEachKey(old, path, -1, key -> {
                if (!added.remove(key)) {
                    keyListener.onKeyRemoved(key);
                }
            });
            added.forEach(keyListener::onKeyAdded);
        } else {
            for (int step = 0; step < StateTree.FANOUT; step++) {
                compare(StateTree.childPath(path, step), old.child(step), now.child(step));
            }
        }
    }

    /** @param sign 1 for a node of the new tree, and -1 for a node of the old one */
    private @Nullable StoredNode load(@Nullable NodeRef ref, Bytes path, int sign) {
        if (ref == null) {
            return null;
        }
        onNodeRead.run();
        StoredNode node = tree.load(ref, path);
        liveBytesAdded += sign * node.liveBytes();
        return node;
    }

    private static Set<Bytes> keysOf(@Nullable StoredNode leaf) {
        Set<Bytes> keys = new TreeSet<>();
        for (EncodedLeafEntry item : leaf == null ? List.<EncodedLeafEntry>of() : leaf.items()) {
            keys.add(item.key().compact());
        }
        return keys;
    }

    private void forEachKey(@Nullable StoredNode node, Bytes path, int sign, Consumer<Bytes> each) {
        if (node == null) {
            return;
        }
        if (node.isLeaf()) {
            node.items().forEach(item -> each.accept(item.key().compact()));
            return;
        }
        for (int step = 0; step < StateTree.FANOUT; step++) {
            Bytes below = StateTree.childPath(path, step);
            forEachKey(load(node.child(step), below, sign), below, sign, each);
        }
    }
}
