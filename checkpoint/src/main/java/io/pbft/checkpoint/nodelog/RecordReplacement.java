package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/**
 * Replaces a corrupt record with verified content. It appends the record and new copies of its ancestors, so the root
 * gets a new address and keeps its digest.
 *
 * <p>A peer sends a node without links. They are taken from the corrupt record, and each is accepted if it leads to the
 * expected content. A child that cannot be found is reported as corrupt, so that it is refetched next. Single use.
 */
public final class RecordReplacement {
    private static final long NOT_FOUND = -1;

    private final StoredTree tree;
    private final LogWriter log;
    private final NodeRef root;
    private final Consumer<CorruptRecord> onCorrupt;

    public RecordReplacement(StoredTree tree, LogWriter log, NodeRef root, Consumer<CorruptRecord> onCorrupt) {
        this.tree = tree;
        this.log = log;
        this.root = root;
        this.onCorrupt = onCorrupt;
    }

    /** Returns the new root, or the old one unless the record at {@code path} is corrupt and has this digest. */
    public NodeRef replaceRecord(Bytes path, Bytes content, Digest digest) {
        try {
            tree.verifiedContent(root, path);
            return root;
        } catch (CorruptRecord corrupt) {
            boolean wanted = corrupt.path().equals(path) && corrupt.digest().equals(digest);
            return wanted ? replaceAlongPath(root, 0, corrupt, content) : root;
        }
    }

    private NodeRef replaceAlongPath(NodeRef ref, int depth, CorruptRecord corrupt, Bytes content) {
        Bytes path = corrupt.path();
        if (depth == path.size()) {
            return log.append(restoreLinks(ref, path, content), null);
        }
        StoredNode node = tree.load(ref, path.view(0, depth));
        if (node.isLeaf()) {
            List<EncodedLeafEntry> items = node.items();
            int index = path.get(path.size() - 1);
            items.set(index, items.get(index).withValueAddress(log.appendValue(content, corrupt.digest())));
            return log.append(StoredNode.leaf(items), null);
        }
        int step = path.get(depth);
        NodeRef child = replaceAlongPath(Objects.requireNonNull(node.child(step)), depth + 1, corrupt, content);
        return log.append(node.withLink(node.linkIndexOfChild(step), child.address(), child.oldestBlock()), null);
    }

    private StoredNode restoreLinks(NodeRef ref, Bytes path, Bytes content) {
        List<CorruptRecord> targets = linkTargets(TreeInstall.decodeValidated(content), path);
        int size = content.size() + targets.size() * StoredNode.LINK_BYTES;
        byte[] remains = tree.logReader().unverifiedBody(ref.address());
        byte[] body = new byte[size];
        if (remains != null) {
            // A corrupt patch can change the size of the remains, but their links are still at the end.
            int linkBytes = Math.min(size - content.size(), remains.length);
            System.arraycopy(remains, remains.length - linkBytes, body, size - linkBytes, linkBytes);
        }
        content.copyTo(body, 0);
        StoredNode node = new StoredNode(body, targets.size(), null);
        for (int link = 0; link < targets.size(); link++) {
            long address = node.linkAddress(link);
            long oldest = oldestBlock(address, targets.get(link));
            if (oldest < root.oldestBlock()) {
                onCorrupt.accept(targets.get(link));
                // The target's own links may help to rebuild it, so a plausible address stays and protects all blocks.
                long block = NodeLog.blockOf(address);
                boolean plausible = oldest == NOT_FOUND && block >= root.oldestBlock() && block < log.currentBlock();
                address = plausible ? address : NodeLog.address(root.oldestBlock(), 0);
                oldest = root.oldestBlock();
            }
            node = node.withLink(link, address, oldest);
        }
        return node;
    }

    /** Returns the oldest block of a link's target, or {@link #NOT_FOUND}. */
    private long oldestBlock(long address, CorruptRecord target) {
        if (target.key() != null) {
            return tree.logReader().value(address, target.digest()) == null ? NOT_FOUND : NodeLog.blockOf(address);
        }
        StoredNode child = tree.logReader().node(address, target.digest());
        return child == null
                ? NOT_FOUND
                : child.oldestBlockGivenBase(
                        Objects.requireNonNull(child.base()).address());
    }

    /** Describes the target of each link of a node, in the form in which it is reported if it cannot be found. */
    private static List<CorruptRecord> linkTargets(TreeNode node, Bytes path) {
        List<CorruptRecord> targets = new ArrayList<>();
        switch (node) {
            case TreeNode.Inner inner -> {
                for (int step = 0; step < StateTree.FANOUT; step++) {
                    TreeNode.Child child = inner.child(step);
                    if (child != null) {
                        targets.add(new CorruptRecord(StateTree.childPath(path, step), child.digest(), null));
                    }
                }
            }
            case TreeNode.Leaf leaf -> {
                for (int i = 0; i < leaf.entries().size(); i++) {
                    TreeNode.LeafEntry entry = leaf.entries().get(i);
                    Digest digest = entry.valueDigest();
                    if (digest != null) {
                        targets.add(new CorruptRecord(StateTree.valuePath(path, i), digest, entry.key()));
                    }
                }
            }
        }
        return targets;
    }
}
