package io.pbft.checkpoint.io;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The attributes that distinguish a file from its copies, and that survive a rename, a remount and a reboot. The device
 * number does not survive those. The birth time is needed because ext4 and XFS reuse the inode of a deleted file at once.
 *
 * @param birthNanos the time of creation since 1970, or 0 if it is unavailable
 */
public record FileIdentity(long inode, long birthNanos) {
    private static final int EXT4 = 0xEF53;
    private static final int XFS = 0x5846_5342;
    private static final int BTRFS = 0x9123_683E;

    // From linux/fcntl.h and linux/stat.h. The layout of struct statx is the same on all architectures.
    private static final int AT_FDCWD = -100;
    private static final int STATX_INO = 0x100;
    private static final int STATX_BTIME = 0x800;
    private static final int STATX_BYTES = 256;
    private static final int INODE_OFFSET = 32;
    private static final int BIRTH_OFFSET = 80;

    /**
     * Returns the identity of a file on ext4, XFS or Btrfs. Other file systems may renumber their inodes at each mount.
     * This method does not open the file, so it releases no lock.
     */
    public static Optional<FileIdentity> of(Path file) {
        int type = FileSystemType.magicNumber(file).orElse(0);
        // Depending on its build, the JDK reports the time of the last modification as the time of creation.
        ByteBuffer statx = ByteBuffer.allocate(STATX_BYTES).order(ByteOrder.nativeOrder());
        if (!Set.of(EXT4, XFS, BTRFS).contains(type)
                || Libc.call("statx", AT_FDCWD, file, 0, STATX_INO | STATX_BTIME, statx.array()) != 0) {
            return Optional.empty();
        }
        // Before Linux commit 1ef94169db09 (2025), Btrfs left the birth time in its log uninitialized, so a replay
        // after a power cut can replace it with an arbitrary value.
        boolean hasBirth = type != BTRFS && (statx.getInt(0) & STATX_BTIME) != 0;
        long birth = TimeUnit.SECONDS.toNanos(statx.getLong(BIRTH_OFFSET)) + statx.getInt(BIRTH_OFFSET + Long.BYTES);
        return Optional.of(new FileIdentity(statx.getLong(INODE_OFFSET), hasBirth ? birth : 0));
    }

    /** Returns whether a value that both identities have proves that they belong to different files. */
    public boolean contradicts(FileIdentity other) {
        return inode != other.inode || (birthNanos != 0 && other.birthNanos != 0 && birthNanos != other.birthNanos);
    }
}
