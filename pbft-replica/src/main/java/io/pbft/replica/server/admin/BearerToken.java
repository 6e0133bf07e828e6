package io.pbft.replica.server.admin;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.security.MessageDigest;
import org.jspecify.annotations.Nullable;

/** The secret that callers of the gateway or an observer must send. Immutable. */
public final class BearerToken {
    private static final String SCHEME = "Bearer ";

    private final byte[] digest;

    public BearerToken(String text) {
        this.digest = digestOf(text);
    }

    /** Checks an Authorization header. Its duration reveals neither the token's content nor its length. */
    public boolean isIn(@Nullable String authorization) {
        return authorization != null
                && authorization.regionMatches(true, 0, SCHEME, 0, SCHEME.length())
                && MessageDigest.isEqual(
                        digestOf(authorization.substring(SCHEME.length()).strip()), digest);
    }

    private static byte[] digestOf(String text) {
        return Digest.of(Bytes.utf8(text)).toBytes().toByteArray();
    }
}
