package io.pbft.checkpoint.journal;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.FullDiskDetector;
import io.pbft.checkpoint.io.UninterruptibleFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * A file next to the journal directory that records the journal ID and a lower bound on the last durable group. It is
 * synced when the journal is opened and closed. In between, it is written after each group without an fsync.
 *
 * <p>The file's existence proves that a journal was created. Its group number survives a process crash. After a power
 * loss the number may be stale, or corrupt and therefore ignored. A journal that ends before that number has lost
 * durable data.
 *
 * <p>The file is locked while it is open, because an operator might delete the directory's own lock file as a leftover.
 * On POSIX systems, closing any channel to the file releases the lock, so a process that has it open must not call
 * {@link #readWithoutLock}.
 *
 * <p>Not thread-safe.
 */
final class JournalMarkFile implements AutoCloseable {
    static final String FILE_NAME = "journal.mark";

    private static final int FILE_BYTES = 2 * Long.BYTES + Integer.BYTES;

    /** The contents of the file. */
    record Mark(long journalId, long durableGroup) {}

    private final Path directory;
    private final Path file;
    private final UninterruptibleFile openFile;
    private final ByteBuffer buffer = ByteBuffer.allocateDirect(FILE_BYTES);
    private final CRC32C crc = new CRC32C();

    private JournalMarkFile(Path directory, UninterruptibleFile openFile) {
        this.directory = directory;
        this.file = file(directory);
        this.openFile = openFile;
    }

    static Path file(Path dir) {
        return dir.resolve(FILE_NAME);
    }

    /** Reads the mark of a journal that is not open. Returns empty if the mark is missing or corrupt. */
    static Optional<Mark> readWithoutLock(Path dir) {
        Path file = file(dir);
        if (!Files.exists(file)) {
            return Optional.empty();
        }
        try (UninterruptibleFile opened = UninterruptibleFile.open(file, StandardOpenOption.READ)) {
            return read(opened);
        } catch (IOException e) {
            throw failure(file, "read", e);
        }
    }

    private static Optional<Mark> read(UninterruptibleFile opened) {
        ByteBuffer in = ByteBuffer.allocate(FILE_BYTES);
        try {
            opened.readFully(in, 0);
            if (in.hasRemaining()) {
                return Optional.empty();
            }
        } catch (IOException e) {
            // Treat an unreadable mark like a corrupt one.
            return Optional.empty();
        }
        CRC32C crc = new CRC32C();
        crc.update(in.flip().limit(FILE_BYTES - Integer.BYTES));
        in.clear();
        Mark mark = new Mark(in.getLong(), in.getLong());
        return in.getInt() == (int) crc.getValue() ? Optional.of(mark) : Optional.empty();
    }

    /**
     * Opens and locks the mark, and creates it if necessary.
     *
     * @throws StorageFailure if another process has it open, or it cannot be opened
     */
    static JournalMarkFile open(Path dir) {
        Path file = file(dir);
        try {
            UninterruptibleFile opened = UninterruptibleFile.open(
                    file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
            if (!opened.tryLock()) {
                opened.close();
                throw new StorageFailure("the journal of " + file.toAbsolutePath()
                        + " is in use by another process. Stop that process first."
                        + " Each running replica needs its own data directory");
            }
            return new JournalMarkFile(dir, opened);
        } catch (IOException e) {
            throw failure(file, "opened", e);
        }
    }

    /** Reads the mark, or returns empty if it is corrupt. */
    Optional<Mark> read() {
        return read(openFile);
    }

    void write(Mark mark) {
        buffer.clear().putLong(mark.journalId()).putLong(mark.durableGroup());
        crc.reset();
        crc.update(buffer.flip());
        buffer.limit(FILE_BYTES).putInt((int) crc.getValue()).flip();
        try {
            openFile.write(buffer, 0);
        } catch (IOException e) {
            throw failure(file, "written", e);
        }
    }

    /** Syncs the file and its directory entry. */
    void force() {
        try {
            openFile.force(true);
            Directories.fsync(directory);
        } catch (IOException e) {
            throw failure(file, "made durable", e);
        }
    }

    private static StorageFailure failure(Path file, String problem, IOException cause) {
        return FullDiskDetector.failure(
                file.toAbsolutePath() + " cannot be " + problem, file.resolveSibling("."), cause);
    }

    @Override
    public void close() {
        try {
            openFile.close();
        } catch (IOException e) {
            throw failure(file, "closed", e);
        }
    }
}
