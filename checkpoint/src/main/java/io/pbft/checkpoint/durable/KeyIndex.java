package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.legacy.LongKeys;
import io.pbft.checkpoint.lmdb.ChecksummedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.nodelog.KeyChangeListener;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.GetOp;
import org.lmdbjava.PutFlags;
import org.lmdbjava.Txn;

/**
 * The keys of the current checkpoint in ascending order. The tree orders entries by hash, so scans need this index. It
 * changes only if a key is added or removed. {@link IndexKeys} describes the LMDB keys. Each value is a {@linkplain
 * ChecksummedRecords checked record} that is empty, except that the last part of a long key contains the whole key. Not
 * thread-safe.
 */
final class KeyIndex {
    /** The number of keys that a conversion holds in memory. */
    private static final int CONVERSION_BATCH_KEYS = 256;

    private final LmdbEnvironment env;
    private final Dbi<ByteBuffer> table;
    private final LmdbEnvironment.KeyBuffer keyBuffer = new LmdbEnvironment.KeyBuffer();

    /** Whether this instance has written a long key, whose nested groups sort after all keys that follow. */
    private boolean hasNestedGroups;

    private long recordsScanned;

    KeyIndex(LmdbEnvironment env, Dbi<ByteBuffer> table) {
        this.env = env;
        this.table = table;
    }

    /** Translates key changes into the arguments of {@link #write}. */
    static KeyChangeListener keyChangeAdapter(BiConsumer<Bytes, @Nullable Bytes> sink) {
        return new KeyChangeListener() {
            @Override
            public void onKeyAdded(Bytes key) {
                sink.accept(key, encodeRecord(key));
            }

            @Override
            public void onKeyRemoved(Bytes key) {
                sink.accept(key, null);
            }
        };
    }

    private static Bytes encodeRecord(Bytes key) {
        return ChecksummedRecords.encode(IndexKeys.lastPartKey(key), LongKeys.isLong(key) ? key : Bytes.EMPTY);
    }

    /** Returns the key that a record stands for, an empty key for a link, or null if the record is corrupt. */
    static @Nullable Bytes keyOf(ByteBuffer lmdbKey, ByteBuffer record) {
        return keyOf(LmdbEnvironment.copyToBytes(lmdbKey), record);
    }

    private static @Nullable Bytes keyOf(Bytes stored, ByteBuffer record) {
        Bytes content = ChecksummedRecords.decode(stored, LmdbEnvironment.copyToBytes(record));
        if (content == null) {
            return null;
        }
        if (IndexKeys.isLink(stored)) {
            return Bytes.EMPTY;
        }
        Bytes key = content.isEmpty() ? stored : content;
        return stored.equals(
                        IndexKeys.isLegacyHashedKey(stored) ? LongKeys.legacyLmdbKey(key) : IndexKeys.lastPartKey(key))
                ? key
                : null;
    }

    private Bytes requireKeyOf(Bytes stored, ByteBuffer record) {
        Bytes key = keyOf(stored, record);
        if (key == null) {
            throw env.corruptionFailure("key " + stored + " of the key index", "its checksum is wrong");
        }
        return key;
    }

    /**
     * Stores the record of a key, or deletes the key if {@code record} is null. Both are idempotent.
     *
     * @param append whether the index contains only smaller keys, all written by this instance, which lets LMDB fill
     *     pages completely
     */
    void write(Txn<ByteBuffer> txn, Bytes key, @Nullable Bytes record, boolean append) {
        List<Bytes> path = IndexKeys.lmdbKeysOf(key);
        int last = path.size() - 1;
        if (record == null) {
            table.delete(txn, keyBuffer.of(path.get(last)));
            for (int i = last - 1; i >= 0 && isEmpty(txn, IndexKeys.linkedGroup(path.get(i))); i--) {
                table.delete(txn, keyBuffer.of(path.get(i)));
            }
            return;
        }
        hasNestedGroups |= last > 0;
        for (Bytes link : path.subList(0, last)) {
            if (!hasLmdbKey(txn, link)) {
                put(txn, link, ChecksummedRecords.encode(link, Bytes.EMPTY));
            }
        }
        if (append && !hasNestedGroups) {
            put(txn, key, record, PutFlags.MDB_APPEND);
        } else {
            put(txn, path.get(last), record);
        }
    }

    boolean hasNestedGroups() {
        return hasNestedGroups;
    }

    /** Returns the approximate number of pages that writing a key changes. A long key has a record for each part. */
    static int estimatePagesChanged(Bytes key) {
        return LongKeys.isLong(key) ? 2 + key.size() / LongKeys.PREFIX_BYTES : 1;
    }

    private void put(Txn<ByteBuffer> txn, Bytes lmdbKey, Bytes record, PutFlags... flags) {
        table.reserve(txn, keyBuffer.of(lmdbKey), record.size(), flags).put(record.asReadOnlyBuffer());
    }

    void add(Txn<ByteBuffer> txn, Bytes key) {
        write(txn, key, encodeRecord(key), false);
    }

    boolean contains(Txn<ByteBuffer> txn, Bytes key) {
        return IndexKeys.lmdbKeysOf(key).stream().allMatch(lmdbKey -> hasLmdbKey(txn, lmdbKey));
    }

    private boolean hasLmdbKey(Txn<ByteBuffer> txn, Bytes lmdbKey) {
        return table.get(txn, keyBuffer.of(lmdbKey)) != null;
    }

    private boolean isEmpty(Txn<ByteBuffer> txn, Bytes group) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            return !cursor.get(keyBuffer.of(group), GetOp.MDB_SET_RANGE)
                    || !LmdbEnvironment.copyToBytes(cursor.key()).startsWith(group);
        }
    }

    boolean isEmpty(Txn<ByteBuffer> txn) {
        return table.stat(txn).entries == 0;
    }

    void clear(Txn<ByteBuffer> txn) {
        table.drop(txn, false);
    }

    /**
     * Passes the keys with a prefix to the sink in ascending order, until the sink returns false.
     *
     * @param first the inclusive lower bound, which is not less than the prefix
     */
    void scan(Txn<ByteBuffer> txn, Bytes prefix, Bytes first, Predicate<Bytes> sink) {
        if (first.startsWith(prefix)) {
            scan(txn, IndexKeys.ROOT_GROUP, prefix, first, sink);
        }
    }

    /** Scans one group, and returns whether the sink accepts more. The bounds omit the parts that lead to the group. */
    private boolean scan(Txn<ByteBuffer> txn, Bytes group, Bytes prefix, Bytes first, Predicate<Bytes> sink) {
        Bytes wanted = IndexKeys.firstPartKey(group, prefix);
        Bytes start = IndexKeys.firstPartKey(group, first);
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            for (boolean found = seek(cursor, start); found; found = cursor.next()) {
                recordsScanned++;
                Bytes stored = LmdbEnvironment.copyToBytes(cursor.key());
                // Check even the record that ends the scan, because a corrupt key could end it too early.
                Bytes key = requireKeyOf(stored, cursor.val());
                requireOrder(stored, stored.compareTo(start) >= 0);
                if (!stored.startsWith(wanted)) {
                    break;
                }
                Bytes rest = stored.equals(start) ? IndexKeys.remainingParts(first) : Bytes.EMPTY;
                boolean more = IndexKeys.isLink(stored)
                        ? scan(txn, IndexKeys.linkedGroup(stored), IndexKeys.remainingParts(prefix), rest, sink)
                        : sink.test(key);
                if (!more) {
                    return false;
                }
            }
        }
        return true;
    }

    /**
     * Moves to the first record at or after {@code start}, and returns whether it exists. A corrupt key can misdirect LMDB's
     * search, so this also verifies the preceding record. Two intact neighbors around the start prove the position.
     */
    private boolean seek(Cursor<ByteBuffer> cursor, Bytes start) {
        boolean hasPredecessor = cursor.get(keyBuffer.of(start), GetOp.MDB_SET_RANGE) ? cursor.prev() : cursor.last();
        if (!hasPredecessor) {
            return cursor.first();
        }
        Bytes stored = LmdbEnvironment.copyToBytes(cursor.key());
        requireKeyOf(stored, cursor.val());
        requireOrder(stored, stored.compareTo(start) < 0);
        return cursor.next();
    }

    private void requireOrder(Bytes stored, boolean isInOrder) {
        if (!isInOrder) {
            throw env.corruptionFailure("key " + stored + " of the key index", "a search reached it out of order");
        }
    }

    long recordsScanned() {
        return recordsScanned;
    }

    /**
     * Moves the long keys that release 0.3.0 indexed by their hash into the trie. Each key moves within one transaction,
     * so the index stays complete, and an interrupted conversion continues at the next start.
     */
    void convertLegacyHashedKeys(LmdbEnvironment.SplitTransaction parts) {
        for (Bytes next = Bytes.wrap(new byte[1]); next != null; ) {
            List<Bytes> hashed = new ArrayList<>();
            try (Cursor<ByteBuffer> cursor = table.openCursor(parts.txn())) {
                boolean found = cursor.get(keyBuffer.of(next), GetOp.MDB_SET_RANGE);
                for (; found && hashed.size() < CONVERSION_BATCH_KEYS; found = cursor.next()) {
                    Bytes stored = LmdbEnvironment.copyToBytes(cursor.key());
                    if (IndexKeys.isLegacyHashedKey(stored)) {
                        hashed.add(requireKeyOf(stored, cursor.val()));
                    }
                }
                next = found ? LmdbEnvironment.copyToBytes(cursor.key()) : null;
            }
            for (Bytes key : hashed) {
                table.delete(parts.txn(), keyBuffer.of(LongKeys.legacyLmdbKey(key)));
                add(parts.txn(), key);
                parts.countWriteAndMaybeCommit(1 + IndexKeys.lmdbKeysOf(key).size(), key.size());
            }
        }
    }
}
