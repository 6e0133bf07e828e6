package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.store.StateLimits;
import io.pbft.checkpoint.tree.RootCalculator;
import io.pbft.checkpoint.tree.StateEntry;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Appends the nodes of a new tree to the log while {@link RootCalculator} builds it. Single use. */
public final class TreeAppender {
    private final LogWriter log;
    private final KeyChangeListener keyListener;
    private long liveBytes;

    public TreeAppender(LogWriter log, KeyChangeListener keyListener) {
        this.log = log;
        this.keyListener = keyListener;
    }

    /**
     * Appends the tree of these entries and returns its root.
     *
     * @throws IllegalArgumentException if the entries are too large or not in tree order
     */
    public NodeRef append(Iterator<StateEntry> entries) {
        NodeRef root = RootCalculator.of(entries, new StoredParts());
        log.flush();
        return root;
    }

    /** Returns the size of the appended records. */
    public long liveBytes() {
        return liveBytes;
    }

    private final class StoredParts implements RootCalculator.Parts<EncodedLeafEntry, NodeRef> {
        @Override
        public EncodedLeafEntry entry(Bytes hash, Bytes key, Bytes value) {
            StateLimits.requireKey(key.view(1, key.size()));
            if (key.get(0) == StateTree.SYSTEM_KEYSPACE) {
                StateLimits.requireSystemEntry(key.view(1, key.size()), value);
            } else {
                StateLimits.requireValue(value);
            }
            keyListener.onKeyAdded(key);
            return log.appendValueIfLarge(EncodedLeafEntry.of(key, value), value);
        }

        @Override
        public NodeRef leaf(List<EncodedLeafEntry> entries) {
            return write(StoredNode.leaf(entries));
        }

        @Override
        public NodeRef inner(List<@Nullable NodeRef> children) {
            return write(StoredNode.inner(children.toArray(new NodeRef[0])));
        }

        private NodeRef write(StoredNode node) {
            liveBytes += node.liveBytes();
            return log.append(node, null);
        }
    }
}
