package io.pbft.replica.server;

import io.pbft.checkpoint.StorageFailure;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;

/**
 * Writes and deletes small metadata and marker files. Changes are durable when a method returns, even if the thread is
 * interrupted. An embedding application may interrupt threads, and that must not be mistaken for a disk failure.
 */
public final class DurableFile {
    private interface FileAction {
        void run() throws IOException;
    }

    private DurableFile() {}

    /** Runs {@code work}, which must be idempotent, and restarts it if an interrupt closes its channel. */
    private static void runUninterruptibly(Path file, String verb, FileAction work) {
        boolean interrupted = Thread.interrupted();
        try {
            while (true) {
                try {
                    work.run();
                    return;
                } catch (ClosedByInterruptException e) {
                    interrupted |= Thread.interrupted();
                }
            }
        } catch (IOException e) {
            throw new StorageFailure(
                    file + " cannot be " + verb + ": " + e
                            + "; check that the directory is writable and the disk has free space",
                    e);
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /**
     * Creates a marker file, and its directory if necessary.
     *
     * @throws StorageFailure if the file cannot be written
     */
    public static void createMarker(Path file) {
        runUninterruptibly(file, "written", () -> {
            Path directory = file.toAbsolutePath().resolveSibling("");
            if (!Files.isDirectory(directory)) {
                Files.createDirectories(directory);
                syncParentDirectory(directory);
            }
            try (FileChannel channel = FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
                channel.force(true);
            }
            syncParentDirectory(file);
        });
    }

    /**
     * Replaces the content of {@code file} atomically.
     *
     * @throws StorageFailure if the file cannot be written
     */
    public static void write(Path file, byte[] content) {
        runUninterruptibly(file, "written", () -> {
            replace(file, content);
            syncParentDirectory(file);
        });
    }

    /** Replaces two files in the same directory. After a crash, either file may still have its old content. */
    static void write(Path file, byte[] content, Path other, byte[] otherContent) {
        runUninterruptibly(file, "written", () -> {
            replace(file, content);
            replace(other, otherContent);
            syncParentDirectory(file);
        });
    }

    private static void replace(Path file, byte[] content) throws IOException {
        Path next = file.resolveSibling(file.getFileName() + ".new");
        try (FileChannel channel = FileChannel.open(
                next, StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING, StandardOpenOption.WRITE)) {
            ByteBuffer left = ByteBuffer.wrap(content);
            while (left.hasRemaining()) {
                channel.write(left);
            }
            channel.force(true);
        }
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
    }

    /**
     * Deletes the file if it exists.
     *
     * @throws StorageFailure if the file cannot be deleted
     */
    public static void delete(Path file) {
        boolean[] deleted = new boolean[1];
        runUninterruptibly(file, "removed", () -> {
            deleted[0] |= Files.deleteIfExists(file);
            if (deleted[0]) {
                syncParentDirectory(file);
            }
        });
    }

    private static void syncParentDirectory(Path file) throws IOException {
        try (FileChannel directory = FileChannel.open(file.resolveSibling("."), StandardOpenOption.READ)) {
            directory.force(true);
        }
    }
}
