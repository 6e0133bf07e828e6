package io.pbft.replica.ledger.location;

import io.pbft.replica.ledger.LedgerSource;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Function;
import java.util.function.Supplier;

/** Opens the copy of the ledger at a location that an operator has named. */
public final class LedgerLocation {
    private LedgerLocation() {}

    /**
     * Opens a directory, or a URL that starts with {@code http://} or {@code https://}.
     *
     * @throws IllegalArgumentException if the location is neither
     */
    public static LedgerSource open(String location) {
        return open(location, url -> () -> HttpCredential.NONE);
    }

    /** Like {@link #open(String)}. Unless the URL has a signed query, each request gets its credential from a supplier. */
    public static LedgerSource open(String location, Function<URI, Supplier<HttpCredential>> credentials) {
        if (location.startsWith("http://") || location.startsWith("https://")) {
            return new HttpLedgerSource(location, credentials, HttpLedgerSource.TIMEOUT);
        }
        if (!Files.isDirectory(Path.of(location))) {
            throw new IllegalArgumentException(withoutSecrets(location) + " is neither a directory nor an HTTP URL");
        }
        return LedgerSource.of(new DiskLedgerFiles(Path.of(location)));
    }

    /** Removes the query and the password from a URL, which may be mistyped, so that a message can quote it. */
    public static String withoutSecrets(String location) {
        return location.replaceFirst("(?s)\\?[^@]*(=.*)?$", "").replaceFirst(":/.*@", "://");
    }
}
