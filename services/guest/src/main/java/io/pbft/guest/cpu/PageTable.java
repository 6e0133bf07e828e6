package io.pbft.guest.cpu;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Describes 64 consecutive pages. Each set of pages is a bit mask. See {@link Pages} for their meaning. */
final class PageTable {
    static final long BYTES = (long) Long.SIZE * Memory.PAGE_SIZE;

    final long start;

    long dirty;
    /** Private pages that have not changed since the last snapshot. */
    long stored;
    /** Pages of earlier snapshots that a later one must overwrite or delete. */
    long outdated;
    /** The clean pages that the guest has been charged for reading. There are none after a snapshot. */
    long recent;
    /** The dirty pages, and the clean pages that are cached. Only this set can differ between replicas. */
    long loaded;

    private long @Nullable [] @Nullable [] content;

    PageTable(long start) {
        this.start = start;
    }

    static long bit(long address) {
        return 1L << index(address);
    }

    private static int index(long address) {
        return (int) (address / Memory.PAGE_SIZE) & (Long.SIZE - 1);
    }

    /** Returns the address of the lowest page of a set. */
    long first(long pages) {
        return start + (long) Long.numberOfTrailingZeros(pages) * Memory.PAGE_SIZE;
    }

    /** Returns the pages that lie in a range, which must overlap this table. */
    long within(long from, long to) {
        return (from <= start ? -1 : -bit(from)) & (to >= start + BYTES ? -1 : bit(to) - 1);
    }

    long clean() {
        return loaded & ~dirty;
    }

    /** Returns whether a snapshot has to describe this table. */
    boolean isInUse() {
        return (dirty | stored | outdated) != 0;
    }

    boolean isEmpty() {
        return !isInUse() && (recent | loaded) == 0;
    }

    long[] content(long page) {
        return Objects.requireNonNull(Objects.requireNonNull(content)[index(page)]);
    }

    void load(long page, long[] words) {
        if (content == null) {
            content = new long[Long.SIZE][];
        }
        content[index(page)] = words;
        loaded |= bit(page);
    }

    void unload(long pages) {
        for (long left = pages & loaded; left != 0; left &= left - 1) {
            Objects.requireNonNull(content)[Long.numberOfTrailingZeros(left)] = null;
        }
        loaded &= ~pages;
        if (loaded == 0) {
            content = null;
        }
    }
}
