package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedSet;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.GetOp;
import org.lmdbjava.PutFlags;
import org.lmdbjava.SeekOp;
import org.lmdbjava.Txn;

/**
 * Stores the records that recent steps overwrote, so that earlier checkpoints can be read and restored. A step is a
 * checkpoint or a rollback. Its undo records are written in the same transaction as the step, so a crash cannot
 * separate them. Their size is proportional to the changes, and they are deleted once a later checkpoint is stable.
 *
 * <pre>
 * former   step (8) 00         -> CRC-32C, 01, seq (8) and root (32) of the checkpoints before and after the step,
 *                                 number of undo records (8)
 *          step (8) 01 place   -> CRC-32C, 00 if there was no entry, or 01 and its record
 *          step (8) 02 path    -> CRC-32C, 00 if there was no node, or 01 and its content
 * </pre>
 *
 * <p>For example, if the last step is 7, a read of an entry as it was before step 5 returns the first match among the
 * undo records of steps 5, 6 and 7 and the current entry.
 *
 * <p>An older version that does not know this table does not update it. The last step names the checkpoint that it
 * created, so the table is stale if that is not the current checkpoint.
 *
 * <p>Not thread-safe.
 */
final class UndoLog {
    private static final byte HEAD = 0;
    static final byte ENTRY = 1;
    static final byte NODE = 2;

    private static final byte ABSENT = 0;
    private static final byte PRESENT = 1;

    /** A transition between two checkpoints, with its number of undo records. */
    private record Step(StateTables.Head before, StateTables.Head after, long records) {
        private static final int BYTES = 2 * StateTables.Head.BYTES + Long.BYTES;

        static Step read(ByteBuffer in) {
            Bytes content = LmdbEnvironment.copy(in);
            return new Step(
                    StateTables.Head.read(content),
                    StateTables.Head.read(content.slice(StateTables.Head.BYTES, BYTES)),
                    content.asReadOnlyBuffer().getLong(2 * StateTables.Head.BYTES));
        }

        ByteBuffer encode() {
            return ByteBuffer.allocate(BYTES)
                    .put(before.encode().asReadOnlyBuffer())
                    .put(after.encode().asReadOnlyBuffer())
                    .putLong(records)
                    .flip();
        }
    }

    /**
     * A readable checkpoint.
     *
     * @param step the step that created it. The undo records of later steps reconstruct it
     */
    record Version(long step, StateTables.Head head) {}

    /** An overwritten record, which is null if the key did not exist. */
    record Former(@Nullable ByteBuffer record) {}

    /** Receives overwritten records. A null record means that the key did not exist. */
    interface Sink {
        void take(byte kind, Bytes place, @Nullable Bytes record);
    }

    private final StateTables.Databases databases;
    private final Dbi<ByteBuffer> table;
    private final LmdbEnvironment.KeyBuffer buffer = new LmdbEnvironment.KeyBuffer();

    UndoLog(StateTables.Databases databases) {
        this.databases = databases;
        this.table = databases.former();
    }

    /** The size of an undo record's header: the checksum and the presence flag. */
    static final int RECORD_HEAD_BYTES = Integer.BYTES + 1;

    /** Recognizes a key of this table. Only its keys start with a step number, whose high bytes are zero. */
    static boolean isKey(Bytes key) {
        return key.size() > Long.BYTES && key.get(0) == 0 && key.get(1) == 0;
    }

    static boolean isNode(Bytes key) {
        return key.get(Long.BYTES) == NODE;
    }

    /** Extracts the entry's LMDB key or the node's path from an undo key. */
    static Bytes place(Bytes key) {
        return key.slice(Long.BYTES + 1, key.size());
    }

    private static Bytes key(long step, byte kind, Bytes place) {
        return Bytes.wrap(ByteBuffer.allocate(Long.BYTES + 1 + place.size())
                .putLong(step)
                .put(kind)
                .put(place.asReadOnlyBuffer())
                .array());
    }

    /**
     * Saves the records that a step overwrites.
     *
     * @param txn the step's write transaction
     * @param old a snapshot from before the step
     * @param entries the LMDB keys of the changed entries
     * @param nodes the paths of the changed nodes
     */
    void keep(
            Txn<ByteBuffer> txn,
            Txn<ByteBuffer> old,
            StateTables.Head before,
            StateTables.Head after,
            SortedSet<Bytes> entries,
            SortedSet<Bytes> nodes) {
        long step = last(old) + 1;
        Step made = new Step(before, after, (long) entries.size() + nodes.size());
        put(txn, key(step, HEAD, Bytes.EMPTY), made.encode());
        entries.forEach(
                place -> put(txn, key(step, ENTRY, place), databases.entries().get(old, buffer.of(place))));
        nodes.forEach(path ->
                put(txn, key(step, NODE, path), databases.nodes().get(old, buffer.of(StateTables.nodeKey(path)))));
    }

    /** Appends a record. Keys are written in ascending order. */
    private void put(Txn<ByteBuffer> txn, Bytes key, @Nullable ByteBuffer former) {
        byte present = former == null ? ABSENT : PRESENT;
        ByteBuffer content = former == null ? ByteBuffer.allocate(0) : former;
        ByteBuffer record =
                table.reserve(txn, buffer.of(key), Integer.BYTES + 1 + content.remaining(), PutFlags.MDB_APPEND);
        record.putInt(checksum(key, present, content)).put(present).put(content.duplicate());
    }

    private static int checksum(Bytes key, byte present, ByteBuffer content) {
        CRC32C crc = new CRC32C();
        key.addTo(crc);
        crc.update(present);
        crc.update(content.duplicate());
        return (int) crc.getValue();
    }

    private Former checked(Bytes key, ByteBuffer record) {
        ByteBuffer in = record.duplicate();
        if (in.remaining() <= Integer.BYTES) {
            throw damaged("a record ends early");
        }
        int checksum = in.getInt();
        byte present = in.get();
        if (checksum != checksum(key, present, in)) {
            throw damaged("a checksum is wrong");
        }
        return new Former(present == PRESENT ? in.slice() : null);
    }

    private StorageFailure damaged(String how) {
        return databases.env().damaged("the undo log of earlier checkpoints", how);
    }

    /** Returns the record that a step overwrote, or null if the step did not write this key. */
    @Nullable
    Former find(Txn<ByteBuffer> txn, long step, byte kind, Bytes place) {
        Bytes key = key(step, kind, place);
        ByteBuffer record = table.get(txn, buffer.of(key));
        return record == null ? null : checked(key, record);
    }

    /** Returns the last step, or 0 if there is none. */
    long last(Txn<ByteBuffer> txn) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            return cursor.seek(SeekOp.MDB_LAST) ? cursor.key().getLong(0) : 0;
        }
    }

    private @Nullable Step step(Txn<ByteBuffer> txn, long number) {
        Former found = find(txn, number, HEAD, Bytes.EMPTY);
        return found == null || found.record() == null ? null : Step.read(found.record());
    }

    private @Nullable Step stepWhereWhole(Txn<ByteBuffer> txn, long number) {
        try {
            return step(txn, number);
        } catch (StorageFailure damage) {
            return null;
        }
    }

    /**
     * Returns the readable checkpoints in creation order, ending with the current one. A corrupt step only hides the
     * checkpoints before it, because the current state does not depend on this table.
     *
     * @param head the current checkpoint
     */
    List<Version> versions(Txn<ByteBuffer> txn, StateTables.Head head) {
        List<Version> versions = new ArrayList<>();
        StateTables.Head next = head;
        long number = last(txn);
        while (true) {
            versions.add(new Version(number, next));
            Step step = number == 0 ? null : stepWhereWhole(txn, number);
            if (step == null || !step.after().equals(next)) {
                Collections.reverse(versions);
                return versions;
            }
            next = step.before();
            number--;
        }
    }

    /** Passes all undo records of a step to the sink. */
    void forEach(Txn<ByteBuffer> txn, long number, Sink sink) {
        Step step = step(txn, number);
        long left = step == null ? -1 : step.records();
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            boolean found = cursor.get(buffer.of(key(number, ENTRY, Bytes.EMPTY)), GetOp.MDB_SET_RANGE);
            while (found && cursor.key().getLong(0) == number) {
                Bytes key = LmdbEnvironment.copy(cursor.key());
                ByteBuffer record = checked(key, cursor.val()).record();
                sink.take(key.get(Long.BYTES), place(key), record == null ? null : LmdbEnvironment.copy(record));
                left--;
                found = cursor.next();
            }
        }
        if (left != 0) {
            throw damaged("records are missing");
        }
    }

    /** Discards the versions before the one that {@code step} created. */
    void dropUpTo(Txn<ByteBuffer> txn, long step) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            boolean found = cursor.seek(SeekOp.MDB_FIRST);
            while (found && cursor.key().getLong(0) <= step) {
                cursor.delete();
                found = cursor.next();
            }
        }
    }

    void clear(Txn<ByteBuffer> txn) {
        table.drop(txn, false);
    }
}
