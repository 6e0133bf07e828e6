package io.pbft.checkpoint.nodelog;

import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.tree.TreeNode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds nodes and large values in a corrupt file that LMDB must not open. It ignores LMDB's structure and searches the
 * bytes for record headers, so corruption costs only the records that it touches. A client can write values that
 * resemble records. Their digests are computed, so they cannot pass for other content, and the work is bounded.
 */
public final class LogSalvage {
    private static final int PAGE_BYTES = 4096;
    private static final int SEARCH_CHUNK_BYTES = 4 << 20;
    private static final int RECORD_BYTES_MAX = LogRecord.HEADER_BYTES + LogRecord.PAYLOAD_BYTES_MAX;

    /** The search reads at most this multiple of the file's size as candidate records. */
    private static final int READ_BUDGET_FACTOR = 8;

    /** A block can have stale copies on free pages. */
    private static final int BLOCK_COPIES_MAX = 4;

    /** Receives the findings. */
    public interface Sink {
        /** Receives content that is stored in one piece. */
        void onContent(Digest digest, long offset, int size);

        /** Receives a node that {@link LogSalvage#patchedContent} can read. */
        void onPatch(Digest digest, long offset);
    }

    private record Node(Digest digest, Bytes content) {}

    private final IntegrityCheckReader file;
    private final int patchesMax;

    /** The file offsets of each block. */
    private final Map<Long, List<Long>> offsetsByBlock = new HashMap<>();

    private long[] patchOffsets = new long[16];
    private int patchCount;
    private long budgetBytesLeft;

    public LogSalvage(IntegrityCheckReader file, int patchesMax) {
        this.file = file;
        this.patchesMax = patchesMax;
    }

    /** Searches until the file ends or {@code stopped} returns true. */
    public void search(Sink sink, BooleanSupplier stopped) throws IOException {
        long size = file.size();
        budgetBytesLeft = READ_BUDGET_FACTOR * size;
        int at = 0;
        for (long start = 0;
                start < size && !stopped.getAsBoolean();
                start += SEARCH_CHUNK_BYTES, at -= SEARCH_CHUNK_BYTES) {
            ByteBuffer window = read(start, (int) Math.min(size - start, SEARCH_CHUNK_BYTES + RECORD_BYTES_MAX));
            while (at < Math.min(SEARCH_CHUNK_BYTES, window.limit()) && budgetBytesLeft > 0) {
                LogRecord record = LogRecord.read(window, at);
                at += record != null && salvageRecord(record, start + at, sink) ? record.encodedBytes() : 1;
            }
            at = Math.max(at, SEARCH_CHUNK_BYTES);
        }
        // A patch may precede its base in the file.
        for (int i = 0; i < patchCount && budgetBytesLeft > 0 && !stopped.getAsBoolean(); i++) {
            Node node = readPatched(patchOffsets[i]);
            if (node != null) {
                sink.onPatch(node.digest(), patchOffsets[i]);
            }
        }
        patchOffsets = new long[0];
    }

    /** Returns whether the record is known to be intact, in which case no other record starts inside it. */
    private boolean salvageRecord(LogRecord record, long offset, Sink sink) {
        budgetBytesLeft -= record.encodedBytes();
        byte[] payload = record.payload();
        if (record.kind() == LogRecord.KIND_PATCH) {
            addPatch(offset);
            return false;
        }
        if (record.kind() == LogRecord.KIND_BLOCK_HEADER) {
            return salvageBlock(record, offset);
        }
        int size = payload.length - record.linkCount() * StoredNode.LINK_BYTES;
        if (size <= 0) {
            return false;
        }
        Bytes content = Bytes.wrap(payload).view(0, size);
        Digest digest = record.kind() == LogRecord.KIND_VALUE ? TreeNode.digestOfValue(content) : Digest.of(content);
        sink.onContent(digest, offset + LogRecord.HEADER_BYTES, size);
        return LogRecord.checksum(payload, record.linkCount(), digest) == record.checksum();
    }

    private boolean salvageBlock(LogRecord record, long offset) {
        byte[] number = record.payload();
        if (number.length != Long.BYTES || LogRecord.checksum(number, 0, Digest.ZERO) != record.checksum()) {
            return false;
        }
        if (offsetsByBlock.size() < patchesMax) {
            List<Long> copies =
                    offsetsByBlock.computeIfAbsent(ByteBuffer.wrap(number).getLong(), block -> new ArrayList<>(1));
            if (copies.size() < BLOCK_COPIES_MAX) {
                copies.add(offset);
            }
        }
        return true;
    }

    private void addPatch(long offset) {
        if (patchCount < patchesMax) {
            if (patchCount == patchOffsets.length) {
                patchOffsets = Arrays.copyOf(patchOffsets, 2 * patchCount);
            }
            patchOffsets[patchCount++] = offset;
        }
    }

    /** Returns the content of the node whose patch is at {@code offset}, or null if it cannot be read. */
    public @Nullable Bytes patchedContent(long offset) throws IOException {
        Node node = readPatched(offset);
        return node == null ? null : node.content();
    }

    private @Nullable Node readPatched(long offset) throws IOException {
        LogRecord patch = readRecord(offset);
        long address = patch == null ? -1 : NodePatch.baseAddress(patch.payload());
        if (patch == null || address < 0) {
            return null;
        }
        Node found = null;
        for (long block : offsetsByBlock.getOrDefault(NodeLog.blockOf(address), List.of())) {
            LogRecord base = readRecord(block + NodeLog.offsetOf(address));
            byte[] body = base == null || base.kind() != LogRecord.KIND_NODE
                    ? new byte[0]
                    : NodePatch.apply(base.payload(), patch.payload());
            budgetBytesLeft -= body.length / READ_BUDGET_FACTOR;
            int size = body.length - patch.linkCount() * StoredNode.LINK_BYTES;
            if (size > 0) {
                Bytes content = Bytes.wrap(body).view(0, size);
                found = new Node(Digest.of(content), content);
                if (LogRecord.checksum(body, patch.linkCount(), found.digest()) == patch.checksum()) {
                    break;
                }
            }
        }
        return found;
    }

    /** Reads a node or patch. Most fit into the first attempt. */
    private @Nullable LogRecord readRecord(long offset) throws IOException {
        LogRecord record = LogRecord.read(read(offset, PAGE_BYTES), 0);
        return record != null ? record : LogRecord.read(read(offset, NodeLog.BLOCK_BYTES), 0);
    }

    /** Reads up to the end of the file, with zeros in place of unreadable pages. */
    private ByteBuffer read(long offset, int bytes) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(bytes);
        try {
            file.read(offset, in);
            return in.flip();
        } catch (IntegrityCheckReader.UnreadableException e) {
            in.clear();
            for (int at = 0; bytes > PAGE_BYTES && at < bytes; at += PAGE_BYTES) {
                in.put(at, read(offset + at, Math.min(PAGE_BYTES, bytes - at)).array());
            }
            return in;
        }
    }
}
