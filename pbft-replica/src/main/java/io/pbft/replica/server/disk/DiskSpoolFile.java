package io.pbft.replica.server.disk;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.DELETE_ON_CLOSE;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.replica.transfer.SpoolFile;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A {@link SpoolFile} in a replica's data directory. The file is never synced, and is deleted as soon as it is open, so
 * a crash leaves nothing behind. Each record starts with its length and CRC-32C. Not thread-safe.
 */
public final class DiskSpoolFile implements SpoolFile {
    static final long BYTES_MAX = 4L << 30;

    /** The file may grow to this fraction of the remaining free space, because the state transfer needs the rest. */
    static final int FREE_SPACE_DIVISOR = 4;

    private static final int HEADER_BYTES = 2 * Integer.BYTES;
    private static final Logger LOG = LoggerFactory.getLogger(DiskSpoolFile.class);

    private final Path file;
    private final LongSupplier freeBytes;
    private @Nullable FileChannel channel;
    private long readPosition;
    private int recordBytesMax;

    public DiskSpoolFile(Path directory) {
        this(directory, directory.toFile()::getUsableSpace);
    }

    DiskSpoolFile(Path directory, LongSupplier freeBytes) {
        this.file = directory.resolve("transfer.spool");
        this.freeBytes = freeBytes;
    }

    @Override
    public boolean tryAppend(Bytes record) {
        try {
            if (channel == null) {
                channel = DurableFiles.openPrivate(file, CREATE, READ, WRITE, DELETE_ON_CLOSE);
            }
            ByteBuffer out = ByteBuffer.allocate(HEADER_BYTES + record.size());
            if (channel.position() + out.capacity() > Math.min(BYTES_MAX, freeBytes.getAsLong() / FREE_SPACE_DIVISOR)) {
                return false;
            }
            out.putInt(record.size()).putInt(checksum(record));
            out.put(record.asReadOnlyBuffer()).flip();
            while (out.hasRemaining()) {
                channel.write(out);
            }
            recordBytesMax = Math.max(recordBytesMax, record.size());
            return true;
        } catch (IOException e) {
            LOG.warn("Cannot write {}: {}", file, e.toString());
            return false;
        }
    }

    @Override
    public Optional<Bytes> poll() {
        try {
            ByteBuffer header = read(HEADER_BYTES);
            Bytes record = Bytes.wrap(
                    read(Math.max(0, Math.min(header.getInt(), recordBytesMax))).array());
            return header.getInt() == checksum(record) ? Optional.of(record) : Optional.empty();
        } catch (IOException e) {
            LOG.warn("Cannot read {}: {}", file, e.toString());
            return Optional.empty();
        }
    }

    private ByteBuffer read(int count) throws IOException {
        ByteBuffer in = ByteBuffer.allocate(count);
        while (in.hasRemaining()) {
            if (channel == null || channel.read(in, readPosition + in.position()) < 0) {
                throw new EOFException();
            }
        }
        readPosition += count;
        return in.flip();
    }

    private static int checksum(Bytes record) {
        CRC32C crc = new CRC32C();
        crc.update(record.asReadOnlyBuffer());
        // The complement keeps a zeroed header from looking like an empty record.
        return ~(int) crc.getValue();
    }

    @Override
    public void clear() {
        try {
            if (channel != null) {
                channel.close();
            }
        } catch (IOException e) {
            LOG.warn("Cannot close {}: {}", file, e.toString());
        }
        channel = null;
        readPosition = 0;
    }
}
