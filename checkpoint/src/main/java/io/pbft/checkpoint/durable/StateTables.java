package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeNode.Child;
import io.pbft.checkpoint.tree.TreeNode.Inner;
import io.pbft.checkpoint.tree.TreeNode.Leaf;
import io.pbft.checkpoint.tree.TreeNode.LeafEntry;
import io.pbft.checkpoint.tree.TreeNode.MalformedNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.LinkedHashMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.GetOp;
import org.lmdbjava.PutFlags;
import org.lmdbjava.Txn;

/**
 * The layout of the state in LMDB. Each thread uses its own instance. Every read is verified: an entry by a checksum of
 * its key and value, and a tree node by the digest in its parent, starting from the root in {@code meta}.
 *
 * <pre>
 * meta     "format" -> version (4); "checkpoint" -> seq (8), root (32); during a multi-transaction install,
 *          "installing" -> seq (8), root (32), whether all entries are written (1);
 *          each preceded by a CRC-32C of key and content
 * entries  key with its keyspace -> CRC-32C of key and value (4), value
 * nodes    0x6e, path -> content of the node
 * staging  0x6e, path -> content of a node from an unfinished transfer
 * former   the records that recent checkpoints overwrote; see {@link UndoLog}
 * </pre>
 *
 * <p>LMDB limits keys to 511 bytes, but state keys can be longer. A key of more than {@link #PLAIN_KEY_BYTES_MAX} bytes
 * is stored under a prefix of that length plus 16 bytes of its hash. The full key, with a 2-byte length, then precedes
 * the value. Such keys sort directly after their common prefix but in hash order among themselves, so a scan sorts each
 * group in memory. The LMDB key of an entry is called its <em>place</em>.
 */
final class StateTables {
    static final int PLAIN_KEY_BYTES_MAX = 480;
    private static final int LONG_KEY_HASH_BYTES = 16;

    static final int FORMAT_VERSION = 1;
    private static final Bytes FORMAT = Bytes.utf8("format");
    static final Bytes CHECKPOINT = Bytes.utf8("checkpoint");
    static final Bytes INSTALLING = Bytes.utf8("installing");
    private static final Bytes NODE = Bytes.utf8("n");

    /** The databases of an environment, shared by all threads. */
    record Databases(
            LmdbEnvironment env,
            Dbi<ByteBuffer> meta,
            Dbi<ByteBuffer> entries,
            Dbi<ByteBuffer> nodes,
            Dbi<ByteBuffer> staging,
            Dbi<ByteBuffer> former) {
        static final int COUNT = 5;

        static Databases open(LmdbEnvironment env) {
            return new Databases(
                    env,
                    env.database("meta"),
                    env.database("entries"),
                    env.database("nodes"),
                    env.database("staging"),
                    env.database("former"));
        }
    }

    /** The sequence number and root of a checkpoint. */
    record Head(long seq, Digest root) {
        static final int BYTES = Long.BYTES + Digest.SIZE;

        static Head read(Bytes content) {
            return new Head(
                    content.asReadOnlyBuffer().getLong(),
                    Digest.copyOf(content.toByteArray(), Long.BYTES, Digest.SIZE));
        }

        Bytes encode() {
            return Bytes.wrap(ByteBuffer.allocate(BYTES)
                    .putLong(seq)
                    .put(root.toBytes().asReadOnlyBuffer())
                    .array());
        }
    }

    /**
     * The record of an unfinished install, which must be completed after a crash.
     *
     * @param entriesDone whether all entries are written and only tree nodes remain. Until then, the nodes are
     *     unchanged
     */
    record Installing(Head target, boolean entriesDone) {}

    /** Receives the entries of a scan, and returns false to stop it. */
    interface EntrySink {
        boolean take(Bytes key, Bytes value);
    }

    /** The size of the inner node cache. It covers the top three levels, which every lookup traverses. */
    private static final int INNER_NODES_MAX = 1_024;

    private final Databases databases;
    private final LmdbEnvironment.KeyBuffer buffer;
    private final UndoLog former;

    /**
     * The steps of the version being read and of the latest version. Reads check the undo records between them first.
     */
    private final long step;

    private final long stepLast;

    /** An LRU cache. It is keyed by digest, so it is valid for every version of the tree. */
    private final LinkedHashMap<Digest, Inner> inner;

    StateTables(Databases databases) {
        this.databases = databases;
        this.buffer = new LmdbEnvironment.KeyBuffer();
        this.former = new UndoLog(databases);
        this.step = 0;
        this.stepLast = 0;
        this.inner = new LinkedHashMap<>(16, 0.75f, true);
    }

    private StateTables(StateTables current, long step, long stepLast) {
        this.databases = current.databases;
        this.buffer = current.buffer;
        this.former = current.former;
        this.step = step;
        this.stepLast = stepLast;
        this.inner = current.inner;
    }

    /** Returns a same-thread view of an earlier version, for a transaction whose last step is {@code stepLast}. */
    StateTables at(UndoLog.Version version, long stepLast) {
        return new StateTables(this, version.step(), stepLast);
    }

    UndoLog former() {
        return former;
    }

    private @Nullable ByteBuffer record(Txn<ByteBuffer> txn, Dbi<ByteBuffer> table, Bytes key, byte kind, Bytes place) {
        for (long next = step + 1; next <= stepLast; next++) {
            UndoLog.Former found = former.find(txn, next, kind, place);
            if (found != null) {
                return found.record();
            }
        }
        return table.get(txn, buffer.of(key));
    }

    // Meta.

    Optional<Integer> format(Txn<ByteBuffer> txn) {
        return meta(txn, FORMAT).map(content -> content.asReadOnlyBuffer().getInt());
    }

    Optional<Head> head(Txn<ByteBuffer> txn) {
        return meta(txn, CHECKPOINT).map(Head::read);
    }

    Optional<Installing> installing(Txn<ByteBuffer> txn) {
        return meta(txn, INSTALLING).map(content -> new Installing(Head.read(content), content.get(Head.BYTES) != 0));
    }

    private Optional<Bytes> meta(Txn<ByteBuffer> txn, Bytes key) {
        ByteBuffer record = databases.meta().get(txn, buffer.of(key));
        return record == null ? Optional.empty() : Optional.of(checked(key, record, key.toUtf8()));
    }

    void putFormat(Txn<ByteBuffer> txn) {
        byte[] content =
                ByteBuffer.allocate(Integer.BYTES).putInt(FORMAT_VERSION).array();
        putChecked(databases.meta(), txn, FORMAT, FORMAT, Bytes.EMPTY, Bytes.wrap(content));
    }

    void putHead(Txn<ByteBuffer> txn, Head head) {
        putChecked(databases.meta(), txn, CHECKPOINT, CHECKPOINT, Bytes.EMPTY, head.encode());
    }

    void putInstalling(Txn<ByteBuffer> txn, Installing state) {
        Bytes content = state.target().encode().concat(Bytes.wrap(new byte[] {(byte) (state.entriesDone() ? 1 : 0)}));
        putChecked(databases.meta(), txn, INSTALLING, INSTALLING, Bytes.EMPTY, content);
    }

    void deleteInstalling(Txn<ByteBuffer> txn) {
        databases.meta().delete(txn, buffer.of(INSTALLING));
    }

    // Entries.

    @Nullable
    Bytes entry(Txn<ByteBuffer> txn, Bytes key) {
        Bytes place = place(key);
        ByteBuffer record = record(txn, databases.entries(), place, UndoLog.ENTRY, place);
        if (record == null) {
            return null;
        }
        if (isLong(key)) {
            LongEntry found = longEntry(record);
            return found.key().equals(key) ? found.value() : null;
        }
        return checked(key, record, "the entry of key " + key);
    }

    void putEntry(Txn<ByteBuffer> txn, Bytes key, Bytes value) {
        putChecked(databases.entries(), txn, place(key), key, isLong(key) ? sized(key) : Bytes.EMPTY, value);
    }

    void deleteEntry(Txn<ByteBuffer> txn, Bytes key) {
        deleteEntryAt(txn, place(key));
    }

    /**
     * Stores a {@link #record} at its {@link #place}.
     *
     * @param append whether the key sorts after all existing keys, which lets LMDB fill pages completely
     */
    void putEntryAt(Txn<ByteBuffer> txn, Bytes place, Bytes record, boolean append) {
        reserve(databases.entries(), txn, place, record.size(), append).put(record.asReadOnlyBuffer());
    }

    void deleteEntryAt(Txn<ByteBuffer> txn, Bytes place) {
        databases.entries().delete(txn, buffer.of(place));
    }

    /** Encodes the stored record of an entry. */
    static Bytes record(Bytes key, Bytes value) {
        Bytes header = isLong(key) ? sized(key) : Bytes.EMPTY;
        return Bytes.wrap(ByteBuffer.allocate(Integer.BYTES + header.size() + value.size())
                .putInt(checksum(key, value))
                .put(header.asReadOnlyBuffer())
                .put(value.asReadOnlyBuffer())
                .array());
    }

    /** Extracts the value from a {@link #record}. */
    static Bytes value(Bytes key, Bytes record) {
        return record.slice(Integer.BYTES + (isLong(key) ? Short.BYTES + key.size() : 0), record.size());
    }

    private ByteBuffer reserve(Dbi<ByteBuffer> database, Txn<ByteBuffer> txn, Bytes key, int size, boolean append) {
        return append
                ? database.reserve(txn, buffer.of(key), size, PutFlags.MDB_APPEND)
                : database.reserve(txn, buffer.of(key), size);
    }

    /** Supplies a replacement for the corrupt entry at {@code place}, or throws the given failure. */
    interface Spare {
        LeafEntry of(Bytes place, StorageFailure damage);
    }

    /** Passes entries to the sink in ascending key order, starting at {@code first}, until the sink returns false. */
    void scan(Txn<ByteBuffer> txn, Bytes first, Spare spare, EntrySink sink) {
        Bytes start = isLong(first) ? first.slice(0, PLAIN_KEY_BYTES_MAX) : first;
        TreeMap<Bytes, Bytes> group = new TreeMap<>();
        Bytes groupStart = Bytes.EMPTY;
        try (Cursor<ByteBuffer> cursor = databases.entries().openCursor(txn)) {
            boolean found = cursor.get(buffer.of(start), GetOp.MDB_SET_RANGE);
            while (found) {
                Bytes place = LmdbEnvironment.copy(cursor.key());
                boolean inGroup = isLong(place) && place.startsWith(groupStart);
                if (!group.isEmpty() && !inGroup) {
                    if (!drain(group, first, sink)) {
                        return;
                    }
                }
                if (isLong(place)) {
                    groupStart = place.slice(0, PLAIN_KEY_BYTES_MAX);
                    LongEntry entry = longEntry(place, cursor.val(), spare);
                    group.put(entry.key(), entry.value());
                } else if (place.compareTo(first) >= 0 && !sink.take(place, value(place, cursor.val(), spare))) {
                    return;
                }
                found = cursor.next();
            }
        }
        drain(group, first, sink);
    }

    private Bytes value(Bytes place, ByteBuffer record, Spare spare) {
        try {
            return checked(place, record, "the entry of key " + place);
        } catch (StorageFailure damage) {
            return spare.of(place, damage).valueAtHand();
        }
    }

    private LongEntry longEntry(Bytes place, ByteBuffer record, Spare spare) {
        try {
            return longEntry(record);
        } catch (StorageFailure damage) {
            LeafEntry whole = spare.of(place, damage);
            return new LongEntry(whole.key(), whole.valueAtHand());
        }
    }

    private static boolean drain(TreeMap<Bytes, Bytes> group, Bytes first, EntrySink sink) {
        for (var entry : group.tailMap(first, true).entrySet()) {
            if (!sink.take(entry.getKey(), entry.getValue())) {
                return false;
            }
        }
        group.clear();
        return true;
    }

    private record LongEntry(Bytes key, Bytes value) {}

    private LongEntry longEntry(ByteBuffer record) {
        ByteBuffer in = record.duplicate();
        if (in.remaining() < Integer.BYTES + Short.BYTES) {
            throw databases.env().damaged("an entry with a long key", "the record ends early");
        }
        int checksum = in.getInt();
        int size = Short.toUnsignedInt(in.getShort());
        if (in.remaining() < size) {
            throw databases.env().damaged("an entry with a long key", "the record ends early");
        }
        Bytes key = LmdbEnvironment.copy(in.duplicate().limit(in.position() + size));
        in.position(in.position() + size);
        if (checksum != checksum(key, in)) {
            throw databases.env().damaged("the entry of key " + key, "its checksum is wrong");
        }
        return new LongEntry(key, LmdbEnvironment.copy(in));
    }

    private static boolean isLong(Bytes keyOrPlace) {
        return keyOrPlace.size() > PLAIN_KEY_BYTES_MAX;
    }

    /** Returns the LMDB key of an entry. */
    static Bytes place(Bytes key) {
        return isLong(key)
                ? key.slice(0, PLAIN_KEY_BYTES_MAX)
                        .concat(Digest.of(key).toBytes().slice(0, LONG_KEY_HASH_BYTES))
                : key;
    }

    /** Returns the key's hash, or the prefix of that hash that the {@link #place} of a long key contains. */
    static Bytes hashOfPlace(Bytes place) {
        return isLong(place)
                ? place.slice(PLAIN_KEY_BYTES_MAX, place.size())
                : Digest.of(place).toBytes();
    }

    boolean hasRecord(Txn<ByteBuffer> txn, Bytes place) {
        return databases.entries().get(txn, buffer.of(place)) != null;
    }

    StorageFailure damaged(String place, String how) {
        return databases.env().damaged(place, how);
    }

    private static Bytes sized(Bytes key) {
        return Bytes.wrap(ByteBuffer.allocate(Short.BYTES + key.size())
                .putShort((short) key.size())
                .put(key.asReadOnlyBuffer())
                .array());
    }

    private void putChecked(
            Dbi<ByteBuffer> database, Txn<ByteBuffer> txn, Bytes place, Bytes key, Bytes header, Bytes content) {
        ByteBuffer record = database.reserve(txn, buffer.of(place), Integer.BYTES + header.size() + content.size());
        record.putInt(checksum(key, content)).put(header.asReadOnlyBuffer()).put(content.asReadOnlyBuffer());
    }

    private Bytes checked(Bytes key, ByteBuffer record, String name) {
        ByteBuffer content = record.duplicate();
        if (content.remaining() < Integer.BYTES || content.getInt() != checksum(key, content)) {
            throw databases.env().damaged(name, "its checksum is wrong");
        }
        return LmdbEnvironment.copy(content);
    }

    private static int checksum(Bytes key, Bytes content) {
        CRC32C crc = new CRC32C();
        key.addTo(crc);
        content.addTo(crc);
        return (int) crc.getValue();
    }

    private static int checksum(Bytes key, ByteBuffer content) {
        CRC32C crc = new CRC32C();
        key.addTo(crc);
        crc.update(content.duplicate());
        return (int) crc.getValue();
    }

    // The tree.

    /** Reads the node at {@code path} and verifies it against {@code expected}. */
    TreeNode node(Txn<ByteBuffer> txn, Bytes path, Digest expected) {
        Inner known = inner.get(expected);
        if (known != null) {
            return known;
        }
        TreeNode node = readNode(txn, path, expected);
        remember(expected, node);
        return node;
    }

    private void remember(Digest digest, TreeNode node) {
        if (node instanceof Inner known) {
            inner.put(digest, known);
            if (inner.size() > INNER_NODES_MAX) {
                inner.remove(inner.keySet().iterator().next());
            }
        }
    }

    private TreeNode readNode(Txn<ByteBuffer> txn, Bytes path, Digest expected) {
        try {
            return TreeNode.decode(checkedNode(txn, path, expected));
        } catch (MalformedNode e) {
            throw new IllegalStateException("a node with a valid digest is malformed", e);
        }
    }

    static Bytes nodeKey(Bytes path) {
        return NODE.concat(path);
    }

    boolean hasNode(Txn<ByteBuffer> txn, Bytes path) {
        return databases.nodes().get(txn, buffer.of(NODE.concat(path))) != null;
    }

    /** Reads the node at {@code path} without verifying it. */
    @Nullable
    Bytes rawNode(Txn<ByteBuffer> txn, Bytes path) {
        ByteBuffer record = record(txn, databases.nodes(), nodeKey(path), UndoLog.NODE, path);
        return record == null ? null : LmdbEnvironment.copy(record);
    }

    private Bytes checkedNode(Txn<ByteBuffer> txn, Bytes path, Digest expected) {
        Bytes content = rawNode(txn, path);
        if (content == null) {
            throw databases.env().damaged("node " + path + " of the state tree", "it is missing");
        }
        if (!Digest.of(content).equals(expected)) {
            throw databases.env().damaged("node " + path + " of the state tree", "its digest is wrong");
        }
        return content;
    }

    void putNode(Txn<ByteBuffer> txn, Bytes path, Bytes content) {
        putNode(txn, path, content, false);
    }

    /** Stores a node. Set {@code append} if the path sorts after all existing ones, so that LMDB fills its pages. */
    void putNode(Txn<ByteBuffer> txn, Bytes path, Bytes content, boolean append) {
        reserve(databases.nodes(), txn, NODE.concat(path), content.size(), append)
                .put(content.asReadOnlyBuffer());
    }

    /**
     * Deletes nodes in path order.
     *
     * @param first the inclusive lower bound
     * @param prefix the prefix of all paths to delete
     * @param max the maximum number of nodes to delete
     * @return the number of deleted nodes
     */
    int deleteNodes(Txn<ByteBuffer> txn, Bytes first, Bytes prefix, int max) {
        Bytes all = NODE.concat(prefix);
        int deleted = 0;
        try (Cursor<ByteBuffer> cursor = databases.nodes().openCursor(txn)) {
            boolean found = cursor.get(buffer.of(NODE.concat(first)), GetOp.MDB_SET_RANGE);
            while (found && deleted < max && LmdbEnvironment.copy(cursor.key()).startsWith(all)) {
                cursor.delete();
                deleted++;
                found = cursor.next();
            }
        }
        return deleted;
    }

    void deleteNode(Txn<ByteBuffer> txn, Bytes path) {
        databases.nodes().delete(txn, buffer.of(NODE.concat(path)));
    }

    /** Restores a record that a step overwrote. A null {@code record} deletes it. */
    void restore(Txn<ByteBuffer> txn, byte kind, Bytes place, @Nullable Bytes record) {
        if (kind == UndoLog.NODE) {
            if (record == null) {
                deleteNode(txn, place);
            } else {
                putNode(txn, place, record);
            }
        } else if (record == null) {
            deleteEntryAt(txn, place);
        } else {
            putEntryAt(txn, place, record, false);
        }
    }

    /** Returns the tree as seen by {@code txn}. */
    StateTree tree(Txn<ByteBuffer> txn) {
        return tree(txn, path -> {});
    }

    /** Returns the tree in a write transaction. Each written or deleted path is reported to {@code changed}. */
    StateTree tree(Txn<ByteBuffer> txn, Consumer<Bytes> changed) {
        return new StateTree(new StateTree.Nodes() {
            @Override
            public TreeNode load(Bytes path, Child child) {
                return node(txn, path, child.digest());
            }

            @Override
            public Child store(Bytes path, TreeNode node) {
                changed.accept(path);
                Bytes content = node.encode();
                putNode(txn, path, content);
                Digest digest = Digest.of(content);
                remember(digest, node);
                return new Child(node.count(), digest, null);
            }

            @Override
            public void remove(Bytes path) {
                changed.accept(path);
                deleteNode(txn, path);
            }
        });
    }

    TreeNode root(Txn<ByteBuffer> txn, Head head) {
        return node(txn, Bytes.EMPTY, head.root());
    }

    /**
     * Returns the content of the node or large value at {@code path}, or null if there is none. A node is verified
     * against its parent's digest but not decoded, because it is only sent to a peer.
     */
    @Nullable
    Bytes content(Txn<ByteBuffer> txn, Head head, Bytes path) {
        if (path.isEmpty()) {
            return checkedNode(txn, path, head.root());
        }
        StateTree tree = tree(txn);
        if (!StateTree.isValuePath(path)) {
            int step = path.get(path.size() - 1);
            if (step < 0
                    || step >= StateTree.FANOUT
                    || !(tree.find(root(txn, head), path.slice(0, path.size() - 1)) instanceof Inner parent)) {
                return null;
            }
            Child child = parent.child(step);
            return child == null ? null : checkedNode(txn, path, child.digest());
        }
        int index = path.get(path.size() - 1);
        if (tree.find(root(txn, head), path.slice(0, path.size() - 2)) instanceof Leaf leaf
                && index >= 0
                && index < leaf.entries().size()
                && leaf.entries().get(index).isLarge()) {
            return value(txn, leaf.entries().get(index));
        }
        return null;
    }

    /** Reads a large value and verifies it against the digest in its leaf. */
    Bytes value(Txn<ByteBuffer> txn, LeafEntry entry) {
        Bytes value = entry(txn, entry.key());
        if (value == null || !Objects.equals(TreeNode.digestOfValue(value), entry.valueDigest())) {
            throw databases.env().damaged("the entry of key " + entry.key(), "its value does not match the tree");
        }
        return value;
    }

    // Staging.

    @Nullable
    Bytes staged(Txn<ByteBuffer> txn, Bytes path) {
        ByteBuffer content = databases.staging().get(txn, buffer.of(NODE.concat(path)));
        return content == null ? null : LmdbEnvironment.copy(content);
    }

    void stage(Txn<ByteBuffer> txn, Bytes path, Bytes content) {
        databases
                .staging()
                .reserve(txn, buffer.of(NODE.concat(path)), content.size())
                .put(content.asReadOnlyBuffer());
    }

    /** Returns the number of staged nodes and large values. */
    long staged(Txn<ByteBuffer> txn) {
        return databases.staging().stat(txn).entries;
    }

    void clearStaging(Txn<ByteBuffer> txn) {
        databases.staging().drop(txn, false);
    }
}
