package io.pbft.checkpoint.lmdb;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.StorageFailure.Part;
import io.pbft.checkpoint.io.CopyOnWrite;
import io.pbft.checkpoint.io.DirectoryLock;
import io.pbft.checkpoint.io.FailedWrites;
import io.pbft.checkpoint.io.FullDiskDetector;
import io.pbft.checkpoint.io.IntegrityCheckReader;
import io.pbft.checkpoint.io.PageCache;
import io.pbft.checkpoint.io.UninterruptibleFile;
import io.pbft.crypto.Bytes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.lmdbjava.Dbi;
import org.lmdbjava.DbiFlags;
import org.lmdbjava.Env;
import org.lmdbjava.EnvFlags;
import org.lmdbjava.LmdbException;
import org.lmdbjava.LmdbNativeException;
import org.lmdbjava.Stat;
import org.lmdbjava.Txn;

/**
 * An LMDB environment in its own locked directory. It grows automatically and reports errors with advice.
 *
 * <p>Commits are synchronous and the map is read-only. With MDB_WRITEMAP a full disk would crash the process, and with
 * MDB_NOSYNC a power loss could corrupt the file. Read transactions are not bound to threads (MDB_NOTLS).
 *
 * <p>Only one thread writes. Any thread may open a read transaction for its exclusive use.
 */
public final class LmdbEnvironment implements AutoCloseable {
    public static final String DATA_FILE = "data.mdb";
    public static final String LOCK_FILE = "lock.mdb";

    /** EINVAL, EFBIG, MDB_CORRUPTED and MDB_PAGE_NOTFOUND. */
    private static final Set<Integer> INVALID_PAGE_ERRORS = Set.of(22, 27, -30_796, -30_797);

    /** LMDB locks the byte of its lock file whose offset is the reader's process ID, and fails with this code if it is taken. */
    private static final int EAGAIN = 11;

    /** The mode rw------- for new files. By default, every user could read the state. */
    private static final int OWNER_ONLY = 0b110_000_000;

    /** The size of the lock file for LMDB's default number of readers. */
    private static final int LOCK_FILE_BYTES = 8192;

    /** A sanity limit on the map size. */
    private static final long MAP_BYTES_MAX = 1L << 46;

    /**
     * Address space that a reader maps beyond the end of a file that another process is writing. It only has to cover
     * the growth until the read transaction starts, because a transaction never sees pages that are added later.
     */
    private static final long READER_HEADROOM_BYTES = 4L << 30;

    private final Path directory;
    private final String displayName;
    private final @Nullable DirectoryLock lock;
    private final Env<ByteBuffer> env;
    private volatile long mapBytes;
    private volatile boolean hasFailedWrite;
    private boolean closed;

    private LmdbEnvironment(Path directory, String displayName, @Nullable DirectoryLock lock, Env<ByteBuffer> env) {
        this.directory = directory;
        this.displayName = displayName;
        this.lock = lock;
        this.env = env;
        this.mapBytes = env.info().mapSize;
    }

    /**
     * Checks the file and opens the environment.
     *
     * @param label the name to use in messages, for example "the state"
     * @param mapBytes the initial address space, which consumes neither memory nor disk space
     * @param values verifies every record before LMDB opens the file. If it is null, the file is not checked
     * @throws StorageFailure if the environment cannot be opened or is corrupt
     */
    public static LmdbEnvironment open(
            Path dir, String label, long mapBytes, int databases, LmdbFileCheck.@Nullable RecordCheck values) {
        LmdbLibrary.requireLoaded(label + " " + dir.toAbsolutePath());
        DirectoryLock lock = DirectoryLock.acquire(dir, label);
        try {
            if (values != null) {
                checkPages(dir, label, values);
            }
            return openForWriting(dir, label, lock, mapBytes, databases);
        } catch (LmdbException | IOException e) {
            lock.close();
            throw failure("cannot be opened", label, dir, e);
        } catch (RuntimeException e) {
            lock.close();
            throw e;
        }
    }

    private static LmdbEnvironment openForWriting(
            Path dir, String label, DirectoryLock lock, long mapBytes, int databases) throws IOException {
        CopyOnWrite.disable(dir);
        resetLockFile(dir.resolve(LOCK_FILE));
        Env<ByteBuffer> env = Env.builder(new LmdbBufferProxy())
                .mapSize(mapBytes)
                .maxDbs(databases)
                .filePermissions(OWNER_ONLY)
                .flags(EnvFlags.MDB_NOTLS)
                .open(dir);
        return new LmdbEnvironment(dir, label, lock, env);
    }

    /**
     * Checks the file and opens the environment read-only, without creating or modifying any file. It excludes other
     * processes unless the directory lacks its lock file, as after a restore.
     *
     * @throws StorageFailure if the environment cannot be opened, is in use or is corrupt
     */
    public static LmdbEnvironment openStopped(Path dir, String label, int databases, LmdbFileCheck.RecordCheck values) {
        DirectoryLock lock =
                Files.exists(dir.resolve(DirectoryLock.FILE_NAME)) ? DirectoryLock.acquireForCommand(dir, label) : null;
        LmdbEnvironment opened = null;
        try {
            checkPages(dir, label, values);
            opened = openReadOnly(dir, label, lock, databases, EnvFlags.MDB_NOLOCK);
            return opened;
        } catch (IOException e) {
            throw failure("cannot be opened", label, dir, e);
        } finally {
            if (opened == null && lock != null) {
                lock.close();
            }
        }
    }

    /**
     * Closes an environment from {@link #openStopped} and opens it for writing, without releasing the directory.
     *
     * @throws StorageFailure if the environment cannot be opened
     */
    public LmdbEnvironment reopenForWriting(long mapBytes, int databases) {
        DirectoryLock held = lock == null ? DirectoryLock.acquire(directory, displayName) : lock;
        closed = true;
        env.close();
        try {
            return openForWriting(directory, displayName, held, mapBytes, databases);
        } catch (LmdbException | IOException e) {
            held.close();
            throw failure("cannot be opened", displayName, directory, e);
        }
    }

    /**
     * Opens an environment read-only while another process uses it. That process has already checked the file.
     *
     * @throws StorageFailure if the environment cannot be opened
     */
    public static LmdbEnvironment openWhileInUse(Path dir, String label, int databases) {
        return openReadOnly(dir, label, null, databases, EnvFlags.MDB_NOTLS);
    }

    /**
     * Opens an environment without modifying any file. The caller must have checked it and must exclude writers.
     *
     * @throws StorageFailure if the environment cannot be opened
     */
    public static LmdbEnvironment openWithoutLock(Path dir, String label, int databases) {
        return openReadOnly(dir, label, null, databases, EnvFlags.MDB_NOLOCK);
    }

    private static LmdbEnvironment openReadOnly(
            Path dir, String label, @Nullable DirectoryLock lock, int databases, EnvFlags locking) {
        LmdbLibrary.requireLoaded(label + " " + dir.toAbsolutePath());
        try {
            Env<ByteBuffer> env = Env.builder(new LmdbBufferProxy())
                    .mapSize(Files.size(dir.resolve(DATA_FILE)) + READER_HEADROOM_BYTES)
                    .maxDbs(databases)
                    .flags(locking, EnvFlags.MDB_RDONLY_ENV)
                    .open(dir);
            return new LmdbEnvironment(dir, label, lock, env);
        } catch (LmdbException | IOException e) {
            throw failure("cannot be opened", label, dir, e);
        }
    }

    private static void checkPages(Path dir, String label, LmdbFileCheck.RecordCheck values) throws IOException {
        Path data = dir.resolve(DATA_FILE);
        try {
            LmdbFileCheck.check(data, values);
            if (data.toFile().length() > 0) {
                // The last process may have been killed before it could evict the new pages of a failed transaction.
                FailedWrites.discard(data, LmdbFileCheck.committedBytes(data));
            }
        } catch (LmdbFileCheck.CorruptionException damage) {
            throw corruptionFailure(data, label, String.valueOf(damage.getMessage()));
        }
    }

    /**
     * Resets LMDB's lock file, which tracks readers and the writer. If no process has it open, its contents are stale
     * or corrupt. Writing it also allocates its blocks, which matters because LMDB writes it through a memory map and a
     * full disk would then crash the process.
     *
     * <p>The file is left unchanged if an LMDB tool such as mdb_copy has it locked, because a reset would make that
     * tool crash or read pages that are being overwritten.
     */
    private static void resetLockFile(Path file) throws IOException {
        if (CopyOnWrite.fileSystem(file).isPresent()) {
            // Copy-on-write can be disabled only for an empty file.
            try (UninterruptibleFile open = UninterruptibleFile.open(file, StandardOpenOption.WRITE)) {
                if (open.tryLock()) {
                    Files.write(file, new byte[0]);
                }
            }
            CopyOnWrite.disable(file);
        }
        try (UninterruptibleFile open = UninterruptibleFile.open(
                file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            if (open.tryLock()) {
                open.write(ByteBuffer.allocate(LOCK_FILE_BYTES), 0);
            }
        }
    }

    public Path directory() {
        return directory;
    }

    public Path dataFile() {
        return directory.resolve(DATA_FILE);
    }

    /** Returns the path of another file in the environment's directory. */
    public Path file(String name) {
        return directory.resolve(name);
    }

    public Dbi<ByteBuffer> database(String name) {
        try {
            return env.dbiBuilder()
                    .name(name)
                    .defaultComparator()
                    .flags(DbiFlags.MDB_CREATE)
                    .open();
        } catch (LmdbException e) {
            throw failure("cannot be opened", displayName, directory, e);
        }
    }

    /** Opens a database without creating it, and returns null if there is none. */
    public @Nullable Dbi<ByteBuffer> existingDatabase(String name) {
        try {
            return env.dbiBuilder().name(name).defaultComparator().open();
        } catch (Dbi.KeyNotFoundException e) {
            return null;
        } catch (LmdbException e) {
            throw failure("cannot be opened", displayName, directory, e);
        }
    }

    public Txn<ByteBuffer> read() {
        try {
            return env.txnRead();
        } catch (LmdbException e) {
            throw failure("cannot be read", displayName, directory, e);
        }
    }

    /** Runs {@code reading} in a new read transaction. */
    public <T> T read(Function<Txn<ByteBuffer>, T> reading) {
        try (Txn<ByteBuffer> txn = read()) {
            return reading.apply(txn);
        } catch (LmdbException e) {
            throw operationFailure("cannot be read", e);
        }
    }

    /** Returns the size of a table's pages. */
    public static long tableBytes(Txn<ByteBuffer> txn, Dbi<ByteBuffer> table) {
        Stat stat = table.stat(txn);
        return (stat.branchPages + stat.leafPages + stat.overflowPages) * stat.pageSize;
    }

    public long fileBytes() {
        return dataFile().toFile().length();
    }

    /** Calls {@link #write(Consumer, Consumer)} for a caller that has no open read transaction. */
    public void write(Consumer<Txn<ByteBuffer>> work) {
        write(work, Runnable::run);
    }

    /**
     * Runs {@code work} in one transaction, which is durable on return. If the map is full, it is enlarged and {@code
     * work} is repeated.
     *
     * @param grow runs the given resize action while no read transaction is open
     * @throws StorageFailure if the transaction did not become durable
     */
    public void write(Consumer<Txn<ByteBuffer>> work, Consumer<Runnable> grow) {
        while (true) {
            try (Txn<ByteBuffer> txn = env.txnWrite()) {
                work.accept(txn);
                txn.commit();
                return;
            } catch (Env.MapFullException e) {
                if (mapBytes >= MAP_BYTES_MAX) {
                    throw failure("is full", displayName, directory, e);
                }
            } catch (LmdbException e) {
                throw writeFailure(e);
            }
            // The map was full. The transaction was aborted without effect, so it can be repeated.
            grow.accept(this::enlargeMap);
        }
    }

    /**
     * Defines how an install is split into transactions. LMDB buffers a transaction's changes in memory until commit.
     *
     * @param bytes the approximate maximum size of a transaction's changes
     * @param onCommit called after each commit
     */
    public record TransactionLimit(long bytes, Runnable onCommit) {}

    /** A sequence of write transactions. */
    public final class SplitTransaction {
        /** Each changed record may dirty one page. */
        public static final int PAGE_BYTES = 4096;

        private final TransactionLimit limit;
        private Txn<ByteBuffer> txn = env.txnWrite();
        private long uncommittedBytes;

        private SplitTransaction(TransactionLimit limit) {
            this.limit = limit;
        }

        /** Returns the current transaction, which is valid until the next call of {@link #countWriteAndMaybeCommit}. */
        public Txn<ByteBuffer> txn() {
            return txn;
        }

        /** Accounts for changed records, and commits the transaction if it has reached its size limit. */
        public void countWriteAndMaybeCommit(int records, int recordBytes) {
            uncommittedBytes += (long) records * PAGE_BYTES + recordBytes;
            if (uncommittedBytes >= limit.bytes()) {
                commit();
                txn = env.txnWrite();
                uncommittedBytes = 0;
            }
        }

        private void commit() {
            txn.commit();
            txn.close();
            limit.onCommit().run();
        }
    }

    /**
     * Runs {@code work} in as many transactions as necessary. Each is durable before the next starts.
     *
     * @param grow as for {@link #write}. After a resize, committed transactions remain and {@code work} is repeated
     * @throws StorageFailure if any transaction did not become durable
     */
    public void writeInTransactions(TransactionLimit size, Consumer<SplitTransaction> work, Consumer<Runnable> grow) {
        while (true) {
            SplitTransaction parts = null;
            try {
                parts = new SplitTransaction(size);
                work.accept(parts);
                parts.commit();
                return;
            } catch (Env.MapFullException e) {
                if (mapBytes >= MAP_BYTES_MAX || parts == null) {
                    throw failure("is full", displayName, directory, e);
                }
            } catch (LmdbException e) {
                throw writeFailure(e);
            } finally {
                if (parts != null) {
                    parts.txn.close();
                }
            }
            grow.accept(this::enlargeMap);
        }
    }

    /** Clears the reader slots of dead processes, which would otherwise pin old pages and make the file grow. */
    public void clearStaleReaders() {
        try {
            env.readerCheck();
        } catch (LmdbException e) {
            throw failure("cannot be read", displayName, directory, e);
        }
    }

    /** Enlarges the map to at least {@code times} the space currently in use. */
    public void ensureMapCapacity(int times, Consumer<Runnable> grow) {
        long used = (env.info().lastPageNumber + 1) * env.stat().pageSize;
        while (mapBytes < times * used && mapBytes < MAP_BYTES_MAX) {
            grow.accept(this::enlargeMap);
        }
    }

    private void enlargeMap() {
        try {
            long doubled = mapBytes * 2;
            env.setMapSize(doubled);
            mapBytes = doubled;
        } catch (LmdbException e) {
            throw failure("cannot grow beyond " + mapBytes + " bytes", displayName, directory, e);
        }
    }

    public long mapBytes() {
        return mapBytes;
    }

    /** Creates the failure for corruption that a read detected. */
    public StorageFailure corruptionFailure(String location, String detail) {
        return corruptionFailure(dataFile(), displayName, location + ": " + detail);
    }

    /** Creates the failure for corruption, from a description of its place and kind. */
    public StorageFailure corruptionFailure(@Nullable String description) {
        return corruptionFailure(dataFile(), displayName, String.valueOf(description));
    }

    private static StorageFailure corruptionFailure(Path file, String label, String detail) {
        return StorageFailure.damaged(
                Part.STATE,
                label + " " + file.toAbsolutePath() + " is damaged at " + detail
                        + ". Check the disk's health, then restart this replica to fetch " + label + " from its peers");
    }

    public StorageFailure operationFailure(String operation, LmdbException cause) {
        return failure(operation, displayName, directory, cause);
    }

    /**
     * LMDB has no checksums. It frees a changed page under the number in the page's header, and later uses that number as an
     * offset. Corruption can therefore look like a limit on the file's size, and only a check of the pages tells them apart.
     */
    private StorageFailure writeFailure(LmdbException cause) {
        if (cause instanceof LmdbNativeException error && INVALID_PAGE_ERRORS.contains(error.resultCode())) {
            try (IntegrityCheckReader file = IntegrityCheckReader.openUncached(dataFile())) {
                LmdbFileCheck.checkPages(file, LmdbFileCheck.lastTransactionId(file));
            } catch (LmdbFileCheck.CorruptionException e) {
                return corruptionFailure(e.getMessage());
            } catch (IOException e) {
                cause.addSuppressed(e);
            }
        }
        // A start evicts only the end of the file, because reading a large state from the disk takes long.
        hasFailedWrite = true;
        PageCache.evict(dataFile());
        return failure("cannot be written", displayName, directory, cause);
    }

    private static StorageFailure failure(String problem, String label, Path dir, Exception cause) {
        int errno = cause instanceof LmdbNativeException error ? error.resultCode() : 0;
        String subject = label + " " + dir.toAbsolutePath() + " " + problem;
        if (errno == EAGAIN) {
            return new StorageFailure(
                    subject + ", because a process in a different container reads it under the same process ID. Run"
                            + " the command in that container, or let both containers share their process IDs",
                    cause);
        }
        return FullDiskDetector.failure(subject, dir, errno, String.valueOf(cause.getMessage()), cause);
    }

    /** Closes the environment. All read transactions must already be closed. Idempotent. */
    @Override
    public void close() {
        if (!closed) {
            closed = true;
            env.close();
            if (hasFailedWrite) {
                // The first eviction skipped the pages that were mapped.
                FailedWrites.discard(dataFile());
            }
            if (lock != null) {
                lock.close();
            }
        }
    }

    /** A reusable direct buffer for passing keys to LMDB. Not thread-safe. */
    public static final class KeyBuffer {
        /** LMDB's default limit. */
        static final int KEY_BYTES_MAX = 511;

        private final ByteBuffer buffer = ByteBuffer.allocateDirect(KEY_BYTES_MAX);

        public ByteBuffer of(Bytes bytes) {
            return buffer.clear().put(bytes.asReadOnlyBuffer()).flip();
        }
    }

    /** Copies an LMDB buffer, which is valid only during its transaction. */
    public static Bytes copyToBytes(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.duplicate().get(bytes);
        return Bytes.wrap(bytes);
    }
}
