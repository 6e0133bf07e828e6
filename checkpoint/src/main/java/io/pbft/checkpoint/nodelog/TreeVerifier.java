package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Verifies the digests of a stored tree in path order. A scan can stop and continue on a later version of the tree.
 * Single use.
 */
public final class TreeVerifier {
    private final StoredTree tree;
    private final Consumer<Bytes> onKey;
    private final Consumer<CorruptRecord> onCorrupt;
    private Bytes startPath = Bytes.EMPTY;
    private long budgetBytesLeft;
    private @Nullable Bytes resumePath;

    /**
     * Creates the scan.
     *
     * @param onKey receives each key, as a view that keeps its leaf in memory
     * @param onCorrupt receives each corrupt record. The subtree below it is skipped
     */
    public TreeVerifier(StoredTree tree, Consumer<Bytes> onKey, Consumer<CorruptRecord> onCorrupt) {
        this.tree = tree;
        this.onKey = onKey;
        this.onCorrupt = onCorrupt;
    }

    /** Verifies about {@code bytesMax} bytes from the path {@code first} on, and returns the path to continue from. */
    public Optional<Bytes> run(NodeRef root, Bytes first, long bytesMax) {
        startPath = first;
        budgetBytesLeft = bytesMax;
        visit(root, Bytes.EMPTY);
        return Optional.ofNullable(resumePath);
    }

    private void visit(NodeRef ref, Bytes path) {
        boolean leadsToStart = startPath.startsWith(path);
        if (resumePath != null || (!leadsToStart && path.compareTo(startPath) < 0)) {
            return;
        }
        if (!leadsToStart && budgetBytesLeft <= 0) {
            resumePath = path;
            return;
        }
        StoredNode node;
        try {
            node = tree.loadVerified(ref, path);
        } catch (CorruptRecord corrupt) {
            onCorrupt.accept(corrupt);
            return;
        }
        if (node.oldestBlockGivenBase(Objects.requireNonNull(node.base()).address()) < ref.oldestBlock()) {
            // Cleaning would delete a block that the subtree needs.
            onCorrupt.accept(new CorruptRecord(path, ref.digest(), null));
            return;
        }
        budgetBytesLeft -= node.liveBytes();
        if (node.isLeaf()) {
            visitItems(node.items(), path);
            return;
        }
        for (int step = 0; step < StateTree.FANOUT; step++) {
            NodeRef child = node.child(step);
            if (child != null) {
                visit(child, StateTree.childPath(path, step));
            }
        }
    }

    private void visitItems(List<EncodedLeafEntry> items, Bytes path) {
        for (int i = 0; i < items.size(); i++) {
            EncodedLeafEntry item = items.get(i);
            onKey.accept(item.key());
            try {
                if (item.isLargeValue()) {
                    tree.verifiedValue(item, StateTree.valuePath(path, i));
                }
            } catch (CorruptRecord corrupt) {
                onCorrupt.accept(corrupt);
            }
        }
    }
}
