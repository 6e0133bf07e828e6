package io.pbft.checkpoint.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;

/** Identifies the file system of a path on Linux. Stateless and thread-safe. */
public final class FileSystemType {
    /** The magic numbers of tmpfs and ramfs. */
    private static final Set<Integer> IN_MEMORY = Set.of(0x0102_1994, 0x8584_58F6);

    /** Exceeds the size of struct statfs on every platform. */
    private static final int STATFS_BYTES = 4096;

    private FileSystemType() {}

    /** Returns whether the path is known to be on a file system that a reboot erases. */
    public static boolean isInMemory(Path path) {
        return magicNumber(path).filter(IN_MEMORY::contains).isPresent();
    }

    /** Returns the type that statfs reports, or empty if the path is unreadable. */
    static Optional<Integer> magicNumber(Path path) {
        // Files.getFileStore would report the hidden file system if two are mounted on one directory.
        ByteBuffer statfs = ByteBuffer.allocate(STATFS_BYTES).order(ByteOrder.nativeOrder());
        return Files.isReadable(path) && Libc.call("statfs", path, statfs.array()) == 0
                ? Optional.of((int) statfs.getLong(0))
                : Optional.empty();
    }
}
