package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.io.IntegrityCheckReader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.function.BooleanSupplier;

/**
 * Salvages records from a corrupt LMDB file that {@link LmdbFileCheck} rejected and that LMDB must not open. It ignores the
 * tree structure and reads every page, including free ones, and every record in each leaf. A record may be corrupt,
 * stale, or part of a value that resembles a leaf, so callers must verify it against a known digest.
 *
 * <p><b>Bounds.</b> All reads stay inside the file. A client could write values that resemble leaves, so each page
 * yields at most its own size in bytes, and each run of overflow pages is read once. Single use and not thread-safe.
 */
public final class PageSalvage {
    /** The range of possible LMDB page sizes. */
    private static final int PAGE_BYTES_MIN = 512;

    private static final int PAGE_BYTES_MAX = 65_536;

    /** The number of pages sampled to determine the page size. */
    private static final int SAMPLED_PAGES = 256;

    private static final int NODE_HEADER_BYTES = 8;

    /** Receives the salvaged records. */
    public interface RecordSink {
        /**
         * Receives one record. Both buffers are valid only during the call.
         *
         * @param at the file offset of the value, which is stored contiguously
         */
        void accept(ByteBuffer key, ByteBuffer value, long at);
    }

    private final IntegrityCheckReader file;
    private final int valueBytesMax;
    private final BitSet visitedOverflowPages = new BitSet();
    private int pageBytes;
    private long unreadablePageCount;

    /** Creates a reader that skips values larger than {@code valueBytesMax}. */
    public PageSalvage(IntegrityCheckReader file, int valueBytesMax) {
        this.file = file;
        this.valueBytesMax = valueBytesMax;
    }

    /** Returns the number of pages that could not be read. */
    public long unreadablePageCount() {
        return unreadablePageCount;
    }

    /** Passes every record to the sink, until the file ends or {@code stopped} returns true. */
    public void forEach(RecordSink sink, BooleanSupplier stopped) throws IOException {
        pageBytes = inferPageSize();
        long pages = Math.min(file.size() / pageBytes, Integer.MAX_VALUE);
        for (long number = 0; number < pages && !stopped.getAsBoolean(); number++) {
            ByteBuffer page = read(number * pageBytes, pageBytes);
            if (page.remaining() == pageBytes && isLeaf(page, number)) {
                forEach(page, number, pages, sink);
            }
        }
    }

    /** Infers the page size from the page numbers in the page headers, because the meta pages may be corrupt. */
    private int inferPageSize() throws IOException {
        int best = PAGE_BYTES_MIN;
        int mostRight = -1;
        for (int size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) {
            long pages = file.size() / size;
            int right = 0;
            for (int i = 0; i < SAMPLED_PAGES; i++) {
                long number = 1 + i * Math.max(1, pages / SAMPLED_PAGES);
                ByteBuffer head = number < pages ? read(number * size, Long.BYTES) : ByteBuffer.allocate(0);
                right += head.remaining() == Long.BYTES && head.getLong(0) == number ? 1 : 0;
            }
            if (right > mostRight) {
                best = size;
                mostRight = right;
            }
        }
        return best;
    }

    /** Accepts a page based on either its kind or its number, because one of the two may be corrupt. */
    private static boolean isLeaf(ByteBuffer page, long number) {
        int kind = page.getShort(10);
        boolean isOther = kind == LmdbPage.BRANCH_FLAG || kind == LmdbPage.OVERFLOW_FLAG || kind == LmdbPage.META_FLAG;
        return kind == LmdbPage.LEAF_FLAG || (page.getLong(0) == number && !isOther);
    }

    private void forEach(ByteBuffer page, long number, long pages, RecordSink sink) throws IOException {
        int bytesLeft = pageBytes;
        // Read offsets up to the first node, because the bounds in the page header may be corrupt.
        int end = pageBytes;
        for (int at = LmdbPage.HEADER_BYTES; at + 2 <= end && bytesLeft > 0; at += 2) {
            int node = page.getShort(at) & 0xffff;
            int keyAt = node + NODE_HEADER_BYTES;
            if (node < at + 2 || keyAt > pageBytes) {
                continue;
            }
            int size = page.getInt(node);
            boolean big = (page.getShort(node + 4) & LmdbPage.NODE_OVERFLOW_FLAG) != 0;
            int valueAt = keyAt + (page.getShort(node + 6) & 0xffff);
            boolean isInside = size >= 0 && valueAt + (big ? Long.BYTES : (long) size) <= pageBytes;
            if (valueAt == keyAt || !isInside || size > valueBytesMax) {
                continue;
            }
            end = Math.min(end, node);
            ByteBuffer key = page.slice(keyAt, valueAt - keyAt);
            bytesLeft -= NODE_HEADER_BYTES + key.remaining() + (big ? Long.BYTES : size);
            if (!big) {
                sink.accept(key, page.slice(valueAt, size), number * pageBytes + valueAt);
            } else {
                salvageOverflow(key, page.getLong(valueAt), size, pages, sink);
            }
        }
    }

    private void salvageOverflow(ByteBuffer key, long first, int size, long pages, RecordSink sink) throws IOException {
        if (first < 2 || first >= pages || visitedOverflowPages.get((int) first)) {
            return;
        }
        long at = first * pageBytes;
        ByteBuffer run = read(at, LmdbPage.HEADER_BYTES + size);
        boolean isThere = run.remaining() == LmdbPage.HEADER_BYTES + size
                && (run.getLong(0) == first || run.getShort(10) == LmdbPage.OVERFLOW_FLAG);
        if (isThere) {
            visitedOverflowPages.set((int) first);
            sink.accept(key, run.slice(LmdbPage.HEADER_BYTES, size), at + LmdbPage.HEADER_BYTES);
        }
    }

    /** Reads up to the end of the file. Returns an empty buffer if the read fails. */
    private ByteBuffer read(long offset, int bytes) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
        try {
            file.read(offset, in);
            return in.flip();
        } catch (IntegrityCheckReader.UnreadableException e) {
            unreadablePageCount++;
            return ByteBuffer.allocate(0);
        }
    }
}
