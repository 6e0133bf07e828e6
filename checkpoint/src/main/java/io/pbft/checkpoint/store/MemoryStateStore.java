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
        private final TreeMap<Bytes, Bytes> staged = new TreeMap<>();
        private @Nullable MemoryStateStore owner;

        public Disk() {
            checkpoints.put(0L, root);
        }

        /** Returns the sequence number of the last durable checkpoint. */
        public long seq() {
            return seq;
        }

        /** Erases the disk, so that the next store starts with an empty state. */
        public void wipe() {
            owner = null;
            checkpoints.clear();
            retakenCheckpoints.clear();
            staged.clear();
            write(0, Leaf.EMPTY, 0);
        }

        /** Writes a checkpoint and discards the checkpoints before {@code first}. */
        private void write(long nextSeq, TreeNode nextRoot, long first) {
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
        TreeNode find(long number, Digest wanted) {
            TreeNode told = checkpoints.get(number);
            TreeNode anew = retakenCheckpoints.get(number);
            if (told != null && told.digest().equals(wanted)) {
                return told;
            }
            return anew != null && anew.digest().equals(wanted) ? anew : null;
        }
    }

    private static final StateTree TREE = new StateTree(StateTree.IN_MEMORY);

    private final Disk disk;
    private final Consumer<Runnable> scheduler;
    private final MemoryState state = new MemoryState();
    private final RetainedCheckpoints retained;

    /** The tree of the last checkpoint taken, which may not be durable yet. */
    private TreeNode lastTakenTree;

    private long lastTakenSeq;

    /** The number of checkpoints in flight. */
    private int checkpointsInFlight;

    private @Nullable TreeInstall install;

    private long certifiedSeq = -1;
    private Digest certifiedRoot = Digest.ZERO;

    /** Creates a store whose checkpoints are durable immediately. */
    public MemoryStateStore(Disk disk) {
        this(disk, Runnable::run);
    }

    /**
     * Creates a store with simulated disk latency.
     *
     * @param scheduler runs each task when the virtual disk has finished its write, in order, on the thread that calls
     *     this store. It drops the task if the replica crashes first
     */
    public MemoryStateStore(Disk disk, Consumer<Runnable> scheduler) {
        this.disk = disk;
        this.scheduler = scheduler;
        this.retained = new RetainedCheckpoints(disk.checkpoints.keySet());
        this.lastTakenSeq = disk.seq();
        this.lastTakenTree = durableTree();
        disk.owner = this;
        state.load(lastTakenTree);
    }

    private TreeNode durableTree() {
        return disk.root;
    }

    @Override
    public State state() {
        return state;
    }

    @Override
    public void mark() {
        state.undoLog.clear();
    }

    @Override
    public void undo() {
        state.undo();
    }

    @Override
    public long seq() {
        return disk.seq();
    }

    @Override
    public Digest root() {
        return durableTree().digest();
    }

    @Override
    public List<StateView.Entry> systemEntries() {
        TreeMap<Bytes, Bytes> entries = new TreeMap<>();
        TREE.forEach(durableTree(), entry -> {
            if (entry.key().get(0) == StateTree.SYSTEM) {
                entries.put(StateTree.stripKeyspace(entry.key()), entry.requireValue());
            }
        });
        return entries.entrySet().stream()
                .map(entry -> new StateView.Entry(entry.getKey(), entry.getValue()))
                .toList();
    }

    @Override
    public void checkpoint(long seq, Map<Bytes, Optional<Bytes>> systemChanges, Consumer<Digest> onDurable) {
        if (install != null && !install.isFetching() && !install.isFinished()) {
            throw new IllegalStateException("checkpoint " + seq + " while a state is being installed");
        }
        if (seq <= lastTakenSeq) {
            throw new IllegalArgumentException("checkpoint " + seq + " after checkpoint " + lastTakenSeq);
        }
        TreeMap<Bytes, Optional<Bytes>> changes = state.drainChanges();
        systemChanges.forEach((key, value) -> {
            StateLimits.requireSystemEntry(key, value.orElse(Bytes.EMPTY));
            changes.put(StateTree.key(StateTree.SYSTEM, key), value);
        });
        TreeNode root = TREE.update(lastTakenTree, changes);
        lastTakenTree = root;
        lastTakenSeq = seq;
        checkpointsInFlight++;
        long first = retained.oldest();
        scheduler.accept(() -> {
            if (disk.owner != this) {
                return;
            }
            checkpointsInFlight--;
            disk.write(seq, root, first);
            retained.add(seq);
            if (install != null) {
                install.replan();
            }
            onDurable.accept(root.digest());
        });
    }

    @Override
    public boolean hasCheckpoint(long seq) {
        return retained.contains(seq);
    }

    @Override
    public void markCertified(long seq, Digest root) {
        certifiedSeq = seq;
        certifiedRoot = root;
    }

    private @Nullable TreeNode treeToServe(long seq) {
        TreeNode certified = seq == certifiedSeq ? disk.find(seq, certifiedRoot) : null;
        return certified == null ? disk.checkpoints.get(seq) : certified;
    }

    @Override
    public Optional<StateNodes.Node> node(long seq, Bytes path) {
        TreeNode root = retained.contains(seq) ? treeToServe(seq) : null;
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
        return install == null ? Optional.empty() : install.fetchedNode(seq, path);
    }

    @Override
    public void release(long seq, Set<Long> served) {
        retained.release(seq, served);
    }

    @Override
    public StateInstall install(long seq, Digest root) {
        TreeInstall before = install;
        if (before != null) {
            before.abandon();
        }
        TreeInstall begun = new TreeInstall(seq, root, new InstallTarget(), before);
        install = begun;
        return begun;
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
        @Override
        public boolean hasCheckpoint(long seq, Digest root) {
            return retained.contains(seq) && disk.find(seq, root) != null;
        }

        @Override
        public @Nullable TreeNode node(Bytes path) {
            return TREE.find(durableTree(), path);
        }

        @Override
        public @Nullable Bytes value(Bytes key) {
            Bytes hash = Digest.of(key).toBytes();
            TreeNode node = durableTree();
            for (int depth = 0; node instanceof Inner inner; depth++) {
                Child child = inner.child(StateTree.childIndex(hash, depth));
                node = child == null ? Leaf.EMPTY : child.node();
            }
            if (node instanceof Leaf leaf) {
                for (LeafEntry entry : leaf.entries()) {
                    if (entry.hash().equals(hash)) {
                        return entry.requireValue();
                    }
                }
            }
            return null;
        }

        @Override
        public @Nullable Bytes staged(Bytes path) {
            return disk.staged.get(path);
        }

        @Override
        public void stage(Bytes path, Bytes content) {
            disk.staged.put(path, content);
        }

        @Override
        public boolean isIdle() {
            return checkpointsInFlight == 0;
        }

        @Override
        public boolean hasStagingCapacity() {
            return true;
        }

        @Override
        public void install(TreeInstall complete) {
            scheduler.accept(() -> {
                if (disk.owner == MemoryStateStore.this) {
                    if (hasCheckpoint(complete.seq(), complete.root())) {
                        rollBack(complete);
                    } else {
                        installStaged(complete);
                    }
                    install = null;
                    complete.onCommitEnded(true);
                }
            });
        }

        /** Rolls back but retains the later checkpoints, because peers may request one that this replica announced. */
        private void rollBack(TreeInstall target) {
            TreeNode root = Objects.requireNonNull(disk.find(target.seq(), target.root()));
            disk.write(target.seq(), root, disk.checkpoints.firstKey());
            makeCurrent(target.seq(), root);
        }

        private void installStaged(TreeInstall complete) {
            TreeNode mine = durableTree();
            TreeNode root = mine.digest().equals(complete.root()) ? mine : assemble(Bytes.EMPTY);
            if (!root.digest().equals(complete.root())) {
                throw new IllegalStateException(
                        "the root of the transferred state tree differs from the certified root");
            }
            // Earlier checkpoints diverge from the certified history or are far behind it.
            disk.checkpoints.clear();
            disk.retakenCheckpoints.clear();
            disk.staged.clear();
            disk.write(complete.seq(), root, complete.seq());
            retained.resetTo(complete.seq());
            makeCurrent(complete.seq(), root);
        }

        private void makeCurrent(long seq, TreeNode root) {
            lastTakenTree = root;
            lastTakenSeq = seq;
            state.load(root);
        }

        /** Builds the certified subtree at {@code path} from staged nodes and unchanged local nodes. */
        private TreeNode assemble(Bytes path) {
            TreeNode node = TreeInstall.decodeChecked(require(disk.staged.get(path), path));
            if (node instanceof Leaf leaf) {
                List<LeafEntry> entries = new ArrayList<>();
                for (int i = 0; i < leaf.entries().size(); i++) {
                    entries.add(withValue(path, i, leaf.entries().get(i)));
                }
                return new Leaf(entries);
            }
            Inner mine = node(path) instanceof Inner inner ? inner : null;
            @Nullable Child[] children = ((Inner) node).copyOfChildren();
            for (int i = 0; i < StateTree.FANOUT; i++) {
                Child child = children[i];
                if (child != null) {
                    Child same = mine == null ? null : mine.child(i);
                    children[i] = same != null && same.digest().equals(child.digest())
                            ? same
                            : new Child(child.count(), child.digest(), assemble(StateTree.childPath(path, i)));
                }
            }
            return new Inner(children);
        }

        private LeafEntry withValue(Bytes leaf, int index, LeafEntry entry) {
            Digest digest = entry.valueDigest();
            if (digest == null) {
                return entry;
            }
            Bytes path = StateTree.valuePath(leaf, index);
            Bytes mine = value(entry.key());
            Bytes value = mine != null && TreeNode.digestOfValue(mine).equals(digest)
                    ? mine
                    : require(disk.staged.get(path), path);
            return new LeafEntry(entry.hash(), entry.key(), entry.valueBytes(), digest, value);
        }

        private Bytes require(@Nullable Bytes content, Bytes path) {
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
         * @param value the previous value, or null if the key was absent
         * @param changed whether the key had already changed since the last checkpoint
         */
        private record UndoRecord(Bytes key, @Nullable Bytes value, boolean changed) {}

        void undo() {
            for (int i = undoLog.size() - 1; i >= 0; i--) {
                UndoRecord before = undoLog.get(i);
                if (before.value() == null) {
                    entries.remove(before.key());
                } else {
                    entries.put(before.key(), before.value());
                }
                if (before.changed()) {
                    changes.put(before.key(), Optional.ofNullable(before.value()));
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
                if (entry.key().get(0) == StateTree.APPLICATION) {
                    entries.put(StateTree.stripKeyspace(entry.key()), entry.requireValue());
                }
            });
        }

        TreeMap<Bytes, Optional<Bytes>> drainChanges() {
            TreeMap<Bytes, Optional<Bytes>> drained = new TreeMap<>();
            changes.forEach((key, value) -> drained.put(StateTree.key(StateTree.APPLICATION, key), value));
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
            Bytes own = value.compact();
            undoLog.add(new UndoRecord(key, entries.put(key, own), changes.put(key, Optional.of(own)) != null));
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
