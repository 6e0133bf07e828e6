package io.pbft.checkpoint.io;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.io.DurableFiles;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.concurrent.ConcurrentSkipListSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ensures that only one process uses a directory at a time. The operating system releases the lock when the process
 * exits, even after a crash. Thread-safe.
 *
 * <p>A process that uses the directory locks both of the first two bytes of the lock file, and a command locks only
 * the second. A starting replica can therefore fail if a second replica is running, but wait for {@code pbft doctor}.
 */
public final class DirectoryLock implements AutoCloseable {
    public static final String FILE_NAME = "in-use.lock";

    private static final Logger LOG = LoggerFactory.getLogger(DirectoryLock.class);
    private static final long OWNER_BYTE = 0;
    private static final long ACCESS_BYTE = 1;

    /**
     * The directories that this process has locked. Check this before opening a lock file, because POSIX locks belong
     * to the process, and closing any descriptor of the file releases the lock.
     */
    private static final ConcurrentSkipListSet<Path> LOCKED_DIRECTORIES = new ConcurrentSkipListSet<>();

    private final FileChannel channel;
    private final Path lockedPath;

    private DirectoryLock(FileChannel channel, Path lockedPath) {
        this.channel = channel;
        this.lockedPath = lockedPath;
    }

    /**
     * Creates the directory if necessary and locks it. Waits while a different process inspects it.
     *
     * @throws StorageFailure if the path is not a directory, is not writable or is in use
     */
    public static DirectoryLock acquire(Path directory, String description) {
        return acquire(directory, description, true);
    }

    /** Works like {@link #acquire}, for a command that ends by itself. It never waits, and a starting replica waits for it. */
    public static DirectoryLock acquireForCommand(Path directory, String description) {
        return acquire(directory, description, false);
    }

    private static DirectoryLock acquire(Path directory, String description, boolean asOwner) {
        String place = description + " " + directory.toAbsolutePath();
        createWritableDirectory(directory, place);
        @Nullable Path held = null;
        try {
            Path real = directory.toRealPath();
            if (!LOCKED_DIRECTORIES.add(real)) {
                throw inUseFailure(place);
            }
            held = real;
            FileChannel channel =
                    FileChannel.open(directory.resolve(FILE_NAME), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
            if (channel.tryLock(asOwner ? OWNER_BYTE : ACCESS_BYTE, 1, false) == null) {
                channel.close();
                throw inUseFailure(place);
            }
            if (asOwner && channel.tryLock(ACCESS_BYTE, 1, false) == null) {
                LOG.warn("Waiting until a command such as pbft doctor or pbft backup releases {}", place);
                channel.lock(ACCESS_BYTE, 1, false);
            }
            DirectoryLock lock = new DirectoryLock(channel, held);
            held = null;
            return lock;
        } catch (IOException e) {
            throw new StorageFailure(
                    place + " cannot be written (" + IoErrors.reason(e)
                            + "); check its permissions and its file system. " + IoErrors.REMOUNT_ADVICE,
                    e);
        } finally {
            if (held != null) {
                LOCKED_DIRECTORIES.remove(held);
            }
        }
    }

    /** Excludes other processes during an inspection. Holds no lock if the lock file is missing or read-only. */
    public record InspectionLock(@Nullable DirectoryLock lock) implements AutoCloseable {
        @Override
        public void close() {
            if (lock != null) {
                lock.close();
            }
        }
    }

    /**
     * Locks a directory for inspection, without creating it.
     *
     * @throws StorageFailure if the directory is in use
     */
    public static InspectionLock acquireForInspection(Path directory, String description) {
        return new InspectionLock(
                Files.isWritable(directory.resolve(FILE_NAME)) ? acquireForCommand(directory, description) : null);
    }

    /** Works like {@link #acquireForInspection}, but waits for the inspections of other processes. */
    public static InspectionLock acquireForStartup(Path directory, String description) {
        return new InspectionLock(
                Files.isWritable(directory.resolve(FILE_NAME)) ? acquire(directory, description) : null);
    }

    private static StorageFailure inUseFailure(String place) {
        return StorageFailure.inUse(place + " is in use by another process or store. Stop that process first. "
                + "Each running replica needs its own data directory");
    }

    private static void createWritableDirectory(Path directory, String place) {
        try {
            DurableFiles.createDirectories(directory);
        } catch (FileAlreadyExistsException e) {
            throw new StorageFailure(place + " is not a folder: a file is in the way at " + e.getFile(), e);
        } catch (IOException e) {
            throw new StorageFailure(
                    place + " cannot be created (" + IoErrors.reason(e)
                            + "); check the permissions of its parent directory",
                    e);
        }
        if (!Files.isWritable(directory)) {
            throw new StorageFailure(place + " cannot be written; check its permissions and its file system. "
                    + IoErrors.REMOUNT_ADVICE);
        }
    }

    /** Releases the lock. Idempotent. */
    @Override
    public void close() {
        if (!channel.isOpen()) {
            return;
        }
        try {
            channel.close();
            LOCKED_DIRECTORIES.remove(lockedPath);
        } catch (IOException e) {
            throw new StorageFailure("cannot release a directory lock: " + IoErrors.reason(e), e);
        }
    }
}
