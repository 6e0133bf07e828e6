package io.pbft.checkpoint.nodelog;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Txn;

/** Reads records from the {@link NodeLog}. It is valid as long as its transaction, which must be read-only. */
final class LogReader {
    /** Looking up a block in LMDB costs more than reading a node from it. */
    private static final int CACHED_BLOCKS = 4096;

    private final NodeLog log;
    private final Txn<ByteBuffer> txn;
    private final long[] cachedBlockNumbers = new long[CACHED_BLOCKS];
    private final @Nullable ByteBuffer[] cachedBlocks = new ByteBuffer[CACHED_BLOCKS];

    LogReader(NodeLog log, Txn<ByteBuffer> txn) {
        this.log = log;
        this.txn = txn;
    }

    private @Nullable LogRecord record(long address) {
        long number = NodeLog.blockOf(address);
        int slot = (int) (number % CACHED_BLOCKS);
        if (cachedBlockNumbers[slot] != number) {
            cachedBlocks[slot] = log.readBlock(txn, number);
            cachedBlockNumbers[slot] = number;
        }
        ByteBuffer block = cachedBlocks[slot];
        return block == null ? null : LogRecord.read(block, NodeLog.offsetOf(address));
    }

    /** Returns the node with this digest, or null if it is missing or corrupt. */
    @Nullable
    StoredNode node(long address, Digest digest) {
        LogRecord record = record(address);
        StoredNode node = record == null ? null : node(address, record);
        return record != null
                        && node != null
                        && LogRecord.checksum(node.body(), node.linkCount(), digest) == record.checksum()
                ? node
                : null;
    }

    /** Returns what remains of a corrupt node's body, or null. */
    byte @Nullable [] unverifiedBody(long address) {
        LogRecord record = record(address);
        StoredNode node = record == null ? null : node(address, record);
        return node == null ? null : node.body();
    }

    private @Nullable StoredNode node(long address, LogRecord record) {
        if (record.kind() == LogRecord.KIND_NODE) {
            return new StoredNode(
                    record.payload(),
                    record.linkCount(),
                    new StoredNode.BaseRecord(address, record.payload(), record.linkCount()));
        }
        long baseAddress = NodePatch.baseAddress(record.payload());
        LogRecord base = record.kind() == LogRecord.KIND_PATCH && baseAddress >= 0 ? record(baseAddress) : null;
        if (base == null || base.kind() != LogRecord.KIND_NODE) {
            return null;
        }
        return new StoredNode(
                NodePatch.apply(base.payload(), record.payload()),
                record.linkCount(),
                new StoredNode.BaseRecord(baseAddress, base.payload(), base.linkCount()));
    }

    /** Returns the large value with this digest, or null if it is missing or corrupt. */
    @Nullable
    Bytes value(long address, Digest digest) {
        LogRecord record = record(address);
        return record != null
                        && record.kind() == LogRecord.KIND_VALUE
                        && LogRecord.checksum(record.payload(), 0, digest) == record.checksum()
                ? Bytes.wrap(record.payload())
                : null;
    }
}
