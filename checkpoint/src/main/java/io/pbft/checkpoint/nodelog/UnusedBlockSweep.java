package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/**
 * Deletes the blocks that no retained checkpoint uses, anywhere in the log and without copying. It first marks the used
 * blocks by reading the nodes of all retained trees in path order, and then deletes the other blocks.
 *
 * <p>A sweep advances in steps, and each step may see later checkpoints. That is safe because a new tree takes an old
 * record only from a retained tree, at the same path or for the same key. The record was therefore in a retained tree
 * when the sweep passed its position. Blocks that were appended after the sweep started are never deleted. A refetch can
 * revive an unused record, and an install can reuse block numbers, so both must discard the sweep. Single use.
 */
public final class UnusedBlockSweep {
    /** The cost of checking or deleting a block, expressed as bytes of nodes read. */
    private static final int BUDGET_BYTES_PER_BLOCK = 128;

    private final long endBlock;

    /** A sparse bit set, because the numbers of the remaining blocks can be far apart. */
    private final Map<Long, Long> usedBlocks = new HashMap<>();

    /** The path at which marking continues, or null if marking is complete. */
    private @Nullable Bytes nextPathToMark = Bytes.EMPTY;

    private long nextBlockToSweep;
    private long budgetBytesLeft;

    /** @param lastAddress the address of the last record in use */
    public UnusedBlockSweep(long lastAddress) {
        this.endBlock = NodeLog.blockOf(lastAddress);
    }

    public boolean isDone() {
        return nextBlockToSweep >= endBlock;
    }

    /**
     * Continues the sweep for about {@code bytes} of reading, and returns the unused part of that budget.
     *
     * @param roots the roots of all checkpoints that {@code txn} retains
     */
    public long advance(StoredTree tree, List<NodeRef> roots, NodeLog log, Txn<ByteBuffer> txn, long bytes) {
        budgetBytesLeft = bytes;
        Bytes from = nextPathToMark;
        if (from != null) {
            try {
                nextPathToMark = markSubtrees(tree, roots, Bytes.EMPTY, from);
            } catch (CorruptRecord corrupt) {
                // The blocks below this node are unknown, so nothing may be deleted. The scrub refetches the node.
                nextBlockToSweep = endBlock;
                return 0;
            }
        }
        while (nextPathToMark == null && budgetBytesLeft > 0 && !isDone()) {
            long block = log.firstBlockFrom(txn, nextBlockToSweep);
            if (block < endBlock && (usedBlocks.getOrDefault(block / Long.SIZE, 0L) & bitMaskOf(block)) == 0) {
                log.deleteBlock(txn, block);
            }
            nextBlockToSweep = block + 1;
            budgetBytesLeft -= BUDGET_BYTES_PER_BLOCK;
        }
        return budgetBytesLeft;
    }

    /** Marks the subtrees that the trees have at one path. Returns the path to continue from, or null at their end. */
    private @Nullable Bytes markSubtrees(StoredTree tree, List<NodeRef> refs, Bytes path, Bytes from) {
        boolean leadsToStart = from.startsWith(path);
        if (refs.isEmpty() || (!leadsToStart && path.compareTo(from) < 0)) {
            return null;
        }
        if (!leadsToStart && budgetBytesLeft <= 0) {
            return path;
        }
        List<StoredNode> inner = new ArrayList<>();
        for (NodeRef ref : refs) {
            StoredNode node = tree.load(ref, path);
            budgetBytesLeft -= node.body().length;
            markUsed(ref.address());
            markUsed(Objects.requireNonNull(node.base()).address());
            if (node.isLeaf()) {
                for (int link = 0; link < node.linkCount(); link++) {
                    markUsed(node.linkAddress(link));
                }
            } else {
                inner.add(node);
            }
        }
        Bytes next = null;
        for (int step = 0; next == null && !inner.isEmpty() && step < StateTree.FANOUT; step++) {
            next = markSubtrees(tree, distinctChildren(inner, step), StateTree.childPath(path, step), from);
        }
        return next;
    }

    /** Returns each child once, although most are shared by all trees. */
    private static List<NodeRef> distinctChildren(List<StoredNode> parents, int step) {
        List<NodeRef> children = new ArrayList<>();
        for (StoredNode parent : parents) {
            NodeRef child = parent.child(step);
            if (child != null && !children.contains(child)) {
                children.add(child);
            }
        }
        return children;
    }

    private void markUsed(long address) {
        long block = NodeLog.blockOf(address);
        usedBlocks.merge(block / Long.SIZE, bitMaskOf(block), (left, right) -> left | right);
    }

    private static long bitMaskOf(long block) {
        return 1L << (block % Long.SIZE);
    }
}
