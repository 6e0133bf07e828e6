package io.pbft.checkpoint.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Stores the replicated state and its checkpoints. The writes of executed operations are buffered in memory and become
 * durable with the next checkpoint, in one transaction with the system entries such as the client table and the agreed
 * time. After a crash, the store recovers its last durable checkpoint.
 *
 * <p>The root of a checkpoint is the root of a Merkle tree over all system and application entries. It depends only on
 * the entries and not on their history. The cost of a change is proportional to the depth of the tree.
 *
 * <p>Not thread-safe. A failed write throws {@link io.pbft.checkpoint.StorageFailure}, after which the replica halts.
 */
public interface StateStore extends AutoCloseable {
    /** The root of the initial checkpoint at sequence number 0, whose state is empty. */
    Digest INITIAL_ROOT = TreeNode.Leaf.EMPTY.digest();

    /** Returns the current state, which operations read and write. */
    State state();

    /** Sets the point to which {@link #undoToMark} rolls back. It is valid until the next mark or checkpoint. */
    void setUndoMark();

    /** Rolls {@link #state} back to the last {@link #setUndoMark}. */
    void undoToMark();

    /** Returns the sequence number of the last durable checkpoint, initially 0. */
    long durableSeq();

    /** Returns the root of the last durable checkpoint. */
    Digest durableRoot();

    /** Returns the system entries of the last durable checkpoint in ascending key order. */
    List<StateView.Entry> systemEntries();

    /** Returns the value of one of the {@link #systemEntries}. */
    default Optional<Bytes> systemEntry(Bytes key) {
        return systemEntries().stream()
                .filter(entry -> entry.key().equals(key))
                .map(StateView.Entry::value)
                .findFirst();
    }

    /**
     * Takes the checkpoint at {@code seq}, which contains all writes to {@link #state} so far and the system changes.
     * Execution may continue immediately, and later writes belong to the next checkpoint.
     *
     * @param systemChanges the changes to system entries since the last checkpoint; an empty value is a deletion
     * @param onDurable receives the root once the checkpoint is durable, on the thread that calls this store
     */
    void takeCheckpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges, Consumer<Digest> onDurable);

    /**
     * Runs {@code write} where checkpoints are written, after the earlier checkpoints and before any later one. If it
     * throws, the store fails and writes no later checkpoint.
     */
    default void writeBeforeNextCheckpoint(Runnable write) {
        write.run();
    }

    /**
     * Returns whether the checkpoint at {@code seq} can be served to peers and rolled back to. This is always true for
     * the last checkpoint {@link #markStable released} as stable and for all later ones, even after a crash or restart. It
     * is also true for the last two checkpoints.
     */
    boolean hasCheckpoint(long seq);

    /**
     * Records that the checkpoint at {@code seq} is certified with this root. After a rollback, the store may have two
     * checkpoints with the same sequence number: the first, which was announced and may still become certified, and a
     * newer one. {@link #node} serves the certified one, or the first if neither is certified.
     */
    default void markCertified(long seq, Digest root) {}

    /** Returns a tree node of the checkpoint at {@code seq}, or empty if the node or checkpoint is unavailable. */
    Optional<StateNodes.Node> node(long seq, Bytes path);

    /**
     * Returns a node of a checkpoint that is still being fetched, if the node and all its ancestors are available.
     * Several replicas that lost their states can thus rebuild the same checkpoint from each other's remaining parts.
     */
    default Optional<StateNodes.Node> fetchedNode(long seq, Bytes path) {
        return Optional.empty();
    }

    /**
     * Records that the checkpoint at {@code seq} is stable. Earlier checkpoints may be discarded, except for the last
     * two and those in {@code served}. Their number is bounded, and the oldest is discarded first. A discarded
     * checkpoint is deleted from disk with the next checkpoint, so it may reappear if the replica restarts before then.
     * If its disk is full, a store may discard all earlier checkpoints.
     */
    void markStable(long seq, Set<Long> served);

    /** Returns whether the space that the checkpoint at {@code seq} ties up is small for this state and this disk. */
    default boolean canAffordToRetain(long seq) {
        return false;
    }

    /**
     * Starts replacing the state with the checkpoint at {@code seq}, whose certified root is {@code root}. Nodes that
     * the store already has, also from an earlier transfer, are not requested again. A new transfer replaces the
     * previous one, which must not be committing.
     *
     * <p>If the store {@link #hasCheckpoint} the checkpoint, it rolls back without fetching and retains the earlier
     * checkpoints. A fetched state replaces all checkpoints except {@code kept}. If the rollback has found corrupt data,
     * it replaces those too, because they may share that data.
     *
     * @param kept the roots of the checkpoints that peers may still need, by sequence number
     */
    StateInstall install(long seq, Digest root, Map<Long, Digest> kept);

    /** Starts an installation that does not need to keep any checkpoint. */
    default StateInstall install(long seq, Digest root) {
        return install(seq, root, Map.of());
    }

    /** Returns whether an {@link #install} has started and has not replaced the state yet. */
    boolean hasUnfinishedInstall();

    /**
     * The corrupt parts of a checkpoint that cannot be rebuilt locally.
     *
     * @param seq the sequence number of the checkpoint, from which peers can serve the nodes and large values
     * @param nodes the expected {@link StateStore#digest} of each node, by path
     */
    record LostNodes(long seq, SortedMap<Bytes, Digest> nodes) {
        public static final LostNodes NONE = new LostNodes(0, new TreeMap<>());

        public LostNodes {
            nodes = Collections.unmodifiableSortedMap(nodes);
        }
    }

    /** Returns the digest by which the tree references a node or a large value. */
    static Digest digest(StateNodes.Node node) {
        return StateTree.isValuePath(node.path()) ? TreeNode.digestOfValue(node.content()) : Digest.of(node.content());
    }

    /** Returns the nodes to {@link #restoreNode}. The result may briefly lag one checkpoint behind the durable state. */
    LostNodes lostNodes();

    /**
     * Offers a node to replace one of the {@link #lostNodes}. A node that does not match the tree is ignored. The replacement is
     * asynchronous and removes the node from {@link #lostNodes} once it is durable.
     */
    void restoreNode(StateNodes.Node node);

    @Override
    void close();
}
