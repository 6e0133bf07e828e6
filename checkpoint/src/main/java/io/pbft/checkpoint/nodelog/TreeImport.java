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

        SourceIncomplete(String missing) {
            super(missing + " is missing or has a wrong digest");
        }
    }

    private final StoredTree tree;
    private final @Nullable NodeRef localRoot;
    private final TreeSource source;
    private final LogWriter log;

    /** @param localRoot the root of the local tree, or null if there is none */
    public TreeImport(StoredTree tree, @Nullable NodeRef localRoot, TreeSource source, LogWriter log) {
        this.tree = tree;
        this.localRoot = localRoot;
        this.source = source;
        this.log = log;
    }

    /** Copies the tree with this root digest. */
    public NodeRef copy(Digest root) {
        return copy(Bytes.EMPTY, root, localRoot);
    }

    private NodeRef copy(Bytes path, Digest digest, @Nullable NodeRef existing) {
        if (existing != null && existing.digest().equals(digest)) {
            return existing;
        }
        Bytes content = source.node(path, digest);
        if (content == null) {
            throw new SourceIncomplete("node " + path);
        }
        NodeRef copy = switch (TreeInstall.decodeValidated(content)) {
            case TreeNode.Inner inner -> log.append(copyInner(path, inner, existing), null);
            case TreeNode.Leaf leaf -> log.append(copyLeaf(path, leaf), null);
        };
        if (!copy.digest().equals(digest)) {
            throw new IllegalStateException("node " + path + " changed its digest when it was stored");
        }
        return copy;
    }

    private StoredNode copyInner(Bytes path, TreeNode.Inner inner, @Nullable NodeRef existing) {
        StoredNode existingNode = existing == null ? null : tree.load(existing, path);
        @Nullable NodeRef[] children = new NodeRef[StateTree.FANOUT];
        for (int step = 0; step < StateTree.FANOUT; step++) {
            TreeNode.Child child = inner.child(step);
            if (child != null) {
                NodeRef same = existingNode == null || existingNode.isLeaf() ? null : existingNode.child(step);
                children[step] = copy(StateTree.childPath(path, step), child.digest(), same);
            }
        }
        return StoredNode.inner(children);
    }

    private StoredNode copyLeaf(Bytes path, TreeNode.Leaf leaf) {
        List<EncodedLeafEntry> items = new ArrayList<>();
        for (TreeNode.LeafEntry entry : leaf.entries()) {
            Digest digest = entry.valueDigest();
            items.add(
                    digest == null
                            ? EncodedLeafEntry.of(entry.key(), entry.requireValue())
                            : copyValue(StateTree.valuePath(path, items.size()), entry.key(), digest));
        }
        return StoredNode.leaf(items);
    }

    private EncodedLeafEntry copyValue(Bytes path, Bytes key, Digest digest) {
        EncodedLeafEntry existing = localRoot == null ? null : tree.findLeafEntry(localRoot, key);
        if (existing != null
                && existing.isLargeValue()
                && tree.logReader().value(existing.valueAddress(), digest) != null
                && existing.valueDigest().equals(digest)) {
            return existing;
        }
        Bytes value = source.value(path, key, digest);
        if (value == null) {
            throw new SourceIncomplete("the value of key " + key);
        }
        return EncodedLeafEntry.of(key, value).withValueAddress(log.appendValue(value, digest));
    }
}
