package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Appends records to the {@link NodeLog}. Call {@link #flush} after the last one. The blocks may be committed in
 * several transactions, because they have no effect until a checkpoint references them.
 */
public final class LogWriter {
    /** The live size of the tree without entries. */
    public static final long EMPTY_TREE_BYTES = StoredNode.leaf(List.of()).liveBytes();

    private static final int BLOCK_HEADER_BYTES = LogRecord.HEADER_BYTES + Long.BYTES;

    private final NodeLog log;
    private final LmdbEnvironment.SplitTransaction transaction;
    private final ByteBuffer defaultBuffer = ByteBuffer.allocate(NodeLog.BLOCK_BYTES);
    private ByteBuffer buffer = defaultBuffer;
    private long currentBlock;
    private long hashedBytes;

    public LogWriter(NodeLog log, LmdbEnvironment.SplitTransaction transaction) {
        this.log = log;
        this.transaction = transaction;
        this.currentBlock = log.nextBlock(transaction.txn());
    }

    /** Appends the tree without entries. */
    public NodeRef appendEmptyTree() {
        return append(StoredNode.leaf(List.of()), null);
    }

    /** Appends a node, as a patch to {@code base} if that is given and the patch is small. */
    NodeRef append(StoredNode node, StoredNode.@Nullable BaseRecord base) {
        Bytes content = node.contentWithoutLinks();
        hashedBytes += content.size();
        return append(node, base, Digest.of(content));
    }

    /** Appends a node whose digest is known. */
    NodeRef append(StoredNode node, StoredNode.@Nullable BaseRecord base, Digest digest) {
        int checksum = LogRecord.checksum(node.body(), node.linkCount(), digest);
        byte[] patch = base == null ? null : NodePatch.diff(base, node);
        if (base != null && patch != null) {
            long address = append(new LogRecord(LogRecord.KIND_PATCH, node.linkCount(), checksum, patch));
            return new NodeRef(address, node.oldestBlockGivenBase(base.address()), node.entryCount(), digest);
        }
        long address = append(new LogRecord(LogRecord.KIND_NODE, node.linkCount(), checksum, node.body()));
        return new NodeRef(address, node.oldestBlockGivenBase(address), node.entryCount(), digest);
    }

    /** Appends the value of an entry if it is too large for the leaf, and returns the entry with its address. */
    EncodedLeafEntry appendValueIfLarge(EncodedLeafEntry item, Bytes value) {
        return item.isLargeValue() ? item.withValueAddress(appendValue(value, item.valueDigest())) : item;
    }

    /** Appends a large value and returns its address. */
    long appendValue(Bytes value, Digest digest) {
        byte[] payload = value.toByteArray();
        return append(new LogRecord(LogRecord.KIND_VALUE, 0, LogRecord.checksum(payload, 0, digest), payload));
    }

    private long append(LogRecord record) {
        if (record.encodedBytes() > buffer.remaining()) {
            flush();
        }
        if (buffer.position() == 0) {
            int needed = BLOCK_HEADER_BYTES + record.encodedBytes();
            buffer = needed > defaultBuffer.capacity() ? ByteBuffer.allocate(needed) : defaultBuffer;
            byte[] number =
                    ByteBuffer.allocate(Long.BYTES).putLong(currentBlock).array();
            new LogRecord(LogRecord.KIND_BLOCK_HEADER, 0, LogRecord.checksum(number, 0, Digest.ZERO), number)
                    .write(buffer);
        }
        long address = NodeLog.address(currentBlock, buffer.position());
        record.write(buffer);
        return address;
    }

    /** Returns the size of the nodes that this writer has hashed. */
    long hashedBytes() {
        return hashedBytes;
    }

    /** Returns the block that the next record may go to. */
    long currentBlock() {
        return currentBlock;
    }

    /** Ends the current block. */
    public void flush() {
        int bytes = buffer.position();
        if (bytes > 0) {
            log.append(transaction.txn(), currentBlock++, buffer.flip());
            buffer = defaultBuffer.clear();
            transaction.countWriteAndMaybeCommit(0, bytes);
        }
    }
}
