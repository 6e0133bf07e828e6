package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.io.CheckedFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.function.BooleanSupplier;

/**
 * Reads what is left in a damaged LMDB file, which {@link LmdbPages} has refused and LMDB must not open. It trusts no
 * page about the others: it reads the file page by page, unused pages too, and of each leaf every record inside of it.
 * A record may be wrong, or old, or part of a value that only looks like a leaf. So it is of use only to those who know
 * the digest of what they look for.
 *
 * <p><b>Bounds.</b> It reads inside the file alone. Whoever writes values could write some that look like leaves: so a page
 * gives at most as many bytes as it has, and each run of overflow pages is read once. NOT thread-safe, used once.
 */
public final class DamagedPages {
    /** The sizes that LMDB's pages can have. */
    private static final int PAGE_BYTES_MIN = 512;

    private static final int PAGE_BYTES_MAX = 65_536;

    /** Pages that are looked at for their size. */
    private static final int SAMPLES = 256;

    private static final int NODE_HEAD_BYTES = 8;

    /** Takes what a leaf holds. */
    public interface Records {
        /**
         * @param key only until the call returns, as is the value
         * @param at where the value begins in the file; it lies there in one piece
         */
        void take(ByteBuffer key, ByteBuffer value, long at);
    }

    private final CheckedFile file;
    private final int valueBytesMax;
    private final BitSet overflowsRead = new BitSet();
    private int pageBytes;
    private long pagesUnreadable;

    /** @param valueBytesMax larger values are passed over */
    public DamagedPages(CheckedFile file, int valueBytesMax) {
        this.file = file;
        this.valueBytesMax = valueBytesMax;
    }

    /** Pages that the disk did not give back. */
    public long pagesUnreadable() {
        return pagesUnreadable;
    }

    /** @param stopped ends it before its end */
    public void forEach(Records sink, BooleanSupplier stopped) throws IOException {
        pageBytes = findPageBytes();
        long pages = Math.min(file.size() / pageBytes, Integer.MAX_VALUE);
        for (long number = 0; number < pages && !stopped.getAsBoolean(); number++) {
            ByteBuffer page = read(number * pageBytes, pageBytes);
            if (page.remaining() == pageBytes && isLeaf(page, number)) {
                forEach(page, number, pages, sink);
            }
        }
    }

    /** The first pages say it, and may be damaged. All others know their own number: that is right for one size alone. */
    private int findPageBytes() throws IOException {
        int best = PAGE_BYTES_MIN;
        int mostRight = -1;
        for (int size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) {
            long pages = file.size() / size;
            int right = 0;
            for (int i = 0; i < SAMPLES; i++) {
                long number = 1 + i * Math.max(1, pages / SAMPLES);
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

    /** One of the two may be damaged. */
    private static boolean isLeaf(ByteBuffer page, long number) {
        int kind = page.getShort(10);
        boolean isOther = kind == LmdbPage.BRANCH || kind == LmdbPage.OVERFLOW || kind == LmdbPage.META;
        return kind == LmdbPage.LEAF || (page.getLong(0) == number && !isOther);
    }

    private void forEach(ByteBuffer page, long number, long pages, Records sink) throws IOException {
        int bytesLeft = pageBytes;
        // Offsets go up to where the first node begins, whatever the page says of its bounds.
        int end = pageBytes;
        for (int at = LmdbPage.HEAD_BYTES; at + 2 <= end && bytesLeft > 0; at += 2) {
            int node = page.getShort(at) & 0xffff;
            int keyAt = node + NODE_HEAD_BYTES;
            if (node < at + 2 || keyAt > pageBytes) {
                continue;
            }
            int size = page.getInt(node);
            boolean big = (page.getShort(node + 4) & LmdbPage.NODE_BIG) != 0;
            int valueAt = keyAt + (page.getShort(node + 6) & 0xffff);
            boolean isInside = size >= 0 && valueAt + (big ? Long.BYTES : (long) size) <= pageBytes;
            if (valueAt == keyAt || !isInside || size > valueBytesMax) {
                continue;
            }
            end = Math.min(end, node);
            ByteBuffer key = page.slice(keyAt, valueAt - keyAt);
            bytesLeft -= NODE_HEAD_BYTES + key.remaining() + (big ? Long.BYTES : size);
            if (!big) {
                sink.take(key, page.slice(valueAt, size), number * pageBytes + valueAt);
            } else {
                takeOverflow(key, page.getLong(valueAt), size, pages, sink);
            }
        }
    }

    private void takeOverflow(ByteBuffer key, long first, int size, long pages, Records sink) throws IOException {
        if (first < 2 || first >= pages || overflowsRead.get((int) first)) {
            return;
        }
        long at = first * pageBytes;
        ByteBuffer run = read(at, LmdbPage.HEAD_BYTES + size);
        boolean isThere = run.remaining() == LmdbPage.HEAD_BYTES + size
                && (run.getLong(0) == first || run.getShort(10) == LmdbPage.OVERFLOW);
        if (isThere) {
            overflowsRead.set((int) first);
            sink.take(key, run.slice(LmdbPage.HEAD_BYTES, size), at + LmdbPage.HEAD_BYTES);
        }
    }

    /** As much of it as the file has, and the disk gives back. */
    private ByteBuffer read(long offset, int bytes) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(bytes).order(ByteOrder.nativeOrder());
        try {
            file.read(offset, in);
            return in.flip();
        } catch (CheckedFile.Unreadable e) {
            pagesUnreadable++;
            return ByteBuffer.allocate(0);
        }
    }
}
