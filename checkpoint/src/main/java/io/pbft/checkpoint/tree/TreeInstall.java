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
 * Finds which nodes of a certified tree are missing here, for all stores. It walks down from the certified root. A node
 * whose digest is that of the local node at the same place is not looked into: its whole subtree is here already. A
 * node that an earlier, unfinished transfer staged, and that has the digest asked for, counts as arrived.
 *
 * <pre>
 *   expected by its parent -> unexamined -> (staged before?) -> missing -> arrives, is staged -> its children are expected
 * </pre>
 *
 * <p><b>Order.</b> What is missing is kept in the order of paths, in which a node's children come right behind it. Taken from
 * the front, the tree is walked depth first, and both lists stay short however large the state is.
 *
 * <p><b>A moving target.</b> The next target differs from the last one in few places, but the way there leads past all that was
 * staged. So each inner node whose subtree was once found to be here as a whole is remembered with its digest, and a
 * transfer begins with what the one before it knew: what changed is looked at, not what arrived. Such a mark is void as soon
 * as something is staged below it, or the local tree changes, on which it may rest. There are a few marks for each hundred
 * entries of the state.
 *
 * <p>NOT thread-safe.
 */
public final class TreeInstall implements StateInstall {
    /** Nodes that one call of {@link #missing} looks up at most: some milliseconds of work. */
    static final int EXAMINED_PER_CALL_MAX = 512;

    /** How many missing entries are named one by one. */
    private static final int PLACES_NAMED_MAX = 8;

    /** The store that is to be changed. */
    public interface Local {
        /** Whether the store can go back to this very checkpoint: then nothing is fetched. */
        boolean holds(long seq, Digest root);

        /** The node at {@code path} of the tree of the last durable checkpoint, or null where it has none. */
        @Nullable
        TreeNode node(Bytes path);

        /** The value of a key with its keyspace at the last durable checkpoint, or null. */
        @Nullable
        Bytes value(Bytes key);

        @Nullable
        Bytes staged(Bytes path);

        /** What copies of earlier states hold that has this digest, as a node or as a large value; null: nothing, or not yet. */
        default @Nullable Bytes saved(Digest digest, boolean value) {
            return null;
        }

        /** Whether there are some that are still being read. */
        default boolean readsCopies() {
            return false;
        }

        /** Changes when more copies can be looked into. */
        default int copies() {
            return 0;
        }

        /** Keeps the content of a node that belongs to the certified tree. */
        void stage(Bytes path, Bytes content);

        /** Whether the disk keeps up with what is staged. */
        boolean keepsUp();

        /** Whether no checkpoint is on its way to the disk: its completion would change the local tree. */
        boolean settled();

        /** Replaces the state, and calls {@link TreeInstall#ended}. */
        void install(TreeInstall complete);

        /** See {@link StateInstall#committed}. */
        default double installed() {
            return 0;
        }
    }

    /**
     * What the node at a path must be.
     *
     * @param entries of the state below it; 0 where nobody says
     */
    private record Expected(Digest digest, int valueBytes, long entries) {
        static final int NODE = -1;

        boolean isNode() {
            return valueBytes == NODE;
        }

        boolean matches(Bytes content) {
            return isNode()
                    ? Digest.of(content).equals(digest)
                    : content.size() == valueBytes
                            && TreeNode.digestOfValue(content).equals(digest);
        }
    }

    /** A node that is here, and how many of its children are not, or not as a whole. */
    private static final class Open {
        final Digest digest;
        final boolean inner;
        int waiting;

        Open(Digest digest, boolean inner, int waiting) {
            this.digest = digest;
            this.inner = inner;
            this.waiting = waiting;
        }
    }

    private enum Phase {
        FETCHING,
        COMMITTING,
        OVER
    }

    private final long seq;
    private final Digest root;
    private final Local local;
    private final TreeMap<Bytes, Expected> unexamined = new TreeMap<>();
    private final TreeMap<Bytes, Expected> missing = new TreeMap<>();
    private final TreeMap<Bytes, Open> open = new TreeMap<>();

    /** Inner nodes whose subtrees are here, in the local tree or staged. */
    private final TreeMap<Bytes, Digest> whole;

    /** Of one's own that were looked into for all that is missing. */
    private int copies;

    private Phase phase = Phase.FETCHING;
    private Consumer<Boolean> onEnd = installed -> {};
    private long bytesReceived;
    private long entriesReceived;
    private long entriesMissing;
    private long entries;

    /** @param before the transfer that this one replaces, null where the state has changed since */
    public TreeInstall(long seq, Digest root, Local local, @Nullable TreeInstall before) {
        this.seq = seq;
        this.root = root;
        this.local = local;
        this.whole = before == null ? new TreeMap<>() : before.whole;
        plan();
    }

    /** Works out anew what is missing: for when the local tree has changed meanwhile. */
    public void replan() {
        whole.clear();
        plan();
    }

    private void plan() {
        unexamined.clear();
        missing.clear();
        open.clear();
        entriesMissing = 0;
        if (local.holds(seq, root)) {
            return;
        }
        TreeNode mine = local.node(Bytes.EMPTY);
        if (mine == null || !mine.digest().equals(root)) {
            unexamined.put(Bytes.EMPTY, new Expected(root, Expected.NODE, 0));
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
    public List<Bytes> missing(Set<Bytes> except, int max) {
        if (phase != Phase.FETCHING || !local.keepsUp()) {
            return List.of();
        }
        if (copies != local.copies()) {
            copies = local.copies();
            unexamined.putAll(missing);
            missing.clear();
        }
        int wanted = Math.max(1, except.size() + max);
        for (int i = 0;
                i < EXAMINED_PER_CALL_MAX && missing.size() < wanted && !unexamined.isEmpty() && local.keepsUp();
                i++) {
            Map.Entry<Bytes, Expected> next = unexamined.pollFirstEntry();
            examine(next.getKey(), next.getValue());
        }
        List<Bytes> paths = new ArrayList<>(Math.min(max, missing.size()));
        for (Bytes path : missing.keySet()) {
            if (paths.size() >= max) {
                break;
            }
            if (!except.contains(path)) {
                paths.add(path);
            }
        }
        return paths;
    }

    private void examine(Bytes path, Expected expected) {
        if (Objects.equals(whole.get(path), expected.digest())) {
            entriesMissing -= expected.entries();
            finished(path);
            return;
        }
        Bytes staged = local.staged(path);
        if (staged != null && expected.matches(staged) && fits(path, staged, expected)) {
            descend(path, staged, expected);
            return;
        }
        Bytes saved = local.saved(expected.digest(), !expected.isNode());
        if (saved != null && expected.matches(saved) && fits(path, saved, expected)) {
            stage(path, saved);
            descend(path, saved, expected);
        } else {
            missing.put(path, expected);
        }
    }

    private void stage(Bytes path, Bytes content) {
        local.stage(path, content);
        for (int length = path.size() - 1; length >= 0; length--) {
            whole.remove(path.slice(0, length));
        }
    }

    /** A node that nobody waits for is ignored, and not wrong: a source may answer twice. */
    @Override
    public boolean offer(StateNodes.Node node) {
        requirePhase(Phase.FETCHING);
        Bytes path = node.path();
        Expected expected = missing.containsKey(path) ? missing.get(path) : unexamined.get(path);
        if (expected == null) {
            return true;
        }
        if (!expected.matches(node.content()) || !fits(path, node.content(), expected)) {
            return false;
        }
        stage(path, node.content());
        bytesReceived += node.content().size();
        missing.remove(path);
        unexamined.remove(path);
        entriesReceived += descend(path, node.content(), expected);
        return true;
    }

    @Override
    public Optional<Gap> gap(Set<Bytes> paths) {
        if (local.readsCopies()) {
            return Optional.empty();
        }
        long lost = 0;
        List<String> places = new ArrayList<>();
        for (Bytes path : paths) {
            Expected expected = missing.get(path);
            if (expected == null) {
                continue;
            }
            lost += expected.isNode() ? expected.entries() : 1;
            if (places.size() < PLACES_NAMED_MAX) {
                places.add(expected.isNode() ? nameOfNode(path, expected.entries()) : nameOfValue(path));
            }
        }
        return Optional.of(new Gap(lost, places));
    }

    private static String nameOfNode(Bytes path, long below) {
        if (path.isEmpty()) {
            return "the root, and with it the way to all entries";
        }
        StringBuilder steps = new StringBuilder();
        for (int i = 0; i < path.size(); i++) {
            steps.append(Character.forDigit(path.get(i), StateTree.FANOUT));
        }
        return below + " whose places in the tree begin with " + steps;
    }

    private String nameOfValue(Bytes path) {
        return arrived(seq, path.slice(0, path.size() - 2))
                .map(leaf -> decodeChecked(leaf.content()))
                .map(leaf -> ((Leaf) leaf).entries().get(path.get(path.size() - 1)))
                .map(entry -> "the value of the key with these bytes: " + StateTree.bare(entry.key()))
                .orElse("a large value");
    }

    /**
     * The node at {@code path}, for others that fetch the same checkpoint: only where all above it is here too, since that
     * says what it must be.
     */
    public Optional<StateNodes.Node> arrived(long wantedSeq, Bytes path) {
        boolean isValue = StateTree.isValuePath(path);
        int depth = path.size() - (isValue ? 2 : 0);
        Bytes content = phase == Phase.OVER || wantedSeq != seq ? null : arrivedNode(Bytes.EMPTY, root);
        for (int i = 0; i < depth && content != null; i++) {
            int step = path.get(i);
            Child child = step >= 0 && step < StateTree.FANOUT && decodeChecked(content) instanceof Inner inner
                    ? inner.child(step)
                    : null;
            content = child == null ? null : arrivedNode(path.slice(0, i + 1), child.digest());
        }
        if (isValue && content != null) {
            content = arrivedValue(path, decodeChecked(content));
        }
        return Optional.ofNullable(content).map(found -> new StateNodes.Node(path, found));
    }

    private @Nullable Bytes arrivedNode(Bytes path, Digest digest) {
        TreeNode mine = local.node(path);
        if (mine != null && mine.digest().equals(digest)) {
            return mine.encode();
        }
        Bytes staged = local.staged(path);
        return staged != null && Digest.of(staged).equals(digest) ? staged : null;
    }

    private @Nullable Bytes arrivedValue(Bytes path, TreeNode above) {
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
        Expected expected = new Expected(entry.valueDigest(), entry.valueBytes(), 0);
        Bytes mine = local.value(entry.key());
        if (mine != null && expected.matches(mine)) {
            return mine;
        }
        Bytes staged = local.staged(path);
        return staged != null && expected.matches(staged) ? staged : null;
    }

    @Override
    public boolean complete() {
        return phase == Phase.FETCHING && unexamined.isEmpty() && missing.isEmpty() && local.settled();
    }

    @Override
    public void commit(Consumer<Boolean> toldAtTheEnd) {
        requirePhase(Phase.FETCHING);
        if (!complete()) {
            throw new IllegalStateException("the state of checkpoint " + seq + " lacks " + missing.size()
                    + " nodes, or a checkpoint is on its way to the disk");
        }
        phase = Phase.COMMITTING;
        onEnd = toldAtTheEnd;
        local.install(this);
    }

    /** The store says how {@link #commit} ended. */
    public void ended(boolean installed) {
        requirePhase(Phase.COMMITTING);
        phase = installed ? Phase.OVER : Phase.FETCHING;
        if (!installed) {
            replan();
        }
        onEnd.accept(installed);
    }

    @Override
    public double committed() {
        return phase == Phase.COMMITTING ? local.installed() : 0;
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
        long toCome = entriesReceived == 0 ? 0 : Math.round((double) bytesReceived / entriesReceived * entriesMissing);
        return new Progress(bytesReceived, bytesReceived + toCome, entriesMissing, entries);
    }

    public boolean isFetching() {
        return phase == Phase.FETCHING;
    }

    public boolean isOver() {
        return phase == Phase.OVER;
    }

    private void requirePhase(Phase required) {
        if (phase != required) {
            throw new IllegalStateException("the transfer of checkpoint " + seq + " is " + phase);
        }
    }

    /** Whether the content can be looked into: right digest or not, nothing that comes from outside is trusted in form. */
    private static boolean fits(Bytes path, Bytes content, Expected expected) {
        if (!expected.isNode()) {
            return true;
        }
        try {
            // An inner node's children, and their values, must have paths that a message can carry.
            return TreeNode.decode(content) instanceof Leaf || path.size() + 3 <= Limits.STATE_PATH_BYTES_MAX;
        } catch (MalformedNode e) {
            return false;
        }
    }

    /** Expects what the node says is below it; the entries that stand in it. */
    private int descend(Bytes path, Bytes content, Expected expected) {
        if (!expected.isNode()) {
            finished(path);
            return 0;
        }
        TreeNode node = decodeChecked(content);
        if (path.isEmpty()) {
            entries = node.count();
        }
        entriesMissing -= expected.entries();
        int before = unexamined.size();
        int here = 0;
        if (node instanceof Leaf leaf) {
            here = leaf.entries().size();
            for (int i = 0; i < here; i++) {
                expectValue(path, i, leaf.entries().get(i));
            }
        } else {
            expectChildren(path, (Inner) node);
        }
        int waiting = unexamined.size() - before;
        open.put(path, new Open(expected.digest(), node instanceof Inner, waiting));
        if (waiting == 0) {
            finishedNode(path);
        }
        return here;
    }

    private void expectChildren(Bytes path, Inner inner) {
        Inner mine = local.node(path) instanceof Inner localInner ? localInner : null;
        for (int i = 0; i < StateTree.FANOUT; i++) {
            Child child = inner.child(i);
            Child same = mine == null ? null : mine.child(i);
            if (child != null && (same == null || !same.digest().equals(child.digest()))) {
                unexamined.put(
                        StateTree.childPath(path, i), new Expected(child.digest(), Expected.NODE, child.count()));
                entriesMissing += child.count();
            }
        }
    }

    private void expectValue(Bytes leaf, int index, LeafEntry entry) {
        Digest digest = entry.valueDigest();
        if (digest == null) {
            return;
        }
        Expected expected = new Expected(digest, entry.valueBytes(), 0);
        Bytes mine = local.value(entry.key());
        if (mine == null || !expected.matches(mine)) {
            unexamined.put(StateTree.valuePath(leaf, index), expected);
        }
    }

    /** The node with all below it is here: perhaps its parent's subtree is, too. */
    private void finishedNode(Bytes path) {
        Open node = open.remove(path);
        if (node != null && node.inner) {
            whole.put(path, node.digest);
        }
        finished(path);
    }

    private void finished(Bytes path) {
        if (path.isEmpty()) {
            return;
        }
        Bytes parent = path.slice(0, path.size() - (StateTree.isValuePath(path) ? 2 : 1));
        Open above = open.get(parent);
        if (above != null && --above.waiting == 0) {
            finishedNode(parent);
        }
    }

    /** The node whose content was found to be well-formed before. */
    public static TreeNode decodeChecked(Bytes content) {
        try {
            return TreeNode.decode(content);
        } catch (MalformedNode e) {
            throw new IllegalStateException("a node that was well-formed is not any more", e);
        }
    }
}
