package io.pbft.replica.server.files;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Applies {@link DurableFiles} to small metadata and marker files, and reports errors as {@link StorageFailure}. */
public final class DurableFile {
    private interface FileAction {
        void run() throws IOException;
    }

    private DurableFile() {}

    private static void run(Path file, String verb, FileAction work) {
        try {
            work.run();
        } catch (IOException e) {
            throw new StorageFailure(
                    file + " cannot be " + verb + ": " + e
                            + "; check that the directory is writable and the disk has free space",
                    e);
        }
    }

    /**
     * Creates a marker file, and its directory if necessary.
     *
     * @throws StorageFailure if the file cannot be written
     */
    public static void createMarker(Path file) {
        run(file, "written", () -> {
            DurableFiles.createDirectories(file.toAbsolutePath().resolveSibling(""));
            DurableFiles.overwrite(file, new byte[0]);
        });
    }

    /**
     * Replaces the content of {@code file} atomically.
     *
     * @throws StorageFailure if the file cannot be written
     */
    public static void write(Path file, byte[] content) {
        run(file, "written", () -> DurableFiles.replace(file, content));
    }

    /**
     * Deletes the file if it exists.
     *
     * @throws StorageFailure if the file cannot be deleted
     */
    public static void delete(Path file) {
        run(file, "removed", () -> {
            if (Files.deleteIfExists(file)) {
                DurableFiles.syncDirectory(file.resolveSibling("."));
            }
        });
    }
}
