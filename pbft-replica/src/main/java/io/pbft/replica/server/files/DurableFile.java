package io.pbft.replica.server.files;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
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

    /** Like {@link #write}, for content that includes operations or values. Only the file's owner has access. */
    public static void writePrivate(Path file, byte[] content) {
        run(file, "written", () -> DurableFiles.replace(file, content, DurableFiles.OWNER_ONLY));
    }

    /**
     * Gives {@code file} the owner of {@code model}, so that a replica can read a private file that root has written.
     *
     * @throws StorageFailure if the owner cannot be changed
     */
    public static void copyOwner(Path model, Path file) {
        run(
                file,
                "given to the owner of " + model,
                () -> Files.setAttribute(file, "owner:owner", Files.getOwner(model), LinkOption.NOFOLLOW_LINKS));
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
