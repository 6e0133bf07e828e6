package io.pbft.checkpoint.legacy;

import io.pbft.checkpoint.lmdb.LmdbEnvironment;
import io.pbft.checkpoint.lmdb.PageSalvage;
import io.pbft.checkpoint.nodelog.LogSalvage;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.nio.ByteBuffer;

/**
 * Finds the nodes and large values among the records of a corrupt {@link Format1State}. The form of a key identifies
 * its table. The staging table is the same in the current format, so this also finds its nodes.
 */
public final class Format1Salvage implements PageSalvage.RecordSink {
    /** The maximum value size, plus space for the checksum and a long key with its length. */
    public static final int RECORD_BYTES_MAX = StateTree.VALUE_BYTES_MAX + (8 << 10);

    private final LogSalvage.Sink sink;

    public Format1Salvage(LogSalvage.Sink sink) {
        this.sink = sink;
    }

    @Override
    public void accept(ByteBuffer lmdbKey, ByteBuffer value, long at) {
        Bytes key = LmdbEnvironment.copyToBytes(lmdbKey);
        // Undo records and the blocks of the current format have keys that start with a small number.
        boolean numbered = key.size() >= Long.BYTES && key.get(0) == 0 && key.get(1) == 0;
        if (key.startsWith(Format1State.NODE_PREFIX)) {
            salvageNode(key, LmdbEnvironment.copyToBytes(value), 0, at);
        } else if (!numbered) {
            salvageEntry(key, LmdbEnvironment.copyToBytes(value), 0, at);
        } else if (key.size() > Long.BYTES) {
            Bytes rest = key.view(Long.BYTES + 1, key.size());
            if (key.get(Long.BYTES) == Format1State.UNDO_NODE) {
                salvageNode(rest, LmdbEnvironment.copyToBytes(value), Format1State.UNDO_HEADER_BYTES, at);
            } else {
                salvageEntry(rest, LmdbEnvironment.copyToBytes(value), Format1State.UNDO_HEADER_BYTES, at);
            }
        }
    }

    private void salvageNode(Bytes path, Bytes record, int skipped, long at) {
        if (record.size() > skipped) {
            Bytes content = record.view(skipped, record.size());
            Digest digest = StateTree.isValuePath(path) ? TreeNode.digestOfValue(content) : Digest.of(content);
            sink.onContent(digest, at + skipped, content.size());
        }
    }

    /** Takes only large values, because the tree's leaves contain the small ones. */
    private void salvageEntry(Bytes key, Bytes record, int skipped, long at) {
        int header = skipped + Integer.BYTES;
        if (LongKeys.isLong(key) && record.size() >= header + Integer.BYTES) {
            header += Short.BYTES + (record.getInt(header) >>> Short.SIZE);
        }
        int size = record.size() - header;
        if (size > StateTree.INLINE_VALUE_BYTES_MAX && size <= StateTree.VALUE_BYTES_MAX) {
            sink.onContent(TreeNode.digestOfValue(record.view(header, record.size())), at + header, size);
        }
    }
}
