package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.crypto.Bytes;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Cursor;
import org.lmdbjava.Dbi;
import org.lmdbjava.GetOp;
import org.lmdbjava.PutFlags;
import org.lmdbjava.SeekOp;
import org.lmdbjava.Txn;

/**
 * The LMDB table that holds the log: block number (8) to a sequence of {@link LogRecord}s.
 *
 * <p>A block has at most 64 KiB, unless it holds one larger record. LMDB stores it in consecutive pages and never
 * rewrites it, so the bytes written follow the size of the records and not the number of changed keys. The
 * <em>address</em> of a record is its block number followed by a 16-bit offset. Keeping the log in LMDB makes a
 * checkpoint atomic, and protects readers in other processes from the reuse of space. Block numbers have gaps,
 * because a {@link UnusedBlockSweep} deletes unused blocks anywhere.
 */
public final class NodeLog {
    /** With LMDB's header, a full block fills its pages exactly. */
    static final int BLOCK_BYTES = (64 << 10) - 16;

    private static final int OFFSET_BITS = 16;

    private final Dbi<ByteBuffer> table;
    private final ByteBuffer keyBuffer = ByteBuffer.allocateDirect(Long.BYTES);

    public NodeLog(Dbi<ByteBuffer> table) {
        this.table = table;
    }

    static long address(long block, int offset) {
        return block << OFFSET_BITS | offset;
    }

    static long blockOf(long address) {
        return address >>> OFFSET_BITS;
    }

    static int offsetOf(long address) {
        return (char) address;
    }

    private ByteBuffer key(long block) {
        return keyBuffer.putLong(0, block);
    }

    public @Nullable ByteBuffer readBlock(Txn<ByteBuffer> txn, long block) {
        return table.get(txn, key(block));
    }

    void append(Txn<ByteBuffer> txn, long block, ByteBuffer content) {
        table.reserve(txn, key(block), content.remaining(), PutFlags.MDB_APPEND).put(content);
    }

    /** Writes a block to new pages, if it still exists. This corrects the disk if the page cache is intact. */
    public void rewriteBlock(Txn<ByteBuffer> txn, long block) {
        ByteBuffer stored = readBlock(txn, block);
        if (stored != null) {
            Bytes content = LmdbEnvironment.copyToBytes(stored);
            table.reserve(txn, key(block), content.size()).put(content.asReadOnlyBuffer());
        }
    }

    /** Returns the number of the next block. The first block is 1, so no record has the address 0. */
    public long nextBlock(Txn<ByteBuffer> txn) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            return cursor.seek(SeekOp.MDB_LAST) ? cursor.key().getLong(0) + 1 : 1;
        }
    }

    /** Deletes the blocks before {@code block}. LMDB reuses their pages once no reader can see them. */
    public void deleteBlocksBefore(Txn<ByteBuffer> txn, long block) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            while (cursor.seek(SeekOp.MDB_FIRST) && cursor.key().getLong(0) < block) {
                cursor.delete();
            }
        }
    }

    /** Deletes the blocks after the one that contains {@code address}, and returns whether there were any. */
    public boolean deleteBlocksAfter(Txn<ByteBuffer> txn, long address) {
        boolean dropped = false;
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            while (cursor.seek(SeekOp.MDB_LAST) && cursor.key().getLong(0) > blockOf(address)) {
                cursor.delete();
                dropped = true;
            }
        }
        return dropped;
    }

    /** Returns the first existing block at or after {@code block}, or {@code block} if there is none. */
    long firstBlockFrom(Txn<ByteBuffer> txn, long block) {
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            return cursor.get(key(block), GetOp.MDB_SET_RANGE) ? cursor.key().getLong(0) : block;
        }
    }

    void deleteBlock(Txn<ByteBuffer> txn, long block) {
        table.delete(txn, key(block));
    }

    /** Returns the size of the log's pages. */
    public long sizeBytes(Txn<ByteBuffer> txn) {
        return LmdbEnvironment.tableBytes(txn, table);
    }

    /** Returns the number that follows about {@code bytes} of blocks, counted from the block {@code first}. */
    public long blockAfterBytes(Txn<ByteBuffer> txn, long first, long bytes) {
        long end = first;
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            long left = bytes;
            for (boolean found = cursor.get(key(first), GetOp.MDB_SET_RANGE);
                    found && left > 0;
                    found = cursor.next()) {
                left -= cursor.val().remaining();
                end = cursor.key().getLong(0) + 1;
            }
        }
        return end;
    }

    /** Selects the blocks that the next checkpoint cleans. See {@link CleaningPolicy#bytesToFree} for the sizes. */
    public CleaningPolicy planCleaning(
            Txn<ByteBuffer> txn, NodeRef root, long liveBytes, long changedBytes, long nodeBytes) {
        long logBytes = sizeBytes(txn);
        try (Cursor<ByteBuffer> cursor = table.openCursor(txn)) {
            // Only earlier checkpoints need these blocks.
            for (boolean found = cursor.seek(SeekOp.MDB_FIRST);
                    found && cursor.key().getLong(0) < root.oldestBlock();
                    found = cursor.next()) {
                logBytes -= cursor.val().remaining();
            }
        }
        long next = nextBlock(txn);
        long bytes = Math.max(
                CleaningPolicy.bytesToFree(logBytes, liveBytes, changedBytes, nodeBytes),
                CleaningPolicy.agedBytesToFree(next - root.oldestBlock(), changedBytes));
        return CleaningPolicy.cleaningBefore(blockAfterBytes(txn, root.oldestBlock(), bytes), next);
    }
}
