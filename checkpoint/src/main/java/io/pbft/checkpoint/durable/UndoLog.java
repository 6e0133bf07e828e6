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
 * What the state's last steps wrote over: by it earlier checkpoints are read, and gone back to. A step is a checkpoint, or a
 * way back to an earlier one. What it writes over is written in its own transaction, so that no crash parts the two. It
 * costs what has changed, not what the state holds, and goes once a later checkpoint is stable.
 *
 * <pre>
 *   former   step (8) 00         -> CRC-32C, 01, the checkpoint before it and the one it made: seq (8), root (32) of each;
 *                                   how many records follow (8)
 *            step (8) 01 place   -> CRC-32C, 00: there was no entry, or 01 and its record
 *            step (8) 02 path    -> CRC-32C, 00: there was no node, or 01 and its content
 * </pre>
 *
 * <p>An entry as it was before step 5, where step 7 was the last, is the first that is found of: what 5 wrote over, what 6
 * did, what 7 did, what stands there now.
 *
 * <p>A program that does not know of this table goes on without it. The last step says which checkpoint it made, and where that
 * is not the one that the state stands at, the table is of the past.
 *
 * <p>One thread's.
 */
final class UndoLog {
    private static final byte HEAD = 0;
    static final byte ENTRY = 1;
    static final byte NODE = 2;

    private static final byte ABSENT = 0;
    private static final byte PRESENT = 1;

    /** A step, from one checkpoint to another, with the number of records that it wrote over. */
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
     * A checkpoint that can be read.
     *
     * @param step the one that made it: what later ones wrote over belongs to it
     */
    record Version(long step, StateTables.Head head) {}

    /**
     * What a step wrote over.
     *
     * @param record null: there was nothing
     */
    record Former(@Nullable ByteBuffer record) {}

    /** Takes what stood at a place; null: nothing. */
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

    /** Before a record that was written over: its checksum, and whether there was one. */
    static final int RECORD_HEAD_BYTES = Integer.BYTES + 1;

    /** Whether it is this table's, where that is not known: no other has one that begins with a number of so few bits. */
    static boolean isKey(Bytes key) {
        return key.size() > Long.BYTES && key.get(0) == 0 && key.get(1) == 0;
    }

    static boolean isNode(Bytes key) {
        return key.get(Long.BYTES) == NODE;
    }

    /** The place or the path in a key. */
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
     * Keeps what a step writes over.
     *
     * @param txn the one that writes it
     * @param old shows what stood there before
     * @param entries the places of the entries that it changes
     * @param nodes the paths of the nodes that it changes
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

    /** Keys only grow: what is written is the last. */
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
        return databases.env().damaged("what it keeps of earlier checkpoints", how);
    }

    /** What a step wrote over at a place; null: it did not write there. */
    @Nullable
    Former find(Txn<ByteBuffer> txn, long step, byte kind, Bytes place) {
        Bytes key = key(step, kind, place);
        ByteBuffer record = table.get(txn, buffer.of(key));
        return record == null ? null : checked(key, record);
    }

    /** The last step; 0 where there is none. */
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
     * The checkpoints that can be read, in the order in which they were made: the last is the one that the state stands at. A
     * damaged step ends the way back, and nothing else: the state itself does not depend on it.
     *
     * @param head of the last one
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

    /** Hands over all that a step wrote over. */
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
            throw damaged("some of it is missing");
        }
    }

    /** Forgets what came before the version that {@code step} made. */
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
