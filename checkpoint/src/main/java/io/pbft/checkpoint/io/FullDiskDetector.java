package io.pbft.checkpoint.io;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.regex.Pattern;

/** Distinguishes a full disk from a failing one by writing a probe file. LMDB reports both as an I/O error. */
public final class FullDiskDetector {
    /** The messages of ENOSPC, EDQUOT and EFBIG. */
    private static final Pattern NO_SPACE_PATTERN =
            Pattern.compile("No space left on device|quota exceeded|File too large", Pattern.CASE_INSENSITIVE);

    /** About the size of one LMDB transaction, because a little space may have been freed since the failure. */
    private static final int PROBE_BYTES = 32 << 20;

    private static final int CHUNK_BYTES = 1 << 20;

    private FullDiskDetector() {}

    /**
     * Formats the cause of a failure, in parentheses, followed by advice for the operator.
     *
     * @param directory the directory that could not be written or read
     */
    public static String describeCauseWithAdvice(Path directory, String reason) {
        return describeCauseWithAdvice(directory, 0, reason);
    }

    /** Formats a failure to write a file of {@code fileBytes}, which may have reached the limit on file sizes. */
    public static String describeCauseWithAdvice(Path directory, long fileBytes, String reason) {
        return findNoSpaceMessage(directory, fileBytes, reason)
                .map(words -> "(" + words + "): its disk is full, or its quota used up. Make room there, or enlarge it,"
                        + " then start again")
                .orElse("(" + reason + "); check free space, permissions and health of the disk, then start again");
    }

    /** Returns whether a failure, whose message includes the {@link #describeCauseWithAdvice}, was caused by a full disk. */
    public static boolean isCauseOf(RuntimeException failure) {
        return NO_SPACE_PATTERN.matcher(String.valueOf(failure.getMessage())).find();
    }

    private static Optional<String> findNoSpaceMessage(Path directory, long fileBytes, String reason) {
        return NO_SPACE_PATTERN.matcher(reason).find()
                ? Optional.of(reason)
                : writeProbeFile(directory.resolve("probe"), fileBytes);
    }

    /** The file is sparse up to {@code offset}. */
    private static Optional<String> writeProbeFile(Path file, long offset) {
        try {
            try (UninterruptibleFile probe =
                    UninterruptibleFile.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                ByteBuffer piece = ByteBuffer.allocateDirect(CHUNK_BYTES);
                for (int at = 0; at < PROBE_BYTES; at += CHUNK_BYTES) {
                    probe.write(piece.clear(), offset + at);
                }
            } finally {
                Files.deleteIfExists(file);
            }
            return Optional.empty();
        } catch (IOException e) {
            return Optional.of(IoErrors.reason(e))
                    .filter(words -> NO_SPACE_PATTERN.matcher(words).find());
        }
    }
}
