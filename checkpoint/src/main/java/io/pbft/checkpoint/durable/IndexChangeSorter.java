package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.FullDiskDetector;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * An external merge sort for changes of the key index, ordered by LMDB key. In key order, a B+ tree touches each page
 * once. In the hash order of the state tree, it would touch a page for nearly every key.
 *
 * <p>Changes beyond {@link #RUN_BYTES_MAX} spill to a temporary file in sorted runs, with a CRC-32C on each record.
 * {@link #close} deletes the file. If the platform allows it, the file is unlinked as soon as it is open, so a crash
 * leaves nothing behind. Not thread-safe.
 */
final class IndexChangeSorter implements AutoCloseable {
    /** The memory limit for one run, including the overhead of each change. */
    static final int RUN_BYTES_MAX = 16 << 20;

    private static final int BYTES_PER_CHANGE = 200;

    private static final int IO_BUFFER_BYTES = 64 << 10;
    private static final int DELETION_MARKER = -1;

    /** Receives the sorted changes. */
    interface Sink {
        /** Receives a change. A null {@code record} is a deletion. */
        void accept(Bytes key, @Nullable Bytes record);
    }

    private final Path spillFile;
    private final int runBytesMax;
    private TreeMap<Bytes, Optional<Bytes>> currentRun = new TreeMap<>();
    private long runBytes;
    private long changeCount;

    /** Null until the first spill. */
    @Nullable
    FileChannel channel;

    /** The end offset of each run in the file. */
    private final List<Long> runEndOffsets = new ArrayList<>();

    /** Creates a sorter that spills to {@code spillFile} if necessary. */
    IndexChangeSorter(Path spillFile) {
        this(spillFile, RUN_BYTES_MAX);
    }

    IndexChangeSorter(Path spillFile, int runBytesMax) {
        this.spillFile = spillFile;
        this.runBytesMax = runBytesMax;
    }

    /** Adds a change. A null {@code record} is a deletion. Each key may be added only once. */
    void add(Bytes key, @Nullable Bytes record) {
        currentRun.put(key, Optional.ofNullable(record));
        changeCount++;
        runBytes += BYTES_PER_CHANGE + key.size() + (record == null ? 0 : record.size());
        if (runBytes >= runBytesMax) {
            spill();
        }
    }

    long changeCount() {
        return changeCount;
    }

    private void spill() {
        try {
            FileChannel out = channel;
            if (out == null) {
                out = DurableFiles.openPrivate(
                        spillFile,
                        StandardOpenOption.CREATE,
                        StandardOpenOption.TRUNCATE_EXISTING,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DELETE_ON_CLOSE);
                channel = out;
            }
            DataOutputStream data =
                    new DataOutputStream(new BufferedOutputStream(new NonClosingStream(out), IO_BUFFER_BYTES));
            for (Map.Entry<Bytes, Optional<Bytes>> change : currentRun.entrySet()) {
                write(data, change.getKey(), change.getValue().orElse(null));
            }
            data.flush();
            runEndOffsets.add(out.position());
        } catch (IOException e) {
            throw failure("cannot be written", e);
        }
        currentRun = new TreeMap<>();
        runBytes = 0;
    }

    private static void write(DataOutputStream out, Bytes key, @Nullable Bytes record) throws IOException {
        out.writeInt(checksum(key, record));
        out.writeShort(key.size());
        out.write(key.toByteArray());
        out.writeInt(record == null ? DELETION_MARKER : record.size());
        if (record != null) {
            out.write(record.toByteArray());
        }
    }

    private static int checksum(Bytes key, @Nullable Bytes record) {
        CRC32C crc = new CRC32C();
        key.addTo(crc);
        crc.update(record == null ? 0 : 1);
        if (record != null) {
            record.addTo(crc);
        }
        return (int) crc.getValue();
    }

    /** Passes all changes to the sink in ascending key order. May be called only once. */
    void forEach(Sink sink) {
        if (channel == null) {
            currentRun.forEach((key, record) -> sink.accept(key, record.orElse(null)));
            return;
        }
        spill();
        PriorityQueue<RunCursor> pieces = new PriorityQueue<>();
        long from = 0;
        for (long end : runEndOffsets) {
            RunCursor next = new RunCursor(channel, from, end);
            if (next.advance()) {
                pieces.add(next);
            }
            from = end;
        }
        while (!pieces.isEmpty()) {
            RunCursor least = pieces.remove();
            sink.accept(least.lmdbKey, least.record);
            if (least.advance()) {
                pieces.add(least);
            }
        }
    }

    @Override
    public void close() {
        if (channel != null) {
            try {
                channel.close();
            } catch (IOException e) {
                throw failure("cannot be closed", e);
            }
        }
    }

    private StorageFailure failure(String problem, IOException cause) {
        return FullDiskDetector.failure(
                "the file " + spillFile.toAbsolutePath() + " of a state transfer " + problem,
                spillFile.resolveSibling("."),
                cause);
    }

    /** A cursor over one sorted run in the file. */
    private final class RunCursor implements Comparable<RunCursor> {
        private final DataInputStream in;
        private Bytes lmdbKey = Bytes.EMPTY;
        private @Nullable Bytes record;

        RunCursor(FileChannel channel, long from, long to) {
            this.in = new DataInputStream(new FileRangeStream(channel, from, to));
        }

        boolean advance() {
            try {
                int first = in.read();
                if (first < 0) {
                    return false;
                }
                int checksum = first << 24 | in.readUnsignedByte() << 16 | in.readUnsignedShort();
                lmdbKey = read(in.readUnsignedShort());
                int size = in.readInt();
                record = size == DELETION_MARKER ? null : read(size);
                if (checksum != checksum(lmdbKey, record)) {
                    throw new IOException("a checksum is wrong");
                }
                return true;
            } catch (IOException e) {
                throw failure("cannot be read", e);
            }
        }

        private Bytes read(int size) throws IOException {
            if (size < 0 || size > StateTree.VALUE_BYTES_MAX * 2) {
                throw new IOException("a size is wrong");
            }
            byte[] bytes = new byte[size];
            in.readFully(bytes);
            return Bytes.wrap(bytes);
        }

        @Override
        public int compareTo(RunCursor other) {
            return lmdbKey.compareTo(other.lmdbKey);
        }
    }

    /** Reads a range of the file without moving the channel's position, which all runs share. */
    private static final class FileRangeStream extends InputStream {
        private final FileChannel channel;
        private final long end;
        private final ByteBuffer buffer = ByteBuffer.allocate(IO_BUFFER_BYTES).limit(0);
        private long position;

        FileRangeStream(FileChannel channel, long from, long to) {
            this.channel = channel;
            this.position = from;
            this.end = to;
        }

        private boolean fill() throws IOException {
            if (buffer.hasRemaining()) {
                return true;
            }
            if (position >= end) {
                return false;
            }
            buffer.clear().limit((int) Math.min(IO_BUFFER_BYTES, end - position));
            int read = channel.read(buffer, position);
            if (read <= 0) {
                throw new IOException("the file ends early");
            }
            position += read;
            buffer.flip();
            return true;
        }

        @Override
        public int read() throws IOException {
            return fill() ? Byte.toUnsignedInt(buffer.get()) : -1;
        }

        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
            if (!fill()) {
                return -1;
            }
            int size = Math.min(length, buffer.remaining());
            buffer.get(target, offset, size);
            return size;
        }
    }

    /** Writes to the channel without closing it, because the runs are read from it later. */
    private static final class NonClosingStream extends OutputStream {
        private final OutputStream out;

        NonClosingStream(FileChannel channel) {
            this.out = Channels.newOutputStream(channel);
        }

        @Override
        public void write(int octet) throws IOException {
            out.write(octet);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, length);
        }
    }
}
