package io.pbft.replica.ledger.files;

import io.pbft.checkpoint.StorageFailure;
import io.pbft.crypto.Bytes;

/**
 * The storage of one copy of the ledger. Implementations are thread-safe, and report failures as {@link
 * StorageFailure}. A missing file behaves like an empty one.
 */
public interface LedgerFiles extends AutoCloseable {
    /** Reads {@code length} bytes, or fewer if the file ends. */
    Bytes read(String file, long offset, int length);

    /** Reads data that the caller can write or fetch again, so that an unreadable block counts as missing. */
    default Bytes readOrEmpty(String file, long offset, int length) {
        try {
            return read(file, offset, length);
        } catch (StorageFailure e) {
            return Bytes.EMPTY;
        }
    }

    long size(String file);

    /** Writes without an fsync. A hole before {@code offset} reads as zeros. */
    void write(String file, long offset, Bytes content);

    /** Makes all earlier writes to the file durable. */
    void sync(String file);

    /** Replaces a file atomically and durably. */
    void replace(String file, Bytes content);

    @Override
    void close();
}
