package io.pbft.gateway;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.Directories;
import io.pbft.checkpoint.io.FailedWrites;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.wire.WireReader;
import io.pbft.support.text.Phrases;
import io.pbft.transport.DaemonThreads;
import java.io.BufferedInputStream;
import java.io.DataInput;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.zip.CRC32C;

/**
 * An append-only log whose records expire a segment at a time. A record's position is its offset in the concatenation of
 * all segments, and each file is named after the position of its first byte. Thread-safe, and immune to interrupts.
 *
 * <pre>
 * segment   "PBFTKEY1", owner (32), synced length (8), its complement (8), records
 * record    content size (4), CRC-32C of the rest (4), time in milliseconds (8), content
 * </pre>
 *
 * The synced length is updated after each fsync. An invalid record beyond it is an interrupted write and is discarded.
 * An invalid record before it is corruption, and the log refuses to open. The last segment names the current owner.
 */
public final class SegmentLog implements AutoCloseable {
    private static final Bytes MAGIC = Bytes.utf8("PBFTKEY1");
    private static final int LENGTH_OFFSET = 40;
    private static final int HEADER_BYTES = 56;
    private static final int RECORD_HEADER_BYTES = 16;
    private static final int CONTENT_BYTES_MAX = 4 << 20;
    private static final long SEGMENT_BYTES = 8 << 20;
    private static final int SEGMENTS_PER_RETENTION = 8;

    private final Path directory;
    private final long retentionMillis;
    private final LongSupplier clock;

    /** Its queue has one task per waiting caller of {@link #sync}. */
    private final ExecutorService syncThread = Executors.newSingleThreadExecutor(DaemonThreads.factory("gateway-sync"));

    private final CompletableFuture<Void> failure = new CompletableFuture<>();

    /** The time of each segment's newest record, by the segment's position. */
    private final TreeMap<Long, Long> segments = new TreeMap<>();

    private Digest owner = Digest.ZERO;
    private RandomAccessFile active;
    private long activeSinceMillis;
    private long end;
    private long syncedEnd;

    /**
     * Opens or creates the log in a directory that the caller has locked, and passes every record to {@code reader}.
     *
     * @param firstOwner supplies the owner if the log does not exist yet, or throws to prevent its creation
     * @throws StorageFailure if the log is corrupt
     */
    public SegmentLog(
            Path directory,
            Supplier<Digest> firstOwner,
            Duration retention,
            LongSupplier clock,
            ObjLongConsumer<Bytes> reader) {
        this.directory = directory;
        this.retentionMillis = retention.toMillis();
        this.clock = clock;
        try (Stream<Path> files = Files.list(directory)) {
            files.map(file -> file.getFileName().toString())
                    .filter(name -> name.matches("[0-9]{18}\\.keys"))
                    .forEach(name -> segments.put(Long.valueOf(name.substring(0, 18)), 0L));
            if (segments.isEmpty()) {
                owner = firstOwner.get();
                LogClaim.discardId(directory);
                createSegment(0);
            }
            FailedWrites.discard(file(segments.lastKey()));
            end = segments.firstKey();
            for (long base : segments.keySet()) {
                Directories.closeToOthers(file(base));
                scan(base, reader);
            }
            active = new RandomAccessFile(file(segments.lastKey()).toFile(), "rw");
            active.setLength(end - segments.lastKey());
            // A killed process may have left records only in the page cache.
            active.getFD().sync();
            markSynced(end);
        } catch (IOException e) {
            throw fail(e);
        }
    }

    private void scan(long base, ObjLongConsumer<Bytes> reader) throws IOException {
        if (base != end) {
            throw corrupt("the records before " + file(base).getFileName() + " are missing");
        }
        try (DataInputStream in = new DataInputStream(
                new BufferedInputStream(new FileInputStream(file(base).toFile())))) {
            Bytes header = Bytes.wrap(in.readNBytes(HEADER_BYTES));
            if (header.size() < HEADER_BYTES
                    || !header.startsWith(MAGIC)
                    || header.getLong(LENGTH_OFFSET) != ~header.getLong(LENGTH_OFFSET + Long.BYTES)) {
                throw corrupt(file(base).getFileName() + " has an invalid header");
            }
            owner = new WireReader(header.slice(MAGIC.size(), LENGTH_OFFSET)).digest("owner");
            end = base + HEADER_BYTES;
            activeSinceMillis = clock.getAsLong();
            for (Optional<Bytes> next = readRecord(in); next.isPresent(); next = readRecord(in)) {
                Bytes record = next.get();
                activeSinceMillis = Math.min(activeSinceMillis, record.getLong(0));
                segments.merge(base, record.getLong(0), Math::max);
                reader.accept(record.slice(Long.BYTES, record.size()), end);
                end += RECORD_HEADER_BYTES + record.size() - Long.BYTES;
            }
            if (end - base < header.getLong(LENGTH_OFFSET)) {
                throw corrupt(file(base).getFileName() + " has no valid record at byte " + (end - base));
            }
        }
    }

    /** Returns the time and the content of the next record, or empty if it is incomplete or invalid. */
    private static Optional<Bytes> readRecord(DataInput in) throws IOException {
        try {
            int size = in.readInt();
            int expected = in.readInt();
            if (size <= 0 || size > CONTENT_BYTES_MAX) {
                return Optional.empty();
            }
            byte[] record = new byte[Long.BYTES + size];
            in.readFully(record);
            return checksum(record, 0) == expected ? Optional.of(Bytes.wrap(record)) : Optional.empty();
        } catch (EOFException e) {
            return Optional.empty();
        }
    }

    private static int checksum(byte[] bytes, int from) {
        CRC32C checksum = new CRC32C();
        checksum.update(bytes, from, bytes.length - from);
        return (int) checksum.getValue();
    }

    private static byte[] lengthField(long length) {
        return ByteBuffer.allocate(2 * Long.BYTES)
                .putLong(length)
                .putLong(~length)
                .array();
    }

    private void createSegment(long base) throws IOException {
        Bytes header = MAGIC.concat(owner.toBytes()).concat(Bytes.wrap(lengthField(HEADER_BYTES)));
        DurableFiles.replace(file(base), header.toByteArray(), DurableFiles.ownerOnly(directory));
        segments.put(base, 0L);
    }

    private Path file(long base) {
        return directory.resolve(String.format(Locale.ROOT, "%018d.keys", base));
    }

    /** Appends a record and returns its position. It survives the process immediately, and a power failure after a sync. */
    public synchronized long append(Bytes content) {
        long now = clock.getAsLong();
        ByteBuffer record = ByteBuffer.allocate(RECORD_HEADER_BYTES + content.size());
        record.putInt(content.size()).putInt(0).putLong(now).put(content.asReadOnlyBuffer());
        record.putInt(Integer.BYTES, checksum(record.array(), 2 * Integer.BYTES));
        try {
            active.seek(end - segments.lastKey());
            active.write(record.array());
        } catch (IOException e) {
            throw fail(e);
        }
        segments.merge(segments.lastKey(), now, Math::max);
        end += record.capacity();
        return end - record.capacity();
    }

    /** Returns a future that completes once all earlier records are durable. Concurrent calls share an fsync. */
    public synchronized CompletableFuture<Void> sync() {
        if (failure.isDone()) {
            return failure;
        }
        long wanted = end;
        return syncedEnd >= wanted
                ? CompletableFuture.completedFuture(null)
                : CompletableFuture.runAsync(() -> syncUpTo(wanted), syncThread);
    }

    /** Runs on the sync thread. No other thread replaces the active segment meanwhile. */
    private void syncUpTo(long wanted) {
        long reached;
        synchronized (this) {
            // After a failed fsync, a later one can succeed although data was lost.
            if (failure.isDone()) {
                throw new StorageFailure("an earlier write to " + directory + " failed");
            }
            if (syncedEnd >= wanted) {
                return;
            }
            reached = end;
        }
        try {
            active.getFD().sync();
            markSynced(reached);
            rollIfDue();
        } catch (IOException e) {
            throw fail(e);
        }
    }

    private synchronized void markSynced(long reached) throws IOException {
        active.seek(LENGTH_OFFSET);
        active.write(lengthField(reached - segments.lastKey()));
        syncedEnd = reached;
    }

    private synchronized void rollIfDue() throws IOException {
        long now = clock.getAsLong();
        if (end - segments.lastKey() >= SEGMENT_BYTES
                || now - activeSinceMillis >= retentionMillis / SEGMENTS_PER_RETENTION) {
            roll(now);
        }
    }

    private void roll(long now) throws IOException {
        active.getFD().sync();
        markSynced(end);
        createSegment(end);
        active.close();
        active = new RandomAccessFile(file(end).toFile(), "rw");
        activeSinceMillis = now;
        end += HEADER_BYTES;
        syncedEnd = end;
    }

    public synchronized Digest owner() {
        return owner;
    }

    /** Makes all records durable, and only then the new owner. No {@link #sync} may be in progress. */
    public synchronized void changeOwner(Digest next) {
        owner = next;
        try {
            roll(clock.getAsLong());
        } catch (IOException e) {
            throw fail(e);
        }
    }

    /** Returns the content of the record at a position. */
    public Bytes read(long position) {
        long base = segmentOf(position);
        try (RandomAccessFile in = new RandomAccessFile(file(base).toFile(), "r")) {
            in.seek(position - base);
            Bytes record = readRecord(in).orElseThrow(() -> corrupt("there is no valid record at " + position));
            return record.slice(Long.BYTES, record.size());
        } catch (IOException e) {
            throw new StorageFailure("cannot read " + file(base) + ": " + Phrases.describeFileError(e), e);
        }
    }

    private synchronized long segmentOf(long position) {
        return Objects.requireNonNullElse(segments.floorKey(position), position);
    }

    /**
     * Deletes the segments whose records are all older than the retention period.
     *
     * @param firstNeeded supplies the position of the first record that must be retained regardless of its age
     * @return the position at which the log now starts
     */
    public synchronized long deleteExpired(LongSupplier firstNeeded) {
        while (segments.size() > 1) {
            Map.Entry<Long, Long> oldest = segments.firstEntry();
            if (clock.getAsLong() - oldest.getValue() <= retentionMillis
                    || segmentOf(firstNeeded.getAsLong()) == oldest.getKey()) {
                break;
            }
            try {
                Files.delete(file(oldest.getKey()));
                DurableFiles.syncDirectory(directory);
            } catch (IOException e) {
                throw fail(e);
            }
            segments.pollFirstEntry();
        }
        return segments.firstKey();
    }

    /** Returns a future that fails when a write fails. No later record is then reported as durable. */
    CompletableFuture<Void> failure() {
        return failure;
    }

    /** Fails the log as a failed write does. */
    void abort(RuntimeException cause) {
        failure.completeExceptionally(cause);
    }

    private StorageFailure fail(IOException cause) {
        StorageFailure error = new StorageFailure(
                "cannot store idempotency keys in " + directory + ": " + Phrases.describeFileError(cause)
                        + ". Check the directory's permissions and free space, and start the gateway again",
                cause);
        failure.completeExceptionally(error);
        return error;
    }

    private StorageFailure corrupt(String problem) {
        return new StorageFailure("the idempotency keys in " + directory + " are corrupt: " + problem
                + ". The gateway starts if you move the directory away, but retries of earlier requests then"
                + " execute again");
    }

    @Override
    public void close() {
        sync().exceptionally(alreadyReported -> null).join();
        syncThread.shutdown();
        try {
            active.close();
        } catch (IOException e) {
            throw fail(e);
        }
    }
}
