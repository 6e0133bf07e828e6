package io.pbft.checkpoint.io;

import io.pbft.checkpoint.StorageFailure;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;

/**
 * Distinguishes a full disk from a failing one by error numbers, because messages depend on the locale. The JDK exposes no
 * error number, and LMDB reports a partial write as an I/O error, so such failures are reproduced with a probe file.
 */
public final class FullDiskDetector {
    private static final int EFBIG = 27;
    private static final int ENOSPC = 28;
    private static final int EDQUOT = System.getProperty("os.name", "").equals("Linux") ? 122 : 69;

    private static final Map<Integer, String> NO_SPACE_ERRORS =
            Map.of(ENOSPC, "No space left on device", EDQUOT, "Disk quota exceeded", EFBIG, "File too large");

    /** About the size of one LMDB transaction, because a little space may have been freed since the failure. */
    private static final int PROBE_BYTES = 32 << 20;

    private static final int CHUNK_BYTES = 1 << 20;
    private static final int OWNER_READ_WRITE = 0b110_000_000;

    private FullDiskDetector() {}

    /**
     * Creates a failure whose message adds the cause and a remedy to {@code problem}.
     *
     * @param directory the directory that could not be written or read
     */
    public static StorageFailure failure(String problem, Path directory, IOException cause) {
        return failure(problem, directory, 0, IoErrors.reason(cause), cause);
    }

    /** Creates the failure for a cause with an error number, which is 0 if it is unknown. */
    public static StorageFailure failure(String problem, Path directory, int errno, String reason, Exception cause) {
        String noSpace = NO_SPACE_ERRORS.get(NO_SPACE_ERRORS.containsKey(errno) ? errno : probe(directory));
        String end = ", then start again. Data that was already durable is not affected";
        return noSpace == null
                ? new StorageFailure(
                        problem + " (" + reason + "); check free space, permissions and health of the disk" + end,
                        cause)
                : StorageFailure.diskFull(
                        problem + " (" + noSpace + "): its disk is full, or its quota used up. Make room there, or"
                                + " enlarge it" + end,
                        cause);
    }

    /** Returns the error that a large write to the directory meets, or 0. */
    private static int probe(Path directory) {
        // Measure first, because XFS releases the space that it preallocated for other files when the probe needs it.
        boolean wasFull = directory.toFile().getUsableSpace() < PROBE_BYTES;
        // The largest file may have reached the limit on file sizes.
        long offset = Arrays.stream(
                        Objects.requireNonNullElse(directory.toFile().listFiles(), new File[0]))
                .mapToLong(File::length)
                .max()
                .orElse(0);
        int result = writeProbeFile(directory.resolve("probe"), offset);
        if (result < 0 && result != Libc.UNAVAILABLE) {
            return -result;
        }
        return wasFull ? ENOSPC : 0;
    }

    /** Returns the result of the last call to create or write the file, which is sparse up to {@code offset}. */
    private static int writeProbeFile(Path file, long offset) {
        int descriptor = Libc.call("creat", file, OWNER_READ_WRITE);
        if (descriptor < 0) {
            return descriptor;
        }
        Libc.call("unlink", file);
        byte[] chunk = new byte[CHUNK_BYTES];
        int result = 1;
        for (long written = 0; written < PROBE_BYTES && result > 0; written += result) {
            result = Libc.call("pwrite", descriptor, chunk, chunk.length, offset + written);
        }
        Libc.call("close", descriptor);
        return result;
    }
}
