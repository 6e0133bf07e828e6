package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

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

    /**
     * Opens a directory, or a URL that starts with {@code http://} or {@code https://}.
     *
     * @throws IllegalArgumentException if the location is neither
     */
    static LedgerSource open(String location) {
        return open(location, url -> Optional.empty());
    }

    /** Like {@link #open(String)}, with a function that returns the header {@code Authorization} for a URL. */
    static LedgerSource open(String location, Function<URI, Optional<String>> authorizations) {
        if (location.startsWith("http://") || location.startsWith("https://")) {
            return new HttpLedgerSource(location, authorizations, HttpLedgerSource.TIMEOUT);
        }
        if (!Files.isDirectory(Path.of(location))) {
            // A mistyped URL may contain a password.
            throw new IllegalArgumentException(
                    location.replaceFirst(":/.*@", "://") + " is neither a directory nor an HTTP URL");
        }
        return of(new DiskLedgerFiles(Path.of(location)));
    }
}
