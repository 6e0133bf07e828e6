package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Moves several trees out of the oldest blocks without changing their content. Records that the trees share are moved
 * once. If these are all retained trees, the blocks can be deleted immediately, whereas the blocks that a {@link
 * TreeUpdate} leaves remain until the earlier checkpoints expire. Corrupt records stay in place. Single use.
 */
public final class TreeRelocation {
    private final StoredTree tree;
    private final LogWriter log;
    private final long moveBeforeBlock;
    private final Map<NodeRef, NodeRef> movedNodes = new HashMap<>();
    private final Map<Long, Long> movedValues = new HashMap<>();

    /** @param moveBeforeBlock the first block whose records stay */
    public TreeRelocation(StoredTree tree, LogWriter log, long moveBeforeBlock) {
        this.tree = tree;
        this.log = log;
        this.moveBeforeBlock = moveBeforeBlock;
    }

    /** Returns the new location of a subtree. */
    public NodeRef move(NodeRef ref) {
        NodeRef known = ref.oldestBlock() >= moveBeforeBlock ? ref : movedNodes.get(ref);
        if (known != null) {
            return known;
        }
        StoredNode node = tree.logReader().node(ref.address(), ref.digest());
        if (node == null) {
            return ref;
        }
        StoredNode.BaseRecord base = Objects.requireNonNull(node.base());
        NodeRef moved = log.append(
                node.isLeaf() ? moveValues(node) : moveChildren(node),
                NodeLog.blockOf(base.address()) >= moveBeforeBlock ? base : null);
        movedNodes.put(ref, moved);
        return moved;
    }

    private StoredNode moveChildren(StoredNode node) {
        @Nullable NodeRef[] children = new NodeRef[StateTree.FANOUT];
        for (int step = 0; step < StateTree.FANOUT; step++) {
            NodeRef child = node.child(step);
            children[step] = child == null ? null : move(child);
        }
        return StoredNode.inner(children);
    }

    private StoredNode moveValues(StoredNode leaf) {
        List<EncodedLeafEntry> items = leaf.items();
        items.replaceAll(item -> item.isLargeValue() && NodeLog.blockOf(item.valueAddress()) < moveBeforeBlock
                ? item.withValueAddress(movedValues.computeIfAbsent(item.valueAddress(), address -> moveValue(item)))
                : item);
        return StoredNode.leaf(items);
    }

    private long moveValue(EncodedLeafEntry item) {
        Bytes value = tree.logReader().value(item.valueAddress(), item.valueDigest());
        return value == null ? item.valueAddress() : log.appendValue(value, item.valueDigest());
    }
}
