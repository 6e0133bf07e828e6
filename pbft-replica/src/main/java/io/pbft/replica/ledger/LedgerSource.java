package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.replica.ledger.files.LedgerFiles;
import java.util.concurrent.CompletableFuture;

/** Reads byte ranges of the files in a copy of the ledger. Its data is untrusted. {@code toString} names the copy. */
@FunctionalInterface
public interface LedgerSource {
    int READ_BYTES_MAX = 1 << 20;

    /**
     * Reads {@code length} bytes, at most {@link #READ_BYTES_MAX}. The result is shorter if the file ends, and empty if
     * the file is missing. Callers have no clock, so the source must fail the future if the copy does not respond.
     */
    CompletableFuture<Bytes> read(String file, long offset, int length);

    /** Returns a source that reads on the calling thread. */
    static LedgerSource of(LedgerFiles files) {
        return new LedgerSource() {
            @Override
            public CompletableFuture<Bytes> read(String file, long offset, int length) {
                return CompletableFuture.supplyAsync(() -> files.read(file, offset, length), Runnable::run);
            }

            @Override
            public String toString() {
                return files.toString();
            }
        };
    }
}
