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
 * The replicated state with its checkpoints. Writes of executed operations are gathered in memory and become durable with
 * the checkpoint, in one transaction with the entries of the system (client table, agreed time) that belong to it. After a
 * crash the store stands at its last durable checkpoint.
 *
 * <p>The root of a checkpoint is the root of a Merkle tree over all entries, of the system and of the application; it
 * depends on the entries alone, not on how they came to be. A change costs what its path costs, not what the state costs.
 *
 * <p>NOT thread-safe: one thread calls it. A failed write throws {@link io.pbft.checkpoint.StorageFailure}, after which the replica halts.
 */
public interface StateStore extends AutoCloseable {
    /** The root of the checkpoint at 0, where everyone begins: that of the state without entries. */
    Digest ROOT_AT_0 = TreeNode.Leaf.EMPTY.digest();

    /** The state that operations read and change now. */
    State state();

    /** From now on {@link #undo} takes back what is written to {@link #state}, up to the next call of this, or a checkpoint. */
    void mark();

    /** Leaves {@link #state} as it was at the last {@link #mark}. */
    void undo();

    /** The sequence number of the last durable checkpoint: 0 at first. */
    long seq();

    /** The root of the last durable checkpoint. */
    Digest root();

    /** The system's entries of the last durable checkpoint, in ascending order of key. */
    List<StateView.Entry> systemEntries();

    /**
     * Takes the checkpoint at {@code seq}: everything written to {@link #state} so far, and the system's changes. Later writes
     * belong to the next one. Execution goes on meanwhile.
     *
     * @param systemChanges what changed in the system's entries since the last checkpoint; an empty value deletes
     * @param onDurable told the root once it is durable, on the thread that calls this store
     */
    void checkpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges, Consumer<Digest> onDurable);

    /**
     * Whether the checkpoint at {@code seq} can be served to others, and gone back to. The last one that was {@link #release
     * released} as stable can, and all that were taken after it, until a later one is stable: restarts and crashes
     * change nothing about that. So can the last two.
     */
    boolean holds(long seq);

    /**
     * The checkpoint at {@code seq} is certified with the state {@code root}. After a way back the store may have two with one
     * number: the first, which others were told of and may prove yet, and the one that was made since. {@link #node} gives
     * nodes of the certified one from now on, and of the first where none is certified.
     */
    default void certified(long seq, Digest root) {}

    /** A node of the tree of the checkpoint at {@code seq}, or empty where that tree has none or is no longer held. */
    Optional<StateNodes.Node> node(long seq, Bytes path);

    /**
     * A node of the checkpoint at {@code seq} while that is being fetched, where it is here already with all above it. Others may
     * have lost their states too, and fetch the same one: what each of them still has makes it whole.
     */
    default Optional<StateNodes.Node> arrived(long seq, Bytes path) {
        return Optional.empty();
    }

    /**
     * The checkpoint at {@code seq} is stable: those below it need not be held any more, except for the last two and those in
     * {@code served}. How many of these are held is bounded: the oldest goes first. What is not held leaves the disk with the
     * next checkpoint, and may be held again by a start before that.
     */
    void release(long seq, Set<Long> served);

    /**
     * Begins to replace the state by the checkpoint at {@code seq} whose certified root is {@code root}. What the store already
     * holds, or an earlier transfer brought, is not asked for again. One at a time: a new one replaces the old, which must not be
     * on its way to the disk.
     *
     * <p>A checkpoint that the store {@link #holds} it goes back to: nothing is missing, and those before it stay. A state
     * that was fetched takes the place of all.
     */
    StateInstall install(long seq, Digest root);

    /**
     * Has {@code pause} called while a state is installed, between small pieces of work, on the thread that does it: it may wait
     * there, so that others can have the processor. Nothing is checkpointed meanwhile.
     */
    default void pauses(Runnable pause) {}

    /**
     * What the disk has damaged of a checkpoint, and cannot be had here.
     *
     * @param seq of the checkpoint: others that hold it have these nodes and large values
     * @param nodes their paths, and what {@link StateStore#digest} gives for what belongs there
     */
    record Lost(long seq, SortedMap<Bytes, Digest> nodes) {
        public static final Lost NOTHING = new Lost(0, new TreeMap<>());

        public Lost {
            nodes = Collections.unmodifiableSortedMap(nodes);
        }
    }

    /** The digest by which the tree speaks of a node, or of a large value. */
    static Digest digest(StateNodes.Node node) {
        return StateTree.isValuePath(node.path()) ? TreeNode.digestOfValue(node.content()) : Digest.of(node.content());
    }

    /** What is to be {@link #restore}d; of the last durable checkpoint, or the one before it for a moment. */
    Lost lost();

    /**
     * Takes a node that may be one of {@link #lost}. What is not what the tree has there changes nothing. Becomes durable, and
     * leaves {@link #lost}, some time.
     */
    void restore(StateNodes.Node node);

    @Override
    void close();
}
