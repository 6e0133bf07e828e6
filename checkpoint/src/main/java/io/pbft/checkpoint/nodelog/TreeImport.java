package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeSource;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Copies a tree from a {@link TreeSource} into the log. The copy shares all equal subtrees and large values with a
 * local tree, so the source needs to have only the differences. The local tree is not affected. Single use.
 */
public final class TreeImport {
    /** Thrown if the source lacks a node or value. */
    public static final class SourceIncomplete extends RuntimeException {
        private static final long serialVersionUID = 1L;

        SourceIncomplete(String what) {
            super(what + " is missing or has a wrong digest");
        }
    }

    private final StoredTree tree;
    private final @Nullable NodeRef local;
    private final TreeSource source;
    private final LogWriter log;

    /** @param local the root of the local tree, or null if there is none */
    public TreeImport(StoredTree tree, @Nullable NodeRef local, TreeSource source, LogWriter log) {
        this.tree = tree;
        this.local = local;
        this.source = source;
        this.log = log;
    }

    /** Copies the tree with this root digest. */
    public NodeRef copy(Digest root) {
        return copy(Bytes.EMPTY, root, local);
    }

    private NodeRef copy(Bytes path, Digest digest, @Nullable NodeRef mine) {
        if (mine != null && mine.digest().equals(digest)) {
            return mine;
        }
        Bytes content = source.node(path, digest);
        if (content == null) {
            throw new SourceIncomplete("node " + path);
        }
        TreeNode node = TreeInstall.decodeChecked(content);
        NodeRef copy = log.append(
                node instanceof TreeNode.Inner inner
                        ? copyInner(path, inner, mine)
                        : copyLeaf(path, (TreeNode.Leaf) node),
                null);
        if (!copy.digest().equals(digest)) {
            throw new IllegalStateException("node " + path + " changed its digest when it was stored");
        }
        return copy;
    }

    private StoredNode copyInner(Bytes path, TreeNode.Inner inner, @Nullable NodeRef mine) {
        StoredNode own = mine == null ? null : tree.load(mine, path);
        @Nullable NodeRef[] children = new NodeRef[StateTree.FANOUT];
        for (int step = 0; step < StateTree.FANOUT; step++) {
            TreeNode.Child child = inner.child(step);
            if (child != null) {
                NodeRef same = own == null || own.isLeaf() ? null : own.child(step);
                children[step] = copy(StateTree.childPath(path, step), child.digest(), same);
            }
        }
        return StoredNode.inner(children);
    }

    private StoredNode copyLeaf(Bytes path, TreeNode.Leaf leaf) {
        List<LeafItem> items = new ArrayList<>();
        for (TreeNode.LeafEntry entry : leaf.entries()) {
            Digest digest = entry.valueDigest();
            items.add(
                    digest == null
                            ? LeafItem.of(entry.key(), entry.requireValue())
                            : copyValue(StateTree.valuePath(path, items.size()), entry.key(), digest));
        }
        return StoredNode.leaf(items);
    }

    private LeafItem copyValue(Bytes path, Bytes key, Digest digest) {
        LeafItem mine = local == null ? null : tree.item(local, key);
        if (mine != null
                && mine.isLarge()
                && tree.log().value(mine.valueAddress(), digest) != null
                && mine.valueDigest().equals(digest)) {
            return mine;
        }
        Bytes value = source.value(path, key, digest);
        if (value == null) {
            throw new SourceIncomplete("the value of key " + key);
        }
        return LeafItem.of(key, value).withValueAddress(log.appendValue(value, digest));
    }
}
