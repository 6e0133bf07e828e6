package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.lmdb.CheckedRecords;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.LongKeys;
import io.pbft.checkpoint.nodelog.KeyChanges;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.TreeSet;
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
 * changes only if a key is added or removed. Each value is a {@linkplain CheckedRecords checked record} that is empty, or
 * contains the full key if the key is {@linkplain LongKeys long}. Not thread-safe.
 */
final class KeyIndex {
    private final LmdbEnvironment env;
    private final Dbi<ByteBuffer> table;
    private final LmdbEnvironment.KeyBuffer buffer = new LmdbEnvironment.KeyBuffer();

    KeyIndex(LmdbEnvironment env, Dbi<ByteBuffer> table) {
        this.env = env;
        this.table = table;
    }

    /** Translates key changes into the arguments of {@link #write}. */
    static KeyChanges changes(BiConsumer<Bytes, @Nullable Bytes> sink) {
        return new KeyChanges() {
            @Override
            public void added(Bytes key) {
                sink.accept(LongKeys.lmdbKey(key), record(key));
            }

            @Override
            public void removed(Bytes key) {
                sink.accept(LongKeys.lmdbKey(key), null);
            }
        };
    }

    private static Bytes record(Bytes key) {
        return CheckedRecords.encode(LongKeys.lmdbKey(key), LongKeys.isLong(key) ? key : Bytes.EMPTY);
    }

    /** Returns the key that a record stands for, or null if the record is corrupt. */
    static @Nullable Bytes keyOf(ByteBuffer lmdbKey, ByteBuffer record) {
        Bytes stored = LmdbEnvironment.copy(lmdbKey);
        Bytes content = CheckedRecords.decode(stored, LmdbEnvironment.copy(record));
        if (content == null) {
            return null;
        }
        Bytes key = LongKeys.isLong(stored) ? content : stored;
        return LongKeys.lmdbKey(key).equals(stored) ? key : null;
    }

    /**
     * Stores a record, or deletes it if {@code record} is null.
     *
     * @param append whether the key sorts after all existing keys, which lets LMDB fill pages completely
     */
    void write(Txn<ByteBuffer> txn, Bytes lmdbKey, @Nullable Bytes record, boolean append) {
        if (record == null) {
            table.delete(txn, buffer.of(lmdbKey));
        } else if (append) {
            table.reserve(txn, buffer.of(lmdbKey), record.size(), PutFlags.MDB_APPEND)
                    .put(record.asReadOnlyBuffer());
        } else {
            table.reserve(txn, buffer.of(lmdbKey), record.size()).put(record.asReadOnlyBuffer());
        }
    }

    void add(Txn<ByteBuffer> txn, Bytes key) {
        write(txn, LongKeys.lmdbKey(key), record(key), false);
    }

    boolean contains(Txn<ByteBuffer> txn, Bytes key) {
        return table.get(txn, buffer.of(LongKeys.lmdbKey(key))) != null;
    }

    boolean isEmpty(Txn<ByteBuffer> txn) {
        return table.stat(txn).entries == 0;
    }

    void clear(Txn<ByteBuffer> txn) {
        table.drop(txn, false);
    }

    /** Passes keys to the sink in ascending order, starting at {@code first}, until the sink returns false. */
    void scan(Txn<ByteBuffer> txn, Bytes first, Predicate<Bytes> sink) {
        // Long keys with the same prefix are stored in hash order, so each such group is sorted in memory.
        TreeSet<Bytes> group = new TreeSet<>();
        Bytes groupPrefix = Bytes.EMPTY;
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            Bytes start = LongKeys.isLong(first) ? first.view(0, LongKeys.PREFIX_BYTES) : first;
            for (boolean found = cursor.get(buffer.of(start), GetOp.MDB_SET_RANGE); found; found = cursor.next()) {
                Bytes key = keyOf(cursor.key(), cursor.val());
                if (key == null) {
                    throw env.damaged(
                            "key " + LmdbEnvironment.copy(cursor.key()) + " of the key index", "its checksum is wrong");
                }
                boolean inGroup = LongKeys.isLong(key) && key.startsWith(groupPrefix);
                if (!inGroup && !drain(group, first, sink)) {
                    return;
                }
                if (LongKeys.isLong(key)) {
                    groupPrefix = key.view(0, LongKeys.PREFIX_BYTES);
                    group.add(key);
                } else if (key.compareTo(first) >= 0 && !sink.test(key)) {
                    return;
                }
            }
        }
        drain(group, first, sink);
    }

    private static boolean drain(TreeSet<Bytes> group, Bytes first, Predicate<Bytes> sink) {
        for (Bytes key; (key = group.pollFirst()) != null; ) {
            if (key.compareTo(first) >= 0 && !sink.test(key)) {
                return false;
            }
        }
        return true;
    }
}
