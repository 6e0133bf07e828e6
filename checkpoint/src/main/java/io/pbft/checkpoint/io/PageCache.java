package io.pbft.checkpoint.io;

import java.nio.file.Path;

/**
 * Removes the pages of a failed write from the page cache. Linux marks them as clean, so a restarted process would read
 * data that the disk lacks. Writing them again does not help on ext4: the fsync succeeds, but newly allocated blocks
 * still read as zeros once their pages have left the cache.
 */
public final class PageCache {
    private static final int POSIX_FADV_DONTNEED = 4;

    /** The largest unit of the cache on a machine with pages of 4 KiB. */
    private static final int FOLIO_BYTES = 2 << 20;

    private PageCache() {}

    /**
     * Evicts a file's pages if the platform allows it, except for pages that a process has mapped. This releases every
     * POSIX lock that this process holds on the file.
     */
    public static void evict(Path file) {
        evictFrom(file, 0);
    }

    /** Evicts the pages from slightly before {@code offset} on, because the kernel skips a partly covered folio. */
    public static void evictFrom(Path file, long offset) {
        int descriptor = Libc.call("open", file, 0);
        if (descriptor >= 0) {
            // The kernel evicts only clean pages.
            Libc.call("fdatasync", descriptor);
            Libc.call("posix_fadvise", descriptor, offset - offset % FOLIO_BYTES, 0, POSIX_FADV_DONTNEED);
            Libc.call("close", descriptor);
        }
    }
}
