package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.store.StateStore;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import java.util.SortedMap;
import java.util.TreeMap;

/** Reads whole checkpoints as a peer would. */
final class Trees {
    private Trees() {}

    /** Returns every node and large value of a checkpoint by path. Fails if the store does not serve one of them. */
    static SortedMap<Bytes, Bytes> contents(StateStore store, long seq) {
        TreeMap<Bytes, Bytes> contents = new TreeMap<>();
        collect(store, seq, Bytes.EMPTY, contents);
        return contents;
    }

    private static void collect(StateStore store, long seq, Bytes path, TreeMap<Bytes, Bytes> contents) {
        Bytes content = store.node(seq, path)
                .orElseThrow(() -> new AssertionError("checkpoint " + seq + " lacks " + path))
                .content();
        contents.put(path, content);
        TreeNode node = StateTree.isValuePath(path) ? TreeNode.Leaf.EMPTY : TreeInstall.decodeValidated(content);
        for (int i = 0; i < StateTree.FANOUT; i++) {
            if (node instanceof TreeNode.Inner inner && inner.child(i) != null) {
                collect(store, seq, StateTree.childPath(path, i), contents);
            } else if (node instanceof TreeNode.Leaf leaf
                    && i < leaf.entries().size()
                    && leaf.entries().get(i).isLarge()) {
                collect(store, seq, StateTree.valuePath(path, i), contents);
            }
        }
    }
}
