package io.pbft.crypto.io;

import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * Creates, replaces and renames files so that the change survives a power failure once a method returns.
 *
 * <p>{@code replace} and {@code create} write a temporary file with a unique name next to the target, fsync it, give it
 * the target's name and fsync the directory. Readers, concurrent writers and crashes therefore never expose partial
 * content. The file has the given attributes from its creation, belongs to the current user, and is never written
 * through a symbolic link. Only a crash leaves the temporary file behind, and a later write in its directory deletes it.
 *
 * <p>An interrupt fails only the streaming of a {@link Content}. All other methods complete and leave the flag set.
 */
public final class DurableFiles {
    /** The permissions of a secret or a stored value. */
    public static final FileAttribute<?> OWNER_ONLY =
            PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

    /** A temporary file that has not changed for this long is assumed to have lost its writer. */
    private static final Duration ABANDONED_AFTER = Duration.ofHours(1);

    /** Matches the temporary file of any target, because a target with a date in its name is never written again. */
    private static final Pattern TEMPORARY_NAME = Pattern.compile(".+\\.[0-9a-f-]{36}\\.new");

    private static final Adjustment NO_ADJUSTMENT = _ -> {};

    private DurableFiles() {}

    private interface Action {
        void run() throws IOException;
    }

    /** Produces the content of a file. */
    public interface Content {
        /** Writes to a buffered stream, which must stay open. */
        void writeTo(OutputStream out) throws IOException;
    }

    /** Changes the attributes of a new file, such as its owner, while it still has its temporary name. */
    public interface Adjustment {
        void applyTo(Path temporary) throws IOException;
    }

    /** Returns {@link #OWNER_ONLY}, or nothing if the file system has no modes, as on Windows. */
    public static FileAttribute<?>[] ownerOnly(Path file) {
        return file.getFileSystem().supportedFileAttributeViews().contains("posix")
                ? new FileAttribute<?>[] {OWNER_ONLY}
                : new FileAttribute<?>[0];
    }

    /** Opens a file that can hold stored values. If the options create it, only its owner has access. */
    public static FileChannel openPrivate(Path file, OpenOption... options) throws IOException {
        return FileChannel.open(file, Set.copyOf(Arrays.asList(options)), ownerOnly(file));
    }

    /** Creates or replaces {@code file} atomically. A symbolic link is replaced, not followed. */
    public static void replace(Path file, byte[] content, FileAttribute<?>... attributes) throws IOException {
        uninterruptibly(() -> write(file, out -> out.write(content), NO_ADJUSTMENT, true, attributes));
    }

    /** Creates or replaces {@code file} atomically. If {@code content} fails, the file is unchanged. */
    public static void replace(Path file, Content content, FileAttribute<?>... attributes) throws IOException {
        write(file, content, NO_ADJUSTMENT, true, attributes);
    }

    /** Creates {@code file} atomically, or throws {@link FileAlreadyExistsException}. */
    public static void create(Path file, byte[] content, FileAttribute<?>... attributes) throws IOException {
        create(file, content, NO_ADJUSTMENT, attributes);
    }

    /** Creates {@code file} atomically together with the adjustment, or throws {@link FileAlreadyExistsException}. */
    public static void create(Path file, byte[] content, Adjustment adjustment, FileAttribute<?>... attributes)
            throws IOException {
        uninterruptibly(() -> write(file, out -> out.write(content), adjustment, false, attributes));
    }

    /** Creates {@code file} atomically, or throws {@link FileAlreadyExistsException} after writing the content. */
    public static void create(Path file, Content content, FileAttribute<?>... attributes) throws IOException {
        write(file, content, NO_ADJUSTMENT, false, attributes);
    }

    /**
     * Writes durably but not atomically. This suits an output path that a user chose, because it may be a link, a
     * pipe or an entry of a ZIP file, and an existing file keeps its owner and permissions.
     */
    public static void overwrite(Path file, byte[] content, FileAttribute<?>... attributes) throws IOException {
        if (attributes.length > 0 && !Files.exists(file)) {
            Files.newByteChannel(file, Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE), attributes)
                    .close();
        }
        Files.write(file, content);
        if (file.getFileSystem().equals(FileSystems.getDefault()) && Files.isRegularFile(file)) {
            force(file, StandardOpenOption.WRITE);
            syncDirectory(parent(file.toRealPath()));
        }
    }

    /**
     * Fsyncs a finished file or directory tree, and then {@linkplain #rename renames} it. The files must be closed,
     * because syncing them releases this process's locks on them.
     */
    public static void publish(Path finished, Path target) throws IOException {
        syncTree(finished);
        rename(finished, target);
    }

    /** Atomically renames a file or directory whose content is already durable. Replaces a file at {@code target}. */
    public static void rename(Path source, Path target) throws IOException {
        Files.move(source, target, StandardCopyOption.ATOMIC_MOVE);
        syncDirectory(parent(target));
        if (!parent(source).equals(parent(target))) {
            syncDirectory(parent(source));
        }
    }

    /** Creates a directory and its missing parents, and returns the directory. */
    public static Path createDirectories(Path directory, FileAttribute<?>... attributes) throws IOException {
        if (!Files.isDirectory(directory)) {
            Path parent = createDirectories(parent(directory), attributes);
            Files.createDirectories(directory, attributes);
            syncDirectory(parent);
        }
        return directory;
    }

    /** Creates a directory that only its owner can access, or throws {@link FileAlreadyExistsException}. */
    public static void createPrivateDirectory(Path directory) throws IOException {
        Files.createDirectory(
                directory, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        syncDirectory(parent(directory));
    }

    /** Makes the creations, renames and deletions in a directory durable, unless the system has no way to do so. */
    public static void syncDirectory(Path directory) throws IOException {
        try {
            force(directory, StandardOpenOption.READ);
        } catch (AccessDeniedException e) {
            // There is no way to sync a directory on Windows, or a directory that this user may write but not read.
        } catch (IOException e) {
            // Some network and shared file systems fail with EINVAL, which Java reports only in the message.
            String message = String.valueOf(e.getMessage());
            if (!message.contains("Invalid argument") && !isTranslatedEinval(message)) {
                throw e;
            }
        }
    }

    /** The C library translates its messages, so this provokes EINVAL for comparison. Linux cannot fsync /dev/null. */
    private static boolean isTranslatedEinval(String message) {
        try {
            force(Path.of("/dev/null"), StandardOpenOption.READ);
            return false;
        } catch (IOException e) {
            return message.equals(e.getMessage());
        }
    }

    /** Starts {@code action} again if an interrupt closes its channel. */
    private static void uninterruptibly(Action action) throws IOException {
        boolean interrupted = false;
        try {
            while (true) {
                interrupted |= Thread.interrupted();
                try {
                    action.run();
                    return;
                } catch (ClosedByInterruptException e) {
                    // A write has not changed its target yet, and an fsync can be repeated.
                }
            }
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private static void write(
            Path file, Content content, Adjustment adjustment, boolean replace, FileAttribute<?>[] attributes)
            throws IOException {
        deleteAbandoned(file);
        Path temporary = file.resolveSibling(file.getFileName() + "." + UUID.randomUUID() + ".new");
        FileChannel channel = FileChannel.open(
                temporary, Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE), attributes);
        try {
            try (channel) {
                OutputStream out = new BufferedOutputStream(Channels.newOutputStream(channel));
                content.writeTo(out);
                out.flush();
                adjustment.applyTo(temporary);
                channel.force(true);
            }
            if (replace) {
                Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
            } else {
                link(temporary, file);
            }
        } finally {
            Files.deleteIfExists(temporary);
        }
        syncDirectory(parent(file));
    }

    /** Unlike a rename, a hard link fails atomically if the target exists. Some file systems, such as FAT, have none. */
    private static void link(Path temporary, Path file) throws IOException {
        try {
            Files.createLink(file, temporary);
        } catch (FileSystemException | UnsupportedOperationException e) {
            // This also fails if the target exists.
            Files.move(temporary, file);
        }
    }

    private static void deleteAbandoned(Path file) {
        Instant limit = Instant.now().minus(ABANDONED_AFTER);
        try (DirectoryStream<Path> siblings = Files.newDirectoryStream(parent(file))) {
            for (Path sibling : siblings) {
                if (TEMPORARY_NAME
                                .matcher(String.valueOf(sibling.getFileName()))
                                .matches()
                        && Files.getLastModifiedTime(sibling).toInstant().isBefore(limit)) {
                    Files.delete(sibling);
                }
            }
        } catch (IOException | DirectoryIteratorException e) {
            // The cleanup is optional, and the write reports an unusable directory.
        }
    }

    private static void syncTree(Path path) throws IOException {
        if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
            try (DirectoryStream<Path> entries = Files.newDirectoryStream(path)) {
                for (Path entry : entries) {
                    syncTree(entry);
                }
            }
            syncDirectory(path);
        } else if (Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
            force(path, StandardOpenOption.WRITE);
        }
    }

    private static void force(Path path, StandardOpenOption mode) throws IOException {
        uninterruptibly(() -> {
            try (FileChannel channel = FileChannel.open(path, mode)) {
                channel.force(true);
            }
        });
    }

    private static Path parent(Path path) {
        return path.toAbsolutePath().resolveSibling("");
    }
}
