package io.pbft.checkpoint.tree;

import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.StateNodes;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Determines which nodes of a certified tree are missing locally. All stores use it. It walks down from the certified
 * root and skips any subtree whose digest equals that of the local node at the same path. A node that an earlier
 * transfer staged counts as received if its digest matches.
 *
 * <pre>
 * expected by its parent -> unexamined -> (staged before?) -> missing -> received and staged -> children expected
 * </pre>
 *
 * <p><b>Order.</b> Missing nodes are processed in path order, in which children directly follow their parent. The walk
 * is therefore depth-first, and both lists stay short regardless of the state's size.
 *
 * <p><b>Changing targets.</b> A newer target usually differs in few nodes, but finding them would require examining all
 * staged nodes again. To avoid this, the digest of each complete inner subtree is recorded and passed to the next
 * transfer. A record is invalidated if any node of its subtree is staged, including the top one, or if the local tree
 * changes. There are a few records per hundred entries of the state.
 *
 * <p>Not thread-safe.
 */
public final class TreeInstall implements StateInstall {
    /** The maximum number of nodes that one call of {@link #missingNodes} examines, which takes a few milliseconds. */
    static final int EXAMINED_PER_CALL_MAX = 512;

    /** The maximum number of missing parts that a gap lists individually. */
    private static final int GAP_DESCRIPTIONS_MAX = 8;

    /** The store that receives the state. */
    public interface Target {
        /** Returns whether the store can roll back to this checkpoint, in which case nothing is fetched. */
        boolean hasCheckpoint(long seq, Digest root);

        /** Returns the node at {@code path} in the last durable checkpoint, or null. */
        @Nullable
        TreeNode localNode(Bytes path);

        /** Returns the value of a key, including its keyspace prefix, in the last durable checkpoint, or null. */
        @Nullable
        Bytes localValue(Bytes key);

        @Nullable
        Bytes stagedContent(Bytes path);

        /** Returns the node or large value with this digest from a quarantined state, or null if none is indexed. */
        default @Nullable Bytes salvagedContent(Digest digest, boolean value) {
            return null;
        }

        /** Returns whether quarantined states are still being indexed. */
        default boolean isIndexingQuarantine() {
            return false;
        }

        /** Returns a number that changes whenever more quarantined states become searchable. */
        default int indexedCopyCount() {
            return 0;
        }

        /** Stores a verified node of the certified tree in the staging area. */
        void stage(Bytes path, Bytes content);

        /** Returns whether the disk keeps up with the staged nodes. */
        boolean hasStagingCapacity();

        /** Returns whether no checkpoint is in flight. A completing checkpoint would change the local tree. */
        boolean hasNoCheckpointInFlight();

        /** Replaces the state, and calls {@link TreeInstall#onCommitEnded}. */
        void install(TreeInstall complete);

        /** See {@link StateInstall#commitProgress}. */
        default double installProgress() {
            return 0;
        }
    }

    /**
     * The expected content at a path.
     *
     * @param entryCount the number of entries below the node, or 0 if it is unknown
     */
    private record ExpectedContent(Digest digest, int valueBytes, long entryCount) {
        static final int NOT_A_VALUE = -1;

        boolean isNode() {
            return valueBytes == NOT_A_VALUE;
        }

        boolean matches(Bytes content) {
            return isNode()
                    ? Digest.of(content).equals(digest)
                    : content.size() == valueBytes
                            && TreeNode.digestOfValue(content).equals(digest);
        }
    }

    /** An available node, with the number of its children whose subtrees are incomplete. */
    private static final class IncompleteNode {
        final Digest digest;
        final boolean inner;
        int pendingChildren;

        IncompleteNode(Digest digest, boolean inner, int pendingChildren) {
            this.digest = digest;
            this.inner = inner;
            this.pendingChildren = pendingChildren;
        }
    }

    private enum Phase {
        FETCHING,
        COMMITTING,
        OVER
    }

    private final long seq;
    private final Digest root;
    private final Target target;
    private final TreeMap<Bytes, ExpectedContent> unexaminedNodes = new TreeMap<>();
    private final TreeMap<Bytes, ExpectedContent> missingNodes = new TreeMap<>();
    private final TreeMap<Bytes, IncompleteNode> incompleteNodes = new TreeMap<>();

    /** The inner nodes whose subtrees are complete, in the local tree or the staging area. */
    private final TreeMap<Bytes, Digest> completeSubtrees;

    /** The number of quarantined states that have been searched for the missing nodes. */
    private int searchedCopyCount;

    private Phase phase = Phase.FETCHING;
    private Consumer<Boolean> onCommitEnd = installed -> {};
    private long bytesReceived;
    private long entriesReceived;
    private long entriesMissing;
    private long totalEntries;

    /**
     * Starts a transfer.
     *
     * @param before the transfer that this one replaces, or null if there is none or the state has changed since
     */
    public TreeInstall(long seq, Digest root, Target target, @Nullable TreeInstall before) {
        this.seq = seq;
        this.root = root;
        this.target = target;
        this.completeSubtrees = before == null ? new TreeMap<>() : before.completeSubtrees;
        restartFromRoot();
    }

    /** Recomputes the missing nodes after the local tree has changed. */
    public void onLocalTreeChanged() {
        completeSubtrees.clear();
        restartFromRoot();
    }

    private void restartFromRoot() {
        unexaminedNodes.clear();
        missingNodes.clear();
        incompleteNodes.clear();
        entriesMissing = 0;
        if (target.hasCheckpoint(seq, root)) {
            return;
        }
        TreeNode local = target.localNode(Bytes.EMPTY);
        if (local == null || !local.digest().equals(root)) {
            unexaminedNodes.put(Bytes.EMPTY, new ExpectedContent(root, ExpectedContent.NOT_A_VALUE, 0));
        }
    }

    @Override
    public long seq() {
        return seq;
    }

    @Override
    public Digest root() {
        return root;
    }

    @Override
    public List<Bytes> missingPaths(Set<Bytes> except, int max) {
        if (phase != Phase.FETCHING || !target.hasStagingCapacity()) {
            return List.of();
        }
        if (searchedCopyCount != target.indexedCopyCount()) {
            searchedCopyCount = target.indexedCopyCount();
            unexaminedNodes.putAll(missingNodes);
            missingNodes.clear();
        }
        int wanted = Math.max(1, except.size() + max);
        for (int i = 0;
                i < EXAMINED_PER_CALL_MAX
                        && missingNodes.size() < wanted
                        && !unexaminedNodes.isEmpty()
                        && target.hasStagingCapacity();
                i++) {
            Map.Entry<Bytes, ExpectedContent> next = unexaminedNodes.pollFirstEntry();
            resolveLocally(next.getKey(), next.getValue());
        }
        List<Bytes> paths = new ArrayList<>(Math.min(max, missingNodes.size()));
        for (Bytes path : missingNodes.keySet()) {
            if (paths.size() >= max) {
                break;
            }
            if (!except.contains(path)) {
                paths.add(path);
            }
        }
        return paths;
    }

    private void resolveLocally(Bytes path, ExpectedContent expected) {
        if (Objects.equals(completeSubtrees.get(path), expected.digest())) {
            entriesMissing -= expected.entryCount();
            notifyParentOfCompletion(path);
            return;
        }
        Bytes staged = target.stagedContent(path);
        if (staged != null && expected.matches(staged) && isWellFormed(path, staged, expected)) {
            expectDescendants(path, staged, expected);
            return;
        }
        Bytes saved = target.salvagedContent(expected.digest(), !expected.isNode());
        if (saved != null && expected.matches(saved) && isWellFormed(path, saved, expected)) {
            stage(path, saved);
            expectDescendants(path, saved, expected);
        } else {
            missingNodes.put(path, expected);
        }
    }

    private void stage(Bytes path, Bytes content) {
        target.stage(path, content);
        for (int length = path.size(); length >= 0; length--) {
            completeSubtrees.remove(path.slice(0, length));
        }
    }

    /** Accepts a node. An unexpected node is ignored and not rejected, because a source may respond twice. */
    @Override
    public boolean offerNode(StateNodes.Node node) {
        requirePhase(Phase.FETCHING);
        Bytes path = node.path();
        ExpectedContent expected = missingNodes.containsKey(path) ? missingNodes.get(path) : unexaminedNodes.get(path);
        if (expected == null) {
            return true;
        }
        if (!expected.matches(node.content()) || !isWellFormed(path, node.content(), expected)) {
            return false;
        }
        stage(path, node.content());
        bytesReceived += node.content().size();
        missingNodes.remove(path);
        unexaminedNodes.remove(path);
        entriesReceived += expectDescendants(path, node.content(), expected);
        return true;
    }

    @Override
    public Optional<Gap> describeGap(Set<Bytes> paths) {
        if (target.isIndexingQuarantine()) {
            return Optional.empty();
        }
        long lost = 0;
        List<String> descriptions = new ArrayList<>();
        for (Bytes path : paths) {
            ExpectedContent expected = missingNodes.get(path);
            if (expected == null) {
                continue;
            }
            lost += expected.isNode() ? expected.entryCount() : 1;
            if (descriptions.size() < GAP_DESCRIPTIONS_MAX) {
                descriptions.add(expected.isNode() ? describeNode(path, expected.entryCount()) : describeValue(path));
            }
        }
        return Optional.of(new Gap(lost, descriptions));
    }

    private static String describeNode(Bytes path, long below) {
        if (path.isEmpty()) {
            return "the root, and with it the way to all entries";
        }
        StringBuilder steps = new StringBuilder();
        for (int i = 0; i < path.size(); i++) {
            steps.append(Character.forDigit(path.get(i), StateTree.FANOUT));
        }
        return below + " whose places in the tree begin with " + steps;
    }

    private String describeValue(Bytes path) {
        return fetchedNode(seq, path.slice(0, path.size() - 2))
                .map(leaf -> decodeValidated(leaf.content()))
                .map(leaf -> ((Leaf) leaf).entries().get(path.get(path.size() - 1)))
                .map(entry -> "the value of the key with these bytes: " + StateTree.stripKeyspace(entry.key()))
                .orElse("a large value");
    }

    /** Returns a node for peers that fetch the same checkpoint, if its ancestors are available to verify it. */
    public Optional<StateNodes.Node> fetchedNode(long wantedSeq, Bytes path) {
        boolean isValue = StateTree.isValuePath(path);
        int depth = path.size() - (isValue ? 2 : 0);
        Bytes content = phase == Phase.OVER || wantedSeq != seq ? null : fetchedNodeContent(Bytes.EMPTY, root);
        for (int i = 0; i < depth && content != null; i++) {
            int step = path.get(i);
            Child child = step >= 0 && step < StateTree.FANOUT && decodeValidated(content) instanceof Inner inner
                    ? inner.child(step)
                    : null;
            content = child == null ? null : fetchedNodeContent(path.slice(0, i + 1), child.digest());
        }
        if (isValue && content != null) {
            content = fetchedValue(path, decodeValidated(content));
        }
        return Optional.ofNullable(content).map(found -> new StateNodes.Node(path, found));
    }

    private @Nullable Bytes fetchedNodeContent(Bytes path, Digest digest) {
        TreeNode local = target.localNode(path);
        if (local != null && local.digest().equals(digest)) {
            return local.encode();
        }
        Bytes staged = target.stagedContent(path);
        return staged != null && Digest.of(staged).equals(digest) ? staged : null;
    }

    private @Nullable Bytes fetchedValue(Bytes path, TreeNode above) {
        int index = path.get(path.size() - 1);
        if (!(above instanceof Leaf leaf)
                || index < 0
                || index >= leaf.entries().size()) {
            return null;
        }
        LeafEntry entry = leaf.entries().get(index);
        if (entry.valueDigest() == null) {
            return null;
        }
        ExpectedContent expected = new ExpectedContent(entry.valueDigest(), entry.valueBytes(), 0);
        Bytes local = target.localValue(entry.key());
        if (local != null && expected.matches(local)) {
            return local;
        }
        Bytes staged = target.stagedContent(path);
        return staged != null && expected.matches(staged) ? staged : null;
    }

    @Override
    public boolean isComplete() {
        return phase == Phase.FETCHING
                && unexaminedNodes.isEmpty()
                && missingNodes.isEmpty()
                && target.hasNoCheckpointInFlight();
    }

    @Override
    public void commit(Consumer<Boolean> endCallback) {
        requirePhase(Phase.FETCHING);
        if (!isComplete()) {
            throw new IllegalStateException("the state of checkpoint " + seq + " lacks " + missingNodes.size()
                    + " nodes, or a checkpoint is still being written to disk");
        }
        phase = Phase.COMMITTING;
        onCommitEnd = endCallback;
        target.install(this);
    }

    /** Called by the store with the outcome of {@link #commit}. */
    public void onCommitEnded(boolean installed) {
        requirePhase(Phase.COMMITTING);
        phase = installed ? Phase.OVER : Phase.FETCHING;
        if (!installed) {
            onLocalTreeChanged();
        }
        onCommitEnd.accept(installed);
    }

    @Override
    public double commitProgress() {
        return phase == Phase.COMMITTING ? target.installProgress() : 0;
    }

    @Override
    public void abandon() {
        if (phase == Phase.COMMITTING) {
            throw new IllegalStateException("the state of checkpoint " + seq + " is being installed");
        }
        phase = Phase.OVER;
    }

    @Override
    public Progress progress() {
        long remainingBytes =
                entriesReceived == 0 ? 0 : Math.round((double) bytesReceived / entriesReceived * entriesMissing);
        return new Progress(bytesReceived, bytesReceived + remainingBytes, entriesMissing, totalEntries);
    }

    public boolean isFetching() {
        return phase == Phase.FETCHING;
    }

    public boolean isFinished() {
        return phase == Phase.OVER;
    }

    private void requirePhase(Phase required) {
        if (phase != required) {
            throw new IllegalStateException("the transfer of checkpoint " + seq + " is " + phase);
        }
    }

    /** Returns whether the content is well-formed. External input is validated even if its digest matches. */
    private static boolean isWellFormed(Bytes path, Bytes content, ExpectedContent expected) {
        if (!expected.isNode()) {
            return true;
        }
        try {
            // The paths of an inner node's children and their values must fit in a message.
            return TreeNode.decode(content) instanceof Leaf || path.size() + 3 <= Limits.STATE_PATH_BYTES_MAX;
        } catch (MalformedNode e) {
            return false;
        }
    }

    /** Adds a node's children to the expected nodes, and returns the number of entries in the node itself. */
    private int expectDescendants(Bytes path, Bytes content, ExpectedContent expected) {
        if (!expected.isNode()) {
            notifyParentOfCompletion(path);
            return 0;
        }
        TreeNode node = decodeValidated(content);
        if (path.isEmpty()) {
            totalEntries = node.entryCount();
        }
        entriesMissing -= expected.entryCount();
        int before = unexaminedNodes.size();
        int entryCount = 0;
        switch (node) {
            case Leaf leaf -> {
                entryCount = leaf.entries().size();
                for (int i = 0; i < entryCount; i++) {
                    expectValue(path, i, leaf.entries().get(i));
                }
            }
            case Inner inner -> expectChildren(path, inner);
        }
        int waiting = unexaminedNodes.size() - before;
        incompleteNodes.put(path, new IncompleteNode(expected.digest(), node instanceof Inner, waiting));
        if (waiting == 0) {
            completeNode(path);
        }
        return entryCount;
    }

    private void expectChildren(Bytes path, Inner inner) {
        Inner local = target.localNode(path) instanceof Inner localInner ? localInner : null;
        for (int i = 0; i < StateTree.FANOUT; i++) {
            Child child = inner.child(i);
            Child same = local == null ? null : local.child(i);
            if (child != null && (same == null || !same.digest().equals(child.digest()))) {
                unexaminedNodes.put(
                        StateTree.childPath(path, i),
                        new ExpectedContent(child.digest(), ExpectedContent.NOT_A_VALUE, child.entryCount()));
                entriesMissing += child.entryCount();
            }
        }
    }

    private void expectValue(Bytes leaf, int index, LeafEntry entry) {
        Digest digest = entry.valueDigest();
        if (digest == null) {
            return;
        }
        ExpectedContent expected = new ExpectedContent(digest, entry.valueBytes(), 0);
        Bytes local = target.localValue(entry.key());
        if (local == null || !expected.matches(local)) {
            unexaminedNodes.put(StateTree.valuePath(leaf, index), expected);
        }
    }

    /** Marks a subtree as complete, which may also complete its parent. */
    private void completeNode(Bytes path) {
        IncompleteNode node = incompleteNodes.remove(path);
        if (node != null && node.inner) {
            completeSubtrees.put(path, node.digest);
        }
        notifyParentOfCompletion(path);
    }

    private void notifyParentOfCompletion(Bytes path) {
        if (path.isEmpty()) {
            return;
        }
        Bytes parent = path.slice(0, path.size() - (StateTree.isValuePath(path) ? 2 : 1));
        IncompleteNode above = incompleteNodes.get(parent);
        if (above != null && --above.pendingChildren == 0) {
            completeNode(parent);
        }
    }

    /** Decodes content that was already validated. */
    public static TreeNode decodeValidated(Bytes content) {
        try {
            return TreeNode.decode(content);
        } catch (MalformedNode e) {
            throw new IllegalStateException("a state tree node that was validated earlier can no longer be decoded", e);
        }
    }
}
