package io.pbft.guest.cpu;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Describes 64 consecutive pages. Each set of pages is a bit mask. See {@link Pages} for their meaning. */
final class PageTable {
    static final long COVERED_BYTES = (long) Long.SIZE * Memory.PAGE_SIZE;

    final long start;

    long dirtyMask;
    /** Private pages that have not changed since the last snapshot. */
    long storedMask;
    /** Pages of earlier snapshots that a later one must overwrite or delete. */
    long outdatedMask;
    /** The clean pages that the guest has been charged for reading. There are none after a snapshot. */
    long recentlyReadMask;
    /** The dirty pages, and the clean pages that are cached. Only this set can differ between replicas. */
    long loadedMask;

    private long @Nullable [] @Nullable [] content;

    PageTable(long start) {
        this.start = start;
    }

    static long pageBit(long address) {
        return 1L << index(address);
    }

    private static int index(long address) {
        return (int) (address / Memory.PAGE_SIZE) & (Long.SIZE - 1);
    }

    /** Returns the address of the lowest page of a set. */
    long firstPageAddress(long pages) {
        return start + (long) Long.numberOfTrailingZeros(pages) * Memory.PAGE_SIZE;
    }

    /** Returns the pages that lie in a range, which must overlap this table. */
    long maskOfRange(long from, long to) {
        return (from <= start ? -1 : -pageBit(from)) & (to >= start + COVERED_BYTES ? -1 : pageBit(to) - 1);
    }

    long cleanMask() {
        return loadedMask & ~dirtyMask;
    }

    /** Returns whether a snapshot has to describe this table. */
    boolean isInUse() {
        return (dirtyMask | storedMask | outdatedMask) != 0;
    }

    boolean isEmpty() {
        return !isInUse() && (recentlyReadMask | loadedMask) == 0;
    }

    long[] content(long page) {
        return Objects.requireNonNull(Objects.requireNonNull(content)[index(page)]);
    }

    void load(long page, long[] words) {
        if (content == null) {
            content = new long[Long.SIZE][];
        }
        content[index(page)] = words;
        loadedMask |= pageBit(page);
    }

    void unload(long pages) {
        for (long left = pages & loadedMask; left != 0; left &= left - 1) {
            Objects.requireNonNull(content)[Long.numberOfTrailingZeros(left)] = null;
        }
        loadedMask &= ~pages;
        if (loadedMask == 0) {
            content = null;
        }
    }
}
