package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.io.IoErrors;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.protocol.Limits;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.SplittableRandom;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Two files that occupy disk space until the disk is full. Deleting data first needs space for the journal and for new
 * checkpoints, so without a reserve a full disk could not be emptied. A start on a full disk releases only the first
 * file, because a supervisor may restart the replica while clients are still adding data. The content is never read.
 */
final class DiskSpaceReserve {
    private static final Logger LOG = LoggerFactory.getLogger(DiskSpaceReserve.class);

    /** Each file has this fraction of the state file's size, up to {@link #FILE_BYTES_MAX}. */
    private static final int STATE_SIZE_DIVISOR = 8;

    private static final long FILE_BYTES_MAX = 256L << 20;
    private static final int CHUNK_BYTES = 1 << 20;

    /**
     * The space that a replica needs before it can order a deletion, however small its state is. The view change after a restart
     * journals the whole log again, and the next checkpoint stores the log's values with their events.
     */
    static final long RESTART_BYTES = 3 * Limits.LOG_BYTES_MAX + (8 << 20);

    /** With more free space, several checkpoints remain in which to reserve {@link #RESTART_BYTES}. */
    private static final long SCARCE_BYTES = 1L << 30;

    private final Path directory;
    private final File firstFile;
    private final File secondFile;
    private final boolean mayGrow;

    DiskSpaceReserve(Path directory) {
        this(directory, true);
    }

    /** @param mayGrow false for the temporary state of a command, which never has to recover from a full disk */
    DiskSpaceReserve(Path directory, boolean mayGrow) {
        this.mayGrow = mayGrow;
        this.directory = directory;
        this.firstFile = directory.resolve("reserve-1").toFile();
        this.secondFile = directory.resolve("reserve-2").toFile();
    }

    long reservedBytes() {
        return firstFile.length() + secondFile.length();
    }

    /** Returns the free space of the file system. */
    long diskFreeBytes() {
        return directory.toFile().getUsableSpace();
    }

    /** Grows each file by about {@code bytesMax} at most, provided that more than the whole reserve remains free. */
    void grow(long stateBytes, long bytesMax) {
        long full = fullFileBytes(stateBytes);
        for (File file : List.of(secondFile, firstFile)) {
            long size = file.length();
            long end = Math.min(full, size + Math.max(CHUNK_BYTES, bytesMax));
            if (mayGrow && size + CHUNK_BYTES <= end && diskFreeBytes() - (end - size) > 3 * full) {
                fillWithRandomBytes(file, size, end);
            }
        }
    }

    /**
     * Grows the second file to {@link #RESTART_BYTES} if space is becoming scarce. The space that must remain free exceeds the
     * first file, so this does not take back a reserve that was just released.
     */
    void growForRestart(long stateBytes, long headroomBytes) {
        long size = secondFile.length();
        long free = diskFreeBytes();
        if (mayGrow
                && size < RESTART_BYTES
                && free < SCARCE_BYTES
                && free - (RESTART_BYTES - size) > Math.max(headroomBytes, 3 * fullFileBytes(stateBytes))) {
            fillWithRandomBytes(secondFile, size, RESTART_BYTES);
        }
    }

    private static long fullFileBytes(long stateBytes) {
        return Math.min(FILE_BYTES_MAX, stateBytes / STATE_SIZE_DIVISOR);
    }

    private static void fillWithRandomBytes(File file, long from, long end) {
        // A file system with compression would allocate nothing for zeros.
        byte[] piece = new byte[CHUNK_BYTES];
        new SplittableRandom().nextBytes(piece);
        try (UninterruptibleFile open =
                UninterruptibleFile.open(file.toPath(), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            for (long at = from; at + CHUNK_BYTES <= end; at += CHUNK_BYTES) {
                open.write(ByteBuffer.wrap(piece), at);
            }
        } catch (IOException e) {
            LOG.warn("Cannot reserve disk space in {}: {}", file, IoErrors.reason(e));
        }
    }

    void releaseFirstIfDiskIsFull() {
        if (diskFreeBytes() < reservedBytes()) {
            release(firstFile);
        }
    }

    void releaseIfDiskIsFull() {
        if (diskFreeBytes() < reservedBytes()) {
            release();
        }
    }

    void release() {
        release(firstFile);
        release(secondFile);
    }

    private static void release(File file) {
        long bytes = file.length();
        if (file.delete()) {
            LOG.warn(
                    "Deleted {} to release {} MiB, because the disk is nearly full. Stop adding data, and delete data"
                            + " or enlarge the disk",
                    file,
                    bytes >> 20);
        }
    }

    /** Deletes the files without a warning. */
    void delete() {
        firstFile.delete();
        secondFile.delete();
    }
}
