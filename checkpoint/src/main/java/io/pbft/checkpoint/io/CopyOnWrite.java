package io.pbft.checkpoint.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * Detects and disables copy-on-write, with which even overwriting a block needs free space. On a full disk, LMDB then
 * cannot reuse the pages of deleted data, and a write to its memory-mapped lock file kills the process with SIGBUS.
 *
 * <p>These methods open and close the file, which releases every POSIX lock that this process holds on it.
 */
public final class CopyOnWrite {
    /** The only file system on which copy-on-write can be disabled. */
    public static final String BTRFS = "btrfs";

    /** The file systems that copy on write, by the magic number that statfs reports. */
    private static final Map<Integer, String> FILE_SYSTEMS =
            Map.of(0x9123_683E, BTRFS, 0x2FC1_2FC1, "zfs", 0xCA45_1A4E, "bcachefs", 0x3434, "nilfs2");

    // From linux/fs.h.
    private static final long FS_IOC_GETFLAGS = 0x8008_6601L;
    private static final long FS_IOC_SETFLAGS = 0x4008_6602L;
    private static final int FS_NOCOW_FL = 0x0080_0000;

    private CopyOnWrite() {}

    /**
     * Does the equivalent of {@code chattr +C} if possible. It affects an empty file, or the future files of a directory.
     */
    public static void disable(Path path) {
        if (fileSystem(path).equals(Optional.of(BTRFS))) {
            ioctl(path, FS_IOC_SETFLAGS, readFlags(path) | FS_NOCOW_FL);
        }
    }

    /** Returns the type of the file system if it copies this file on write. Returns empty if the file is unreadable. */
    public static Optional<String> fileSystem(Path path) {
        return FileSystemType.magicNumber(path)
                .map(FILE_SYSTEMS::get)
                .filter(type -> !type.equals(BTRFS) || (readFlags(path) & FS_NOCOW_FL) == 0);
    }

    /** Returns the advice for a replica whose state {@link #fileSystem} copies on write. */
    public static String remedy(String fileSystem) {
        return fileSystem.equals(BTRFS)
                ? "Stop the replica and run pbft compact, which rewrites the state with No_COW (chattr +C)."
                : "Stop the replica and move its data directory to ext4 or XFS.";
    }

    private static int readFlags(Path path) {
        return ioctl(path, FS_IOC_GETFLAGS, 0);
    }

    /** Returns the flags after the call. Ignores a failure, because {@link #fileSystem} then reports the file. */
    private static int ioctl(Path path, long request, int flags) {
        ByteBuffer argument = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.nativeOrder());
        argument.putInt(0, flags);
        int descriptor = Libc.call("open", path, 0);
        if (descriptor >= 0) {
            Libc.call("ioctl", descriptor, request, argument.array());
            Libc.call("close", descriptor);
        }
        return argument.getInt(0);
    }
}
