package io.pbft.checkpoint.durable;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.checkpoint.io.FullDiskDetector;
import io.pbft.checkpoint.tree.StateTree;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.PriorityQueue;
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

    /** A change is one array, which is also its form in the file: checksum (4), key size (2), record size (4), key, record. */
    private static final int KEY_SIZE_AT = Integer.BYTES;

    private static final int RECORD_SIZE_AT = KEY_SIZE_AT + Short.BYTES;
    private static final int KEY_AT = RECORD_SIZE_AT + Integer.BYTES;
    private static final int DELETION_MARKER = -1;

    /** Receives the sorted changes. */
    interface Sink {
        /** Receives a change. A null {@code record} is a deletion. */
        void accept(Bytes key, @Nullable Bytes record);
    }

    private final Path spillFile;
    private final int runBytesMax;
    private final List<byte[]> currentRun = new ArrayList<>();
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
        byte[] change = new byte[KEY_AT + key.size() + (record == null ? 0 : record.size())];
        ByteBuffer header = ByteBuffer.wrap(change)
                .putShort(KEY_SIZE_AT, (short) key.size())
                .putInt(RECORD_SIZE_AT, record == null ? DELETION_MARKER : record.size());
        key.copyTo(change, KEY_AT);
        if (record != null) {
            record.copyTo(change, keyEnd(change));
        }
        header.putInt(0, checksum(change));
        currentRun.add(change);
        changeCount++;
        runBytes += BYTES_PER_CHANGE + change.length;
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
            // The stream stays open, because closing it would close the channel.
            OutputStream data = new BufferedOutputStream(Channels.newOutputStream(out), IO_BUFFER_BYTES);
            currentRun.sort(IndexChangeSorter::compare);
            for (byte[] change : currentRun) {
                data.write(change);
            }
            data.flush();
            runEndOffsets.add(out.position());
        } catch (IOException e) {
            throw failure("cannot be written", e);
        }
        currentRun.clear();
        runBytes = 0;
    }

    private static int keyEnd(byte[] change) {
        return KEY_AT + ((change[KEY_SIZE_AT] & 0xff) << Byte.SIZE | (change[KEY_SIZE_AT + 1] & 0xff));
    }

    private static int compare(byte[] left, byte[] right) {
        return Arrays.compareUnsigned(left, KEY_AT, keyEnd(left), right, KEY_AT, keyEnd(right));
    }

    private static int checksum(byte[] change) {
        CRC32C crc = new CRC32C();
        crc.update(change, KEY_SIZE_AT, change.length - KEY_SIZE_AT);
        return (int) crc.getValue();
    }

    private static void emit(byte[] change, Sink sink) {
        Bytes all = Bytes.wrap(change);
        sink.accept(
                all.view(KEY_AT, keyEnd(change)),
                all.getInt(RECORD_SIZE_AT) == DELETION_MARKER ? null : all.view(keyEnd(change), change.length));
    }

    /** Passes all changes to the sink in ascending key order. May be called only once. */
    void forEach(Sink sink) {
        if (channel == null) {
            currentRun.sort(IndexChangeSorter::compare);
            currentRun.forEach(change -> emit(change, sink));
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
            emit(least.change, sink);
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
        private final byte[] header = new byte[KEY_AT];
        private byte[] change = header;

        RunCursor(FileChannel channel, long from, long to) {
            this.in = new DataInputStream(new FileRangeStream(channel, from, to));
        }

        boolean advance() {
            try {
                if (in.read(header, 0, 1) < 0) {
                    return false;
                }
                in.readFully(header, 1, KEY_AT - 1);
                int size = Bytes.wrap(header).getInt(RECORD_SIZE_AT);
                if (size < DELETION_MARKER || size > StateTree.VALUE_BYTES_MAX * 2) {
                    throw new IOException("a size is wrong");
                }
                change = Arrays.copyOf(header, keyEnd(header) + Math.max(0, size));
                in.readFully(change, KEY_AT, change.length - KEY_AT);
                if (Bytes.wrap(change).getInt(0) != checksum(change)) {
                    throw new IOException("a checksum is wrong");
                }
                return true;
            } catch (IOException e) {
                throw failure("cannot be read", e);
            }
        }

        @Override
        public int compareTo(RunCursor other) {
            return compare(change, other.change);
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
}
