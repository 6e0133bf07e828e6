package io.pbft.replica.ledger.files;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.FailedWrites;
import io.pbft.checkpoint.io.PageCache;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** Stores a ledger in a directory. A file is open only from a write until its next sync. Thread-safe. */
public final class DiskLedgerFiles implements LedgerFiles {
    private final Path root;
    private final Map<String, UninterruptibleFile> unsynced = new HashMap<>();

    /** The directory entries that are known to be durable, for the most recently synced files. */
    private final Set<Path> durableNames = ConcurrentHashMap.newKeySet();

    private final boolean forGroup;

    /** Uses {@code root}, which is created with the first write. Only the owner can read the files of {@link #write}. */
    public DiskLedgerFiles(Path root) {
        this(root, false);
    }

    private DiskLedgerFiles(Path root, boolean forGroup) {
        this.root = root.toAbsolutePath();
        this.forGroup = forGroup;
    }

    /** Returns a directory whose new files only their owner and group can read, whatever the umask is. */
    public static DiskLedgerFiles unreadableForOthers(Path root) {
        return new DiskLedgerFiles(root, true);
    }

    /** Discards failed writes to the newest files. The caller must exclude other writers. */
    public static void discardFailedWrites(Path root) {
        FailedWrites.discardInNewestFiles(Stream.of("index", "bodies", "heads")
                .flatMap(kind -> children(root.resolve(kind).toFile())));
    }

    private static Stream<File> children(File directory) {
        return Stream.of(Objects.requireNonNullElse(directory.listFiles(), new File[0]));
    }

    @Override
    public Bytes read(String file, long offset, int length) {
        try (UninterruptibleFile in = UninterruptibleFile.open(root.resolve(file), StandardOpenOption.READ)) {
            ByteBuffer content = ByteBuffer.allocate((int) Math.max(0, Math.min(length, in.size() - offset)));
            in.readFully(content, offset);
            return Bytes.wrap(content.array()).view(0, content.position());
        } catch (NoSuchFileException e) {
            return Bytes.EMPTY;
        } catch (IOException e) {
            throw failure("read", file, e);
        }
    }

    @Override
    public long size(String file) {
        try {
            return Files.size(root.resolve(file));
        } catch (NoSuchFileException e) {
            return 0;
        } catch (IOException e) {
            throw failure("read", file, e);
        }
    }

    @Override
    public synchronized void write(String file, long offset, Bytes content) {
        try {
            UninterruptibleFile out = unsynced.get(file);
            if (out == null) {
                out = openForWriting(root.resolve(file));
                unsynced.put(file, out);
            }
            out.write(content.asReadOnlyBuffer(), offset);
        } catch (IOException e) {
            throw failure("write", file, e);
        }
    }

    @Override
    public void sync(String file) {
        UninterruptibleFile written;
        synchronized (this) {
            written = unsynced.remove(file);
        }
        Path path = root.resolve(file);
        try (UninterruptibleFile out = written == null ? openForWriting(path) : written) {
            out.force(false);
            syncName(path);
        } catch (IOException e) {
            PageCache.evict(path);
            throw failure("sync", file, e);
        }
    }

    @Override
    public void replace(String file, Bytes content) {
        Path path = root.resolve(file);
        try {
            createParent(path);
            DurableFiles.replace(path, content.toByteArray(), permissions("rw-r-----"));
            durableNames.add(path);
            syncName(path);
        } catch (IOException e) {
            throw failure("write", file, e);
        }
    }

    private void createParent(Path path) throws IOException {
        Path parent = Objects.requireNonNull(path.getParent());
        if (!Files.isDirectory(parent)) {
            Files.createDirectories(parent, permissions("rwxr-x---"));
        }
    }

    private UninterruptibleFile openForWriting(Path path) throws IOException {
        createParent(path);
        if (forGroup && Files.notExists(path)) {
            Files.createFile(path, permissions("rw-r-----"));
        }
        return UninterruptibleFile.open(path, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    }

    private FileAttribute<?>[] permissions(String mode) {
        return !forGroup
                ? new FileAttribute<?>[0]
                : new FileAttribute<?>[] {PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString(mode))};
    }

    /** Makes the directory entries of a file and of its parents durable. */
    private void syncName(Path path) throws IOException {
        if (durableNames.size() > 64) {
            durableNames.clear();
        }
        for (Path name = path; name != null && name.startsWith(root); name = name.getParent()) {
            Path parent = name.getParent();
            if (parent != null && !durableNames.contains(name)) {
                Directories.fsync(parent);
                durableNames.add(name);
            }
        }
    }

    private StorageFailure failure(String action, String file, IOException cause) {
        return new StorageFailure("cannot " + action + " the ledger file " + root.resolve(file) + ": " + cause, cause);
    }

    @Override
    public synchronized void close() {
        for (String file : List.copyOf(unsynced.keySet())) {
            try {
                Objects.requireNonNull(unsynced.remove(file)).close();
            } catch (IOException e) {
                throw failure("close", file, e);
            }
        }
    }

    @Override
    public String toString() {
        return root.toString();
    }
}
