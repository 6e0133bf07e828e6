package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.ChecksummedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.nodelog.NodeLog;
import io.pbft.checkpoint.nodelog.StoredTree;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Dbi;
import org.lmdbjava.Txn;

/**
 * The layout of the state in LMDB. Each thread uses its own instance.
 *
 * <pre>
 * meta     "format" -> version (4)
 *          "versions" -> the retained checkpoints; see {@link StoredCheckpoints}
 *          "switching" -> while the key index changes in several transactions, the versions that follow
 *          (each is a {@linkplain ChecksummedRecords checked record})
 * blocks   the nodes and large values of all retained checkpoints; see {@link NodeLog}
 * keys     the keys of the current checkpoint; see {@link KeyIndex}
 * staging  0x6e, path -> node or large value from an unfinished transfer
 * </pre>
 */
final class StateTables {
    static final int FORMAT_VERSION = 2;

    /** The number of tables during the conversion from format 1. */
    static final int TABLES_MAX = 7;

    static final String META_TABLE = "meta";
    static final String BLOCKS_TABLE = "blocks";
    static final String KEYS_TABLE = "keys";

    static final Bytes FORMAT_KEY = Bytes.utf8("format");
    static final Bytes CHECKPOINTS_KEY = Bytes.utf8("versions");
    static final Bytes SWITCH_TARGET_KEY = Bytes.utf8("switching");
    private static final Bytes STAGED_PREFIX = Bytes.utf8("n");

    /** The databases of an environment, shared by all threads. */
    record Databases(
            LmdbEnvironment env,
            Dbi<ByteBuffer> meta,
            Dbi<ByteBuffer> blocks,
            Dbi<ByteBuffer> keys,
            Dbi<ByteBuffer> staging) {
        static Databases open(LmdbEnvironment env) {
            return new Databases(
                    env,
                    env.database(META_TABLE),
                    env.database(BLOCKS_TABLE),
                    env.database(KEYS_TABLE),
                    env.database("staging"));
        }
    }

    private final Databases databases;
    private final LmdbEnvironment.KeyBuffer keyBuffer = new LmdbEnvironment.KeyBuffer();
    private final NodeLog nodeLog;
    private final KeyIndex keyIndex;

    StateTables(Databases databases) {
        this.databases = databases;
        this.nodeLog = new NodeLog(databases.blocks());
        this.keyIndex = new KeyIndex(databases.env(), databases.keys());
    }

    /**
     * Returns the format of a state, or empty if it is new.
     *
     * @throws StorageFailure if this version cannot read the format
     */
    static Optional<Integer> readFormatVersion(LmdbEnvironment env) {
        Dbi<ByteBuffer> meta = env.existingDatabase(META_TABLE);
        if (meta == null) {
            return Optional.empty();
        }
        try (Txn<ByteBuffer> txn = env.read()) {
            Optional<Integer> format = decodeChecked(
                            env, FORMAT_KEY, meta.get(txn, new LmdbEnvironment.KeyBuffer().of(FORMAT_KEY)))
                    .map(content -> content.getInt(0));
            if (format.isPresent() && (format.get() < 1 || format.get() > FORMAT_VERSION)) {
                throw new StorageFailure("the state " + env.dataFile().toAbsolutePath() + " has format " + format.get()
                        + ", but this version reads formats up to " + FORMAT_VERSION
                        + ". Use the version that wrote it");
            }
            return format;
        }
    }

    NodeLog nodeLog() {
        return nodeLog;
    }

    KeyIndex keyIndex() {
        return keyIndex;
    }

    /** Returns the size of the pages in use, apart from a few for the metadata and LMDB's free list. */
    long usedBytes(Txn<ByteBuffer> txn) {
        return nodeLog.sizeBytes(txn) + indexBytes(txn) + stagingBytes(txn);
    }

    long stagingBytes(Txn<ByteBuffer> txn) {
        return LmdbEnvironment.tableBytes(txn, databases.staging());
    }

    long indexBytes(Txn<ByteBuffer> txn) {
        return LmdbEnvironment.tableBytes(txn, databases.keys());
    }

    /** Returns a reader of the trees that a read-only transaction sees. */
    StoredTree tree(Txn<ByteBuffer> txn) {
        return new StoredTree(nodeLog, txn);
    }

    StoredCheckpoints checkpoints(Txn<ByteBuffer> txn) {
        return readMeta(txn, CHECKPOINTS_KEY)
                .map(StoredCheckpoints::decode)
                .orElseThrow(() -> databases.env().corruptionFailure("the record of the checkpoints", "it is missing"));
    }

    Optional<StoredCheckpoints> switchTarget(Txn<ByteBuffer> txn) {
        return readMeta(txn, SWITCH_TARGET_KEY).map(StoredCheckpoints::decode);
    }

    private Optional<Bytes> readMeta(Txn<ByteBuffer> txn, Bytes key) {
        return decodeChecked(databases.env(), key, databases.meta().get(txn, keyBuffer.of(key)));
    }

    private static Optional<Bytes> decodeChecked(LmdbEnvironment env, Bytes key, @Nullable ByteBuffer record) {
        if (record == null) {
            return Optional.empty();
        }
        Bytes content = ChecksummedRecords.decode(key, LmdbEnvironment.copyToBytes(record));
        if (content == null) {
            throw env.corruptionFailure(key.toUtf8(), "its checksum is wrong");
        }
        return Optional.of(content);
    }

    void putFormat(Txn<ByteBuffer> txn) {
        putMeta(
                txn,
                FORMAT_KEY,
                Bytes.wrap(ByteBuffer.allocate(Integer.BYTES)
                        .putInt(FORMAT_VERSION)
                        .array()));
    }

    /** Records the retained checkpoints, and deletes the blocks that none of them needs. */
    void putCheckpoints(Txn<ByteBuffer> txn, StoredCheckpoints versions) {
        putMeta(txn, CHECKPOINTS_KEY, versions.encode());
        nodeLog.deleteBlocksBefore(txn, versions.oldestBlock());
    }

    /** Rewrites a record unchanged, because LMDB does not count a transaction without writes. */
    void writeNoOp(Txn<ByteBuffer> txn) {
        readMeta(txn, FORMAT_KEY).ifPresent(format -> putMeta(txn, FORMAT_KEY, format));
    }

    void putSwitchTarget(Txn<ByteBuffer> txn, StoredCheckpoints versions) {
        putMeta(txn, SWITCH_TARGET_KEY, versions.encode());
    }

    void deleteSwitchTarget(Txn<ByteBuffer> txn) {
        databases.meta().delete(txn, keyBuffer.of(SWITCH_TARGET_KEY));
    }

    private void putMeta(Txn<ByteBuffer> txn, Bytes key, Bytes content) {
        put(txn, databases.meta(), key, ChecksummedRecords.encode(key, content));
    }

    private void put(Txn<ByteBuffer> txn, Dbi<ByteBuffer> table, Bytes key, Bytes value) {
        table.reserve(txn, keyBuffer.of(key), value.size()).put(value.asReadOnlyBuffer());
    }

    @Nullable
    Bytes staged(Txn<ByteBuffer> txn, Bytes path) {
        ByteBuffer content = databases.staging().get(txn, keyBuffer.of(STAGED_PREFIX.concat(path)));
        return content == null ? null : LmdbEnvironment.copyToBytes(content);
    }

    void stage(Txn<ByteBuffer> txn, Bytes path, Bytes content) {
        put(txn, databases.staging(), STAGED_PREFIX.concat(path), content);
    }

    /** Returns the number of staged nodes and large values. */
    long staged(Txn<ByteBuffer> txn) {
        return databases.staging().stat(txn).entries;
    }

    void clearStaging(Txn<ByteBuffer> txn) {
        databases.staging().drop(txn, false);
    }
}
