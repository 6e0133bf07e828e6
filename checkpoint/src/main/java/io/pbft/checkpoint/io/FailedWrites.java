package io.pbft.checkpoint.io;

import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a file read as it would after a reboot, although an earlier process may have failed to sync it.
 *
 * <p>Evicting the file's pages is not enough. On Linux 7.3, ext4 keeps the new blocks of a failed write in the state of delayed
 * allocation, and reading them fails like a media error. After a remount, they read as zeros. A range is deallocated only
 * if it is unreadable and the kernel reports that it has no blocks on the disk, so a real media error is never hidden.
 */
public final class FailedWrites {
    private static final Logger LOG = LoggerFactory.getLogger(FailedWrites.class);

    // From linux/fs.h, linux/fiemap.h and linux/falloc.h.
    private static final int O_RDWR = 2;
    private static final long FS_IOC_FIEMAP = 0xC020_660BL;
    private static final int FIEMAP_BYTES = 32;
    private static final int EXTENT_BYTES = 56;
    private static final int FIEMAP_EXTENT_DELALLOC = 4;
    private static final int FALLOC_FL_PUNCH_HOLE_KEEP_SIZE = 3;

    private static final int EXTENTS_PER_CALL = 256;
    private static final int READ_BYTES = 1 << 16;

    /** Exceeds the number of files that are usually written between two syncs. */
    private static final int NEWEST_FILES = 16;

    private FailedWrites() {}

    /** Discards failed writes to the newest files in these directories, which need not exist. */
    public static void discardInNewestFiles(Stream<File> directories) {
        directories
                .map(File::listFiles)
                .filter(Objects::nonNull)
                .flatMap(Stream::of)
                .map(file -> Map.entry(-file.lastModified(), file.toPath()))
                .sorted(Map.Entry.comparingByKey())
                .limit(NEWEST_FILES)
                .forEach(newest -> discard(newest.getValue()));
    }

    /**
     * Discards the data that a failed write left behind, if the platform allows it. This releases every POSIX lock that
     * this process holds on the file. The caller should exclude other writers, which could rewrite such data meanwhile.
     */
    public static void discard(Path file) {
        discard(file, 0);
    }

    /** Discards failed writes, but leaves the first {@code syncedBytes} in the cache. */
    public static void discard(Path file, long syncedBytes) {
        PageCache.evictFrom(file, syncedBytes);
        int descriptor = System.getProperty("os.name", "").equals("Linux") ? Libc.call("open", file, O_RDWR) : -1;
        if (descriptor >= 0) {
            long offset = 0;
            while (offset >= 0) {
                offset = discardExtents(file, descriptor, offset);
            }
            Libc.call("close", descriptor);
        }
    }

    /** Handles the first extents from {@code offset} on. Returns the offset at which to continue, or -1 at the end. */
    private static long discardExtents(Path file, int descriptor, long offset) {
        ByteBuffer fiemap = ByteBuffer.allocate(FIEMAP_BYTES + EXTENTS_PER_CALL * EXTENT_BYTES)
                .order(ByteOrder.nativeOrder())
                .putLong(0, offset)
                .putLong(8, Long.MAX_VALUE - offset)
                .putInt(24, EXTENTS_PER_CALL);
        int extents = Libc.call("ioctl", descriptor, FS_IOC_FIEMAP, fiemap.array()) == 0 ? fiemap.getInt(20) : 0;
        long end = offset;
        for (int i = 0; i < extents; i++) {
            int extent = FIEMAP_BYTES + i * EXTENT_BYTES;
            long start = fiemap.getLong(extent);
            end = start + fiemap.getLong(extent + 16);
            boolean hasNoBlocks = (fiemap.getInt(extent + 40) & FIEMAP_EXTENT_DELALLOC) != 0;
            if (hasNoBlocks && isUnreadable(file, start, end)) {
                int result = Libc.call("fallocate", descriptor, FALLOC_FL_PUNCH_HOLE_KEEP_SIZE, start, end - start);
                LOG.warn(
                        "A failed write never stored bytes {} to {} of {}. {}",
                        start,
                        end,
                        file,
                        result == 0
                                ? "They are now discarded"
                                : "They cannot be discarded (errno " + -result + "), so remount the file system");
            }
        }
        return extents == EXTENTS_PER_CALL ? end : -1;
    }

    private static boolean isUnreadable(Path file, long start, long end) {
        try (IntegrityCheckReader reader = IntegrityCheckReader.openCached(file)) {
            ByteBuffer buffer = ByteBuffer.allocate(READ_BYTES);
            for (long offset = start; offset < end; offset += READ_BYTES) {
                reader.read(offset, buffer.clear().limit((int) Math.min(READ_BYTES, end - offset)));
            }
            return false;
        } catch (IOException e) {
            return e instanceof IntegrityCheckReader.UnreadableException;
        }
    }
}
