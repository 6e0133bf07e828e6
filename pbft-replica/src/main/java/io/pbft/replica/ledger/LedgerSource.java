package io.pbft.replica.ledger;

import io.pbft.crypto.Bytes;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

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
        return open(location, url -> () -> HttpCredential.NONE);
    }

    /** Like {@link #open(String)}. Unless the URL has a signed query, each request gets its credential from a supplier. */
    static LedgerSource open(String location, Function<URI, Supplier<HttpCredential>> credentials) {
        if (location.startsWith("http://") || location.startsWith("https://")) {
            return new HttpLedgerSource(location, credentials, HttpLedgerSource.TIMEOUT);
        }
        if (!Files.isDirectory(Path.of(location))) {
            throw new IllegalArgumentException(withoutSecrets(location) + " is neither a directory nor an HTTP URL");
        }
        return of(new DiskLedgerFiles(Path.of(location)));
    }

    /** Removes the query and the password from a URL, which may be mistyped, so that a message can quote it. */
    static String withoutSecrets(String location) {
        return location.replaceFirst("(?s)\\?[^@]*(=.*)?$", "").replaceFirst(":/.*@", "://");
    }
}
