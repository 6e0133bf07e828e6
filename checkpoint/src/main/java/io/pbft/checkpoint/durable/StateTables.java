package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.CheckedRecords;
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
 *          (each is a {@linkplain CheckedRecords checked record})
 * blocks   the nodes and large values of all retained checkpoints; see {@link NodeLog}
 * keys     the keys of the current checkpoint; see {@link KeyIndex}
 * staging  0x6e, path -> node or large value from an unfinished transfer
 * </pre>
 */
final class StateTables {
    static final int FORMAT_VERSION = 2;

    /** The number of tables during the conversion from format 1. */
    static final int TABLES_MAX = 7;

    static final String META = "meta";
    static final String BLOCKS = "blocks";
    static final String KEYS = "keys";

    static final Bytes FORMAT = Bytes.utf8("format");
    static final Bytes VERSIONS = Bytes.utf8("versions");
    static final Bytes SWITCHING = Bytes.utf8("switching");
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
                    env, env.database(META), env.database(BLOCKS), env.database(KEYS), env.database("staging"));
        }
    }

    private final Databases databases;
    private final LmdbEnvironment.KeyBuffer buffer = new LmdbEnvironment.KeyBuffer();
    private final NodeLog log;
    private final KeyIndex keys;

    StateTables(Databases databases) {
        this.databases = databases;
        this.log = new NodeLog(databases.blocks());
        this.keys = new KeyIndex(databases.env(), databases.keys());
    }

    /**
     * Returns the format of a state, or empty if it is new.
     *
     * @throws StorageFailure if this version cannot read the format
     */
    static Optional<Integer> format(LmdbEnvironment env) {
        Dbi<ByteBuffer> meta = env.existingDatabase(META);
        if (meta == null) {
            return Optional.empty();
        }
        try (Txn<ByteBuffer> txn = env.read()) {
            Optional<Integer> format = decodeChecked(
                            env, FORMAT, meta.get(txn, new LmdbEnvironment.KeyBuffer().of(FORMAT)))
                    .map(content -> content.getInt(0));
            if (format.isPresent() && (format.get() < 1 || format.get() > FORMAT_VERSION)) {
                throw new StorageFailure("the state " + env.dataFile().toAbsolutePath() + " has format " + format.get()
                        + ", but this version reads formats up to " + FORMAT_VERSION
                        + ". Use the version that wrote it");
            }
            return format;
        }
    }

    NodeLog log() {
        return log;
    }

    KeyIndex keys() {
        return keys;
    }

    /** Returns the size of the pages in use, apart from a few for the metadata and LMDB's free list. */
    long bytes(Txn<ByteBuffer> txn) {
        return log.bytes(txn) + indexBytes(txn) + stagingBytes(txn);
    }

    long stagingBytes(Txn<ByteBuffer> txn) {
        return LmdbEnvironment.bytes(txn, databases.staging());
    }

    long indexBytes(Txn<ByteBuffer> txn) {
        return LmdbEnvironment.bytes(txn, databases.keys());
    }

    /** Returns a reader of the trees that a read-only transaction sees. */
    StoredTree tree(Txn<ByteBuffer> txn) {
        return new StoredTree(log, txn);
    }

    StoredCheckpoints versions(Txn<ByteBuffer> txn) {
        return meta(txn, VERSIONS)
                .map(StoredCheckpoints::decode)
                .orElseThrow(() -> databases.env().corruption("the record of the checkpoints", "it is missing"));
    }

    Optional<StoredCheckpoints> switchTarget(Txn<ByteBuffer> txn) {
        return meta(txn, SWITCHING).map(StoredCheckpoints::decode);
    }

    private Optional<Bytes> meta(Txn<ByteBuffer> txn, Bytes key) {
        return decodeChecked(databases.env(), key, databases.meta().get(txn, buffer.of(key)));
    }

    private static Optional<Bytes> decodeChecked(LmdbEnvironment env, Bytes key, @Nullable ByteBuffer record) {
        if (record == null) {
            return Optional.empty();
        }
        Bytes content = CheckedRecords.decode(key, LmdbEnvironment.copy(record));
        if (content == null) {
            throw env.corruption(key.toUtf8(), "its checksum is wrong");
        }
        return Optional.of(content);
    }

    void putFormat(Txn<ByteBuffer> txn) {
        putMeta(
                txn,
                FORMAT,
                Bytes.wrap(ByteBuffer.allocate(Integer.BYTES)
                        .putInt(FORMAT_VERSION)
                        .array()));
    }

    /** Records the retained checkpoints, and deletes the blocks that none of them needs. */
    void putVersions(Txn<ByteBuffer> txn, StoredCheckpoints versions) {
        putMeta(txn, VERSIONS, versions.encode());
        log.dropBefore(txn, versions.oldestBlock());
    }

    /** Rewrites a record unchanged, because LMDB does not count a transaction without writes. */
    void touch(Txn<ByteBuffer> txn) {
        meta(txn, FORMAT).ifPresent(format -> putMeta(txn, FORMAT, format));
    }

    void putSwitchTarget(Txn<ByteBuffer> txn, StoredCheckpoints versions) {
        putMeta(txn, SWITCHING, versions.encode());
    }

    void deleteSwitchTarget(Txn<ByteBuffer> txn) {
        databases.meta().delete(txn, buffer.of(SWITCHING));
    }

    private void putMeta(Txn<ByteBuffer> txn, Bytes key, Bytes content) {
        put(txn, databases.meta(), key, CheckedRecords.encode(key, content));
    }

    private void put(Txn<ByteBuffer> txn, Dbi<ByteBuffer> table, Bytes key, Bytes value) {
        table.reserve(txn, buffer.of(key), value.size()).put(value.asReadOnlyBuffer());
    }

    @Nullable
    Bytes staged(Txn<ByteBuffer> txn, Bytes path) {
        ByteBuffer content = databases.staging().get(txn, buffer.of(STAGED_PREFIX.concat(path)));
        return content == null ? null : LmdbEnvironment.copy(content);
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
