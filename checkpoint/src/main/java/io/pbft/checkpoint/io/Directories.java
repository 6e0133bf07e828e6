package io.pbft.checkpoint.io;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFileAttributeView;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Directory operations that the standard library lacks. */
public final class Directories {
    private static final String QUARANTINE_SUFFIX = ".aside";

    private Directories() {}

    /**
     * Quarantines a directory by appending {@code .aside} to its name, or {@code .aside-2} and so on if earlier copies
     * exist, and deletes {@code mark}. The result is durable on return. If the operation is interrupted, the next call
     * completes it. A directory without data, such as a newly created replacement, is deleted instead.
     *
     * @param content selects the files that count as data if they are not empty
     * @throws StorageFailure if the operation fails
     */
    public static void quarantine(Path dir, String description, Predicate<Path> content, @Nullable Path mark) {
        Path absolute = dir.toAbsolutePath();
        try {
            if (containsData(absolute, content)) {
                DurableFiles.rename(absolute, nextQuarantinePath(absolute));
            } else {
                delete(absolute);
            }
            if (mark != null) {
                Files.deleteIfExists(mark);
            }
            fsync(absolute.resolveSibling("."));
        } catch (IOException e) {
            throw new StorageFailure(
                    description + " " + absolute + " cannot be quarantined (" + IoErrors.reason(e)
                            + "); check permissions and health of the disk",
                    e);
        }
    }

    /**
     * Calls fsync on a directory, so that file creations, renames and deletions in it are durable. Unlike
     * {@link DurableFiles#syncDirectory}, it fails if that is impossible, because a replica must not vote on such storage.
     */
    public static void fsync(Path dir) throws IOException {
        try (UninterruptibleFile opened = UninterruptibleFile.open(dir, StandardOpenOption.READ)) {
            opened.force(true);
        }
    }

    /** Returns a name whose number is higher than those of all existing copies. */
    private static Path nextQuarantinePath(Path dir) throws IOException {
        TreeMap<Integer, Path> all = quarantinedCopies(dir);
        int number = all.isEmpty() ? 1 : all.lastKey() + 1;
        return dir.resolveSibling(dir.getFileName() + QUARANTINE_SUFFIX + (number == 1 ? "" : "-" + number));
    }

    /** Returns the quarantined copies of a directory by number, oldest first. */
    public static TreeMap<Integer, Path> quarantinedCopies(Path dir) throws IOException {
        Pattern name = Pattern.compile(Pattern.quote(dir.getFileName() + QUARANTINE_SUFFIX) + "(?:-([0-9]{1,9}))?");
        TreeMap<Integer, Path> found = new TreeMap<>();
        try (DirectoryStream<Path> siblings = Files.newDirectoryStream(dir.resolveSibling("."))) {
            for (Path file : siblings) {
                Matcher matcher = name.matcher(file.getFileName().toString());
                if (matcher.matches()) {
                    found.put(matcher.group(1) == null ? 1 : Integer.parseInt(matcher.group(1)), file);
                }
            }
        }
        return found;
    }

    /** Counts a path of an unexpected file type as data, because a failing disk can produce such paths. */
    private static boolean containsData(Path dir, Predicate<Path> content) throws IOException {
        if (!Files.isDirectory(dir)) {
            return Files.exists(dir);
        }
        List<Path> files;
        try (Stream<Path> all = Files.list(dir)) {
            files = all.filter(content).toList();
        }
        for (Path file : files) {
            if (!Files.isRegularFile(file) || Files.size(file) > 0) {
                return true;
            }
        }
        return false;
    }

    /** Removes the access of other users, which an operator or an earlier release may have left open. */
    public static void closeToOthers(Path path) {
        try {
            PosixFileAttributeView view = Files.getFileAttributeView(path, PosixFileAttributeView.class);
            if (view != null) {
                Set<PosixFilePermission> permissions = view.readAttributes().permissions();
                if (permissions.removeAll(PosixFilePermissions.fromString("------rwx"))) {
                    view.setPermissions(permissions);
                }
            }
        } catch (IOException e) {
            // A mounted volume may belong to a different user.
            LoggerFactory.getLogger(Directories.class)
                    .warn("Cannot remove the permissions of other users from {}: {}", path, IoErrors.reason(e));
        }
    }

    /** Deletes a file or a directory tree if it exists. A symbolic link is deleted, and never followed. */
    public static void delete(Path dir) throws IOException {
        if (!Files.exists(dir, LinkOption.NOFOLLOW_LINKS)) {
            return;
        }
        Files.walkFileTree(dir, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) throws IOException {
                Files.delete(file);
                return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path directory, @Nullable IOException failed) throws IOException {
                if (failed != null) {
                    throw failed;
                }
                Files.delete(directory);
                return FileVisitResult.CONTINUE;
            }
        });
    }
}
