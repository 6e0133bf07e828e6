package io.pbft.zookeeper.snapshot;

import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.Adler32;
import org.jspecify.annotations.Nullable;

/**
 * Reads the records of one ZooKeeper transaction log. Each record consists of an Adler-32 checksum, a length, the transaction and
 * an end marker. ZooKeeper preallocates the file, so zeros follow the last record. Not thread-safe.
 */
final class LogReader implements Closeable {
    private static final int MAGIC = 0x5a4b4c47; // "ZKLG"
    private static final int VERSION = 2;
    private static final int END_OF_RECORD = 'B';

    private final Path file;
    private final DataInputStream in;
    private int recordCount;
    private boolean torn;
    private boolean padded;

    LogReader(Path file) throws IOException {
        this.file = file;
        this.in = new DataInputStream(new BufferedInputStream(Files.newInputStream(file)));
    }

    /** Returns the next transaction, or null at the end of the log. */
    byte @Nullable [] next() throws IOException, ImportException {
        long expected;
        int length;
        try {
            if (recordCount == 0 && (in.readInt() != MAGIC || in.readInt() != VERSION)) {
                throw new ImportException(file + " is not a ZooKeeper transaction log of format version 2.");
            }
            in.skipNBytes(recordCount == 0 ? Long.BYTES : 0);
            expected = in.readLong();
            length = in.readInt();
        } catch (EOFException e) {
            return null;
        }
        recordCount++;
        if (length < 0 || length > SnapshotReader.FIELD_BYTES_MAX) {
            throw corruptRecordException();
        }
        byte[] transaction = in.readNBytes(length);
        int marker = in.read();
        if (marker != END_OF_RECORD) {
            if (marker > 0 || !onlyZerosRemain()) {
                throw corruptRecordException();
            }
            torn = length > 0;
            padded = marker == 0;
            return null;
        }
        Adler32 checksum = new Adler32();
        checksum.update(transaction);
        if (checksum.getValue() != expected) {
            throw corruptRecordException();
        }
        return transaction;
    }

    /** Returns whether the log ended with a partly written record, as it does if the server crashed during a write. */
    boolean isTorn() {
        return torn;
    }

    /** Returns whether zeros follow the last record. Otherwise the file may be a truncated copy. */
    boolean isPadded() {
        return padded;
    }

    private boolean onlyZerosRemain() throws IOException {
        byte[] chunk = new byte[64 << 10];
        for (int count = in.read(chunk); count >= 0; count = in.read(chunk)) {
            for (int i = 0; i < count; i++) {
                if (chunk[i] != 0) {
                    return false;
                }
            }
        }
        return true;
    }

    private ImportException corruptRecordException() {
        return new ImportException(
                "Record " + recordCount + " of " + file + " is corrupt. Import the files of another ZooKeeper server.");
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
