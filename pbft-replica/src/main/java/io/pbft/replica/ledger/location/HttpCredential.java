package io.pbft.replica.ledger.location;

import io.pbft.crypto.Bytes;
import java.net.URI;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;

/** Authorizes the requests for a copy of the ledger. Never log one, because {@code toString} contains its secrets. */
public interface HttpCredential {
    HttpCredential NONE = List::of;

    /** Returns the texts that an error must not quote if a server repeats them. */
    List<String> secrets();

    /** Returns the URL to request for a file. */
    default URI address(URI file) {
        return file;
    }

    /** Returns the headers to add to a request for an {@link #address} with this header {@code Range}. */
    default Map<String, String> headers(URI address, String range, Instant now) {
        return Map.of();
    }

    record Basic(String user, String password) implements HttpCredential {
        private String encoded() {
            return Base64.getEncoder()
                    .encodeToString(Bytes.utf8(user + ":" + password).toByteArray());
        }

        @Override
        public List<String> secrets() {
            return List.of(encoded(), password.isEmpty() ? user : password);
        }

        @Override
        public Map<String, String> headers(URI address, String range, Instant now) {
            return Map.of("Authorization", "Basic " + encoded());
        }
    }

    record Bearer(String token) implements HttpCredential {
        @Override
        public List<String> secrets() {
            return List.of(token);
        }

        /** Azure accepts a token only together with an API version. Other servers ignore that header. */
        @Override
        public Map<String, String> headers(URI address, String range, Instant now) {
            return Map.of("Authorization", "Bearer " + token, "x-ms-version", "2021-08-06");
        }
    }

    /** The raw query of a URL that is signed for a whole directory, such as Azure's shared access signature. */
    record SignedQuery(String query) implements HttpCredential {
        /** Shorter values, such as the "r" of a permission, are hidden only together with their names. */
        private static final int SECRET_CHARS_MIN = 8;

        @Override
        public List<String> secrets() {
            List<String> secrets = new ArrayList<>();
            for (String parameter : query.split("&", -1)) {
                String value = parameter.substring(parameter.indexOf('=') + 1);
                String secret = value.length() < SECRET_CHARS_MIN ? parameter : value;
                secrets.add(secret);
                secrets.add(URLDecoder.decode(secret, StandardCharsets.UTF_8));
            }
            return secrets;
        }

        @Override
        public URI address(URI file) {
            return URI.create(file + (file.getRawQuery() == null ? "?" : "&") + query);
        }
    }
}
