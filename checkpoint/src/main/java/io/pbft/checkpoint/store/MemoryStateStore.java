package io.pbft.checkpoint.store;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.checkpoint.tree.StateInstall;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeInstall;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory {@link StateStore} for simulations and tests. Its {@link Disk} outlives it, so a new store on the same
 * disk recovers the last completed checkpoint, as after a crash. Tree nodes are immutable and shared between versions,
 * so a checkpoint needs memory only for its changes.
 *
 * <p>Not thread-safe.
 */
public final class MemoryStateStore implements StateStore {
    /** The data that survives a crash. If two stores share a disk, only the one opened last writes to it. */
    public static final class Disk {
        /** The stored checkpoints. For a repeated sequence number this has the first, which was announced to peers. */
        private final TreeMap<Long, TreeNode> checkpoints = new TreeMap<>();

        /** The latest checkpoint for each sequence number that was repeated with a different root after a rollback. */
        private final TreeMap<Long, TreeNode> retakenCheckpoints = new TreeMap<>();

        /** The current checkpoint. */
        private long seq;

        private TreeNode root = Leaf.EMPTY;
        private final TreeMap<Bytes, Bytes> stagedNodes = new TreeMap<>();
        private @Nullable MemoryStateStore owner;

        public Disk() {
            checkpoints.put(0L, root);
        }

        /** Returns the sequence number of the last durable checkpoint. */
        public long seq() {
            return seq;
        }

        /** Returns a copy of the checkpoints, which a second store can open without disabling the first. */
        public Disk copy() {
            Disk copy = new Disk();
            copy.checkpoints.putAll(checkpoints);
            copy.seq = seq;
            copy.root = root;
            return copy;
        }

        /** Erases the disk, so that the next store starts with an empty state. */
        public void wipe() {
            owner = null;
            checkpoints.clear();
            retakenCheckpoints.clear();
            stagedNodes.clear();
            writeCheckpoint(0, Leaf.EMPTY, 0);
        }

        /** Writes a checkpoint and discards the checkpoints before {@code first}. */
        private void writeCheckpoint(long nextSeq, TreeNode nextRoot, long first) {
            seq = nextSeq;
            root = nextRoot;
            TreeNode earlier = checkpoints.putIfAbsent(nextSeq, nextRoot);
            if (earlier != null && !earlier.digest().equals(nextRoot.digest())) {
                retakenCheckpoints.put(nextSeq, nextRoot);
            }
            checkpoints.headMap(first, false).clear();
            retakenCheckpoints.headMap(first, false).clear();
        }

        /** Returns the checkpoint with this sequence number and root, or null. */
        @Nullable
        TreeNode findCheckpoint(long number, Digest wanted) {
            TreeNode reported = checkpoints.get(number);
            TreeNode retaken = retakenCheckpoints.get(number);
            if (reported != null && reported.digest().equals(wanted)) {
                return reported;
            }
            return retaken != null && retaken.digest().equals(wanted) ? retaken : null;
        }
    }

    private static final StateTree TREE = new StateTree(StateTree.IN_MEMORY_NODE_STORE);

    private final Disk disk;
    private final Consumer<Runnable> writeScheduler;
    private final MemoryState state = new MemoryState();
    private final RetainedCheckpoints retainedCheckpoints;

    /** The tree of the last checkpoint taken, which may not be durable yet. */
    private TreeNode lastCheckpointTree;

    private long lastCheckpointSeq;

    /** The number of checkpoints in flight. */
    private int checkpointsInFlight;

    private @Nullable TreeInstall activeInstall;

    /** Creates a store whose checkpoints are durable immediately. */
    public MemoryStateStore(Disk disk) {
        this(disk, Runnable::run);
    }

    /**
     * Creates a store with simulated disk latency.
     *
     * @param writeScheduler runs each task when the virtual disk has finished its write, in order, on the thread that calls
     *     this store. It drops the task if the replica crashes first
     */
    public MemoryStateStore(Disk disk, Consumer<Runnable> writeScheduler) {
        this.disk = disk;
        this.writeScheduler = writeScheduler;
        this.retainedCheckpoints = new RetainedCheckpoints(disk.checkpoints.keySet());
        this.lastCheckpointSeq = disk.seq();
        this.lastCheckpointTree = durableTree();
        disk.owner = this;
        state.load(lastCheckpointTree);
    }

    private TreeNode durableTree() {
        return disk.root;
    }

    @Override
    public State state() {
        return state;
    }

    @Override
    public void setUndoMark() {
        state.undoLog.clear();
    }

    @Override
    public void undoToMark() {
        state.undo();
    }

    @Override
    public long durableSeq() {
        return disk.seq();
    }

    @Override
    public Digest durableRoot() {
        return durableTree().digest();
    }

    @Override
    public List<StateView.Entry> systemEntries() {
        TreeMap<Bytes, Bytes> entries = new TreeMap<>();
        TREE.forEach(durableTree(), entry -> {
            if (entry.key().get(0) == StateTree.SYSTEM_KEYSPACE) {
                entries.put(StateTree.stripKeyspace(entry.key()), entry.requireValue());
            }
        });
        return entries.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList();
    }

    @Override
    public void takeCheckpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges, Consumer<Digest> onDurable) {
        if (activeInstall != null && !activeInstall.isFetching() && !activeInstall.isFinished()) {
            throw new IllegalStateException("checkpoint " + seq + " while a state is being installed");
        }
        if (seq <= lastCheckpointSeq) {
            throw new IllegalArgumentException("checkpoint " + seq + " after checkpoint " + lastCheckpointSeq);
        }
        TreeMap<Bytes, Optional<Bytes>> changes = state.drainChanges();
        systemChanges.forEach((key, value) -> {
            StateLimits.requireSystemEntry(key, value.orElse(Bytes.EMPTY));
            changes.put(StateTree.prefixedKey(StateTree.SYSTEM_KEYSPACE, key), value);
        });
        TreeNode root = TREE.update(lastCheckpointTree, changes);
        lastCheckpointTree = root;
        lastCheckpointSeq = seq;
        checkpointsInFlight++;
        long first = retainedCheckpoints.oldestSeq();
        writeScheduler.accept(() -> {
            if (disk.owner != this) {
                return;
            }
            checkpointsInFlight--;
            disk.writeCheckpoint(seq, root, first);
            retainedCheckpoints.add(seq);
            if (activeInstall != null) {
                activeInstall.onLocalTreeChanged();
            }
            onDurable.accept(root.digest());
        });
    }

    @Override
    public void writeBeforeNextCheckpoint(Runnable write) {
        writeScheduler.accept(() -> {
            if (disk.owner == this) {
                write.run();
            }
        });
    }

    @Override
    public boolean hasCheckpoint(long seq) {
        return retainedCheckpoints.mayServe(seq, disk.retakenCheckpoints.containsKey(seq) ? 2 : 1);
    }

    @Override
    public void markCertified(long seq, Digest root) {
        retainedCheckpoints.markCertified(seq, root);
    }

    private @Nullable TreeNode treeToServe(long seq) {
        TreeNode certified = disk.findCheckpoint(seq, retainedCheckpoints.certifiedRoot(seq));
        return certified == null ? disk.checkpoints.get(seq) : certified;
    }

    @Override
    public Optional<StateNodes.Node> node(long seq, Bytes path) {
        TreeNode root = retainedCheckpoints.contains(seq) ? treeToServe(seq) : null;
        if (root == null) {
            return Optional.empty();
        }
        if (!StateTree.isValuePath(path)) {
            TreeNode node = TREE.find(root, path);
            return node == null ? Optional.empty() : Optional.of(new StateNodes.Node(path, node.encode()));
        }
        int index = path.get(path.size() - 1);
        if (TREE.find(root, path.slice(0, path.size() - 2)) instanceof Leaf leaf
                && index >= 0
                && index < leaf.entries().size()
                && leaf.entries().get(index).isLarge()) {
            return Optional.of(
                    new StateNodes.Node(path, leaf.entries().get(index).requireValue()));
        }
        return Optional.empty();
    }

    @Override
    public Optional<StateNodes.Node> fetchedNode(long seq, Bytes path) {
        return activeInstall == null ? Optional.empty() : activeInstall.fetchedNode(seq, path);
    }

    @Override
    public void markStable(long seq, Set<Long> served) {
        retainedCheckpoints.markStable(seq, served);
    }

    @Override
    public boolean hasUnfinishedInstall() {
        return activeInstall != null;
    }

    @Override
    public StateInstall install(long seq, Digest root, Map<Long, Digest> kept) {
        TreeInstall before = activeInstall;
        if (before != null) {
            before.abandon();
        }
        TreeInstall newInstall = new TreeInstall(seq, root, new InstallTarget(kept), before);
        activeInstall = newInstall;
        return newInstall;
    }

    @Override
    public LostNodes lostNodes() {
        return LostNodes.NONE;
    }

    @Override
    public void restoreNode(StateNodes.Node node) {
        throw new IllegalStateException("an in-memory state has no lost nodes to restore");
    }

    @Override
    public void close() {
        if (disk.owner == this) {
            disk.owner = null;
        }
    }

    private final class InstallTarget implements TreeInstall.Target {
        private final Map<Long, Digest> kept;

        InstallTarget(Map<Long, Digest> kept) {
            this.kept = kept;
        }

        @Override
        public boolean hasCheckpoint(long seq, Digest root) {
            return retainedCheckpoints.contains(seq) && disk.findCheckpoint(seq, root) != null;
        }

        @Override
        public @Nullable TreeNode localNode(Bytes path) {
            return TREE.find(durableTree(), path);
        }

        @Override
        public @Nullable Bytes localValue(Bytes key) {
            Bytes hash = Digest.of(key).toBytes();
            TreeNode node = durableTree();
            for (int depth = 0; node instanceof Inner inner; depth++) {
                Child child = inner.child(StateTree.childIndex(hash, depth));
                node = child == null ? Leaf.EMPTY : child.node();
            }
            if (node instanceof Leaf leaf) {
                for (LeafEntry entry : leaf.entries()) {
                    if (entry.keyHash().equals(hash)) {
                        return entry.requireValue();
                    }
                }
            }
            return null;
        }

        @Override
        public @Nullable Bytes stagedContent(Bytes path) {
            return disk.stagedNodes.get(path);
        }

        @Override
        public void stage(Bytes path, Bytes content) {
            disk.stagedNodes.put(path, content);
        }

        @Override
        public boolean hasNoCheckpointInFlight() {
            return checkpointsInFlight == 0;
        }

        @Override
        public boolean hasStagingCapacity() {
            return true;
        }

        @Override
        public void install(TreeInstall complete) {
            writeScheduler.accept(() -> {
                if (disk.owner == MemoryStateStore.this) {
                    if (hasCheckpoint(complete.seq(), complete.root())) {
                        rollBack(complete);
                    } else {
                        installStaged(complete);
                    }
                    activeInstall = null;
                    complete.onCommitEnded(true);
                }
            });
        }

        /** Rolls back but retains the later checkpoints, because peers may request one that this replica announced. */
        private void rollBack(TreeInstall target) {
            TreeNode root = Objects.requireNonNull(disk.findCheckpoint(target.seq(), target.root()));
            disk.writeCheckpoint(target.seq(), root, disk.checkpoints.firstKey());
            makeCurrent(target.seq(), root);
        }

        private void installStaged(TreeInstall complete) {
            TreeNode local = durableTree();
            TreeNode root = local.digest().equals(complete.root()) ? local : assembleSubtree(Bytes.EMPTY);
            if (!root.digest().equals(complete.root())) {
                throw new IllegalStateException(
                        "the root of the transferred state tree differs from the certified root");
            }
            Map<Long, TreeNode> remaining = new TreeMap<>();
            kept.forEach((seq, digest) ->
                    Optional.ofNullable(disk.findCheckpoint(seq, digest)).ifPresent(tree -> remaining.put(seq, tree)));
            disk.checkpoints.clear();
            disk.checkpoints.putAll(remaining);
            disk.retakenCheckpoints.clear();
            disk.stagedNodes.clear();
            disk.writeCheckpoint(complete.seq(), root, 0);
            retainedCheckpoints.resetTo(disk.checkpoints.keySet());
            makeCurrent(complete.seq(), root);
        }

        private void makeCurrent(long seq, TreeNode root) {
            lastCheckpointTree = root;
            lastCheckpointSeq = seq;
            state.load(root);
        }

        /** Builds the certified subtree at {@code path} from staged nodes and unchanged local nodes. */
        private TreeNode assembleSubtree(Bytes path) {
            return switch (TreeInstall.decodeValidated(requireStaged(disk.stagedNodes.get(path), path))) {
                case Leaf leaf -> {
                    List<LeafEntry> entries = new ArrayList<>();
                    for (int i = 0; i < leaf.entries().size(); i++) {
                        entries.add(resolveLargeValue(path, i, leaf.entries().get(i)));
                    }
                    yield new Leaf(entries);
                }
                case Inner inner -> assembleInner(path, inner);
            };
        }

        private Inner assembleInner(Bytes path, Inner staged) {
            Inner local = localNode(path) instanceof Inner inner ? inner : null;
            @Nullable Child[] children = staged.copyOfChildren();
            for (int i = 0; i < StateTree.FANOUT; i++) {
                Child child = children[i];
                if (child != null) {
                    Child same = local == null ? null : local.child(i);
                    children[i] = same != null && same.digest().equals(child.digest())
                            ? same
                            : new Child(
                                    child.entryCount(), child.digest(), assembleSubtree(StateTree.childPath(path, i)));
                }
            }
            return new Inner(children);
        }

        private LeafEntry resolveLargeValue(Bytes leaf, int index, LeafEntry entry) {
            Digest digest = entry.valueDigest();
            if (digest == null) {
                return entry;
            }
            Bytes path = StateTree.valuePath(leaf, index);
            Bytes local = localValue(entry.key());
            Bytes value = local != null && TreeNode.digestOfValue(local).equals(digest)
                    ? local
                    : requireStaged(disk.stagedNodes.get(path), path);
            return new LeafEntry(entry.keyHash(), entry.key(), entry.valueBytes(), digest, value);
        }

        private Bytes requireStaged(@Nullable Bytes content, Bytes path) {
            if (content == null) {
                throw new IllegalStateException("node " + path + " of a complete transfer is missing");
            }
            return content;
        }
    }

    /** The application's keyspace and its changes since the last checkpoint. */
    private static final class MemoryState implements State {
        private final TreeMap<Bytes, Bytes> entries = new TreeMap<>();
        private final TreeMap<Bytes, Optional<Bytes>> changes = new TreeMap<>();

        /** The undo records since the last mark, applied in reverse. */
        private final List<UndoRecord> undoLog = new ArrayList<>();

        /**
         * An entry as it was before a write.
         *
         * @param previousValue the previous value, or null if the key was absent
         * @param wasAlreadyChanged whether the key had already changed since the last checkpoint
         */
        private record UndoRecord(Bytes key, @Nullable Bytes previousValue, boolean wasAlreadyChanged) {}

        void undo() {
            for (int i = undoLog.size() - 1; i >= 0; i--) {
                UndoRecord before = undoLog.get(i);
                if (before.previousValue() == null) {
                    entries.remove(before.key());
                } else {
                    entries.put(before.key(), before.previousValue());
                }
                if (before.wasAlreadyChanged()) {
                    changes.put(before.key(), Optional.ofNullable(before.previousValue()));
                } else {
                    changes.remove(before.key());
                }
            }
            undoLog.clear();
        }

        void load(TreeNode root) {
            entries.clear();
            changes.clear();
            undoLog.clear();
            TREE.forEach(root, entry -> {
                if (entry.key().get(0) == StateTree.APPLICATION_KEYSPACE) {
                    entries.put(StateTree.stripKeyspace(entry.key()), entry.requireValue());
                }
            });
        }

        TreeMap<Bytes, Optional<Bytes>> drainChanges() {
            TreeMap<Bytes, Optional<Bytes>> drained = new TreeMap<>();
            changes.forEach(
                    (key, value) -> drained.put(StateTree.prefixedKey(StateTree.APPLICATION_KEYSPACE, key), value));
            changes.clear();
            undoLog.clear();
            return drained;
        }

        @Override
        public Optional<Bytes> get(Bytes key) {
            StateLimits.requireKey(key);
            return Optional.ofNullable(entries.get(key));
        }

        @Override
        public List<Entry> scan(Bytes prefix, Bytes from, int limit) {
            NavigableMap<Bytes, Bytes> tail = entries.tailMap(from.compareTo(prefix) > 0 ? from : prefix, true);
            List<Entry> found = new ArrayList<>();
            for (Map.Entry<Bytes, Bytes> entry : tail.entrySet()) {
                if (found.size() >= limit || !entry.getKey().startsWith(prefix)) {
                    break;
                }
                found.add(new Entry(entry.getKey(), entry.getValue()));
            }
            return found;
        }

        @Override
        public void put(Bytes key, Bytes value) {
            StateLimits.requireKey(key);
            StateLimits.requireValue(value);
            Bytes compacted = value.compact();
            undoLog.add(
                    new UndoRecord(key, entries.put(key, compacted), changes.put(key, Optional.of(compacted)) != null));
        }

        @Override
        public boolean delete(Bytes key) {
            StateLimits.requireKey(key);
            Bytes before = entries.remove(key);
            if (before != null) {
                undoLog.add(new UndoRecord(key, before, changes.put(key, Optional.empty()) != null));
            }
            return before != null;
        }
    }
}
