package io.pbft.checkpoint.legacy;

import io.pbft.checkpoint.lmdb.ChecksummedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.tree.CheckpointId;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.checkpoint.tree.TreeSource;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.SeekOp;
import org.lmdbjava.Txn;

/**
 * Reads a state of format 1. Not thread-safe.
 *
 * <pre>
 * meta     "checkpoint" -> CRC-32C, seq (8), root (32); "installing" -> the same for an interrupted install, step (1)
 * entries  {@link LongKeys#legacyLmdbKey} -> CRC-32C, for a long key its size (2) and the key, value
 * nodes    0x6e, path -> content of the node
 * staging  0x6e, path -> node or large value from an unfinished transfer
 * former   an undo log, which release 0.1.0 neither creates nor updates:
 *          step (8), 00 -> CRC-32C, 01, the checkpoints before and after the step (40 each), record count (8)
 *          step (8), 01, LMDB key of an entry -> CRC-32C, 00 if there was no entry, or 01 and its record
 *          step (8), 02, path -> CRC-32C, 00 if there was no node, or 01 and its content
 * </pre>
 *
 * <p>Every lookup has an expected digest, so it tries each table until the digest matches. The same lookup serves
 * earlier checkpoints and an interrupted install.
 */
public final class Format1State {
    public static final int FORMAT_VERSION = 1;

    static final String ENTRIES_TABLE = "entries";
    static final String NODES_TABLE = "nodes";
    static final Bytes CHECKPOINT_KEY = Bytes.utf8("checkpoint");
    static final Bytes INSTALL_TARGET_KEY = Bytes.utf8("installing");
    static final Bytes NODE_PREFIX = Bytes.utf8("n");

    static final byte UNDO_STEP = 0;
    static final byte UNDO_ENTRY = 1;
    static final byte UNDO_NODE = 2;
    static final int UNDO_HEADER_BYTES = Integer.BYTES + 1;

    private final LmdbEnvironment env;
    private final LmdbEnvironment.KeyBuffer keyBuffer = new LmdbEnvironment.KeyBuffer();
    private final Dbi<ByteBuffer> meta;
    private final Dbi<ByteBuffer> entries;
    private final Dbi<ByteBuffer> nodes;
    private final Dbi<ByteBuffer> staging;
    private final @Nullable Dbi<ByteBuffer> undoTable;

    public Format1State(LmdbEnvironment env) {
        this.env = env;
        this.meta = env.database("meta");
        this.entries = env.database(ENTRIES_TABLE);
        this.nodes = env.database(NODES_TABLE);
        this.staging = env.database("staging");
        this.undoTable = env.existingDatabase("former");
    }

    private @Nullable Bytes get(Txn<ByteBuffer> txn, @Nullable Dbi<ByteBuffer> table, Bytes key) {
        ByteBuffer record = table == null ? null : table.get(txn, keyBuffer.of(key));
        return record == null ? null : LmdbEnvironment.copyToBytes(record);
    }

    private @Nullable Bytes getChecked(Txn<ByteBuffer> txn, @Nullable Dbi<ByteBuffer> table, Bytes key) {
        Bytes record = get(txn, table, key);
        return record == null ? null : ChecksummedRecords.decode(key, record);
    }

    /** Returns the readable checkpoints, oldest first. After an interrupted install, that is only its target. */
    public List<CheckpointId> checkpoints(Txn<ByteBuffer> txn) {
        Bytes target = getChecked(txn, meta, INSTALL_TARGET_KEY);
        if (target != null) {
            return List.of(CheckpointId.read(target, 0));
        }
        Bytes current = getChecked(txn, meta, CHECKPOINT_KEY);
        if (current == null) {
            throw env.corruptionFailure("the record of the checkpoint", "it is missing");
        }
        List<CheckpointId> found = new ArrayList<>(List.of(CheckpointId.read(current, 0)));
        for (long number = lastUndoStep(txn); number > 0; number--) {
            Bytes step = getChecked(txn, undoTable, undoKey(number, UNDO_STEP, Bytes.EMPTY));
            if (step == null || !CheckpointId.read(step, 1 + CheckpointId.BYTES).equals(found.get(0))) {
                break;
            }
            found.add(0, CheckpointId.read(step, 1));
        }
        return found;
    }

    private long lastUndoStep(Txn<ByteBuffer> txn) {
        if (undoTable == null) {
            return 0;
        }
        try (Cursor<ByteBuffer> cursor = undoTable.openCursor(txn)) {
            return cursor.seek(SeekOp.MDB_LAST) ? cursor.key().getLong(0) : 0;
        }
    }

    private static Bytes undoKey(long step, byte kind, Bytes key) {
        return Bytes.wrap(ByteBuffer.allocate(Long.BYTES + 1)
                        .putLong(step)
                        .put(kind)
                        .array())
                .concat(key);
    }

    /** Returns the content of all {@link #checkpoints}. */
    public TreeSource treeSource(Txn<ByteBuffer> txn) {
        return new Format1TreeSource(txn, lastUndoStep(txn), checkpoints(txn).size() - 1);
    }

    /** Deletes the tables and records of this format. Staged nodes stay, unless an install has consumed them. */
    public void deleteTables(Txn<ByteBuffer> txn) {
        meta.delete(txn, keyBuffer.of(CHECKPOINT_KEY));
        if (meta.delete(txn, keyBuffer.of(INSTALL_TARGET_KEY))) {
            staging.drop(txn, false);
        }
        entries.drop(txn, true);
        nodes.drop(txn, true);
        if (undoTable != null) {
            undoTable.drop(txn, true);
        }
    }

    private static Bytes dropPrefix(Bytes record, int bytes) {
        return record.view(Math.min(bytes, record.size()), record.size());
    }

    private final class Format1TreeSource implements TreeSource {
        private final Txn<ByteBuffer> txn;
        private final long lastUndoStep;
        private final int undoStepCount;

        Format1TreeSource(Txn<ByteBuffer> txn, long lastUndoStep, int undoStepCount) {
            this.txn = txn;
            this.lastUndoStep = lastUndoStep;
            this.undoStepCount = undoStepCount;
        }

        @Override
        public @Nullable Bytes node(Bytes path, Digest digest) {
            Predicate<Bytes> matches = content -> Digest.of(content).equals(digest);
            Bytes found = find(get(txn, nodes, NODE_PREFIX.concat(path)), UNDO_NODE, path, record -> record, matches);
            return found != null ? found : findStaged(path, matches);
        }

        @Override
        public @Nullable Bytes value(Bytes path, Bytes key, Digest digest) {
            Predicate<Bytes> matches = value -> TreeNode.digestOfValue(value).equals(digest);
            int header = Integer.BYTES + (LongKeys.isLong(key) ? Short.BYTES + key.size() : 0);
            Bytes lmdbKey = LongKeys.legacyLmdbKey(key);
            Bytes found = find(
                    get(txn, entries, lmdbKey), UNDO_ENTRY, lmdbKey, record -> dropPrefix(record, header), matches);
            return found != null ? found : findStaged(path, matches);
        }

        /** Tries the current record, and then the earlier ones in the undo log. */
        private @Nullable Bytes find(
                @Nullable Bytes current, byte kind, Bytes key, UnaryOperator<Bytes> content, Predicate<Bytes> matches) {
            if (current != null && matches.test(content.apply(current))) {
                return content.apply(current);
            }
            for (int back = 0; back < undoStepCount; back++) {
                Bytes undo = get(txn, undoTable, undoKey(lastUndoStep - back, kind, key));
                Bytes earlier = undo == null ? null : content.apply(dropPrefix(undo, UNDO_HEADER_BYTES));
                if (earlier != null && matches.test(earlier)) {
                    return earlier;
                }
            }
            return null;
        }

        private @Nullable Bytes findStaged(Bytes path, Predicate<Bytes> matches) {
            Bytes content = get(txn, staging, NODE_PREFIX.concat(path));
            return content != null && matches.test(content) ? content : null;
        }
    }
}
