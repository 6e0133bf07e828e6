package io.pbft.protocol.codec;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.Statement;
import java.nio.charset.StandardCharsets;

/**
 * The 72 bytes that a signature covers. Each field prevents a signature from being reused in a different context.
 *
 * <pre>
 * "pbft.v1"   7 bytes of ASCII, which separate this protocol from others
 * type        1 byte, {@link MessageType#code}, so that a PREPARE cannot be used as a COMMIT
 * cluster    32 bytes, the cluster ID. After era 0, statements between replicas
 *            use {@link io.pbft.protocol.Era#id} instead
 * statement  32 bytes, the SHA-256 of the statement's canonical encoding, which includes the signer's ID
 * </pre>
 */
public final class SigningPayload {
    private static final byte[] DOMAIN_SEPARATOR = "pbft.v1".getBytes(StandardCharsets.US_ASCII);

    /** The payload size in bytes. */
    static final int SIZE = DOMAIN_SEPARATOR.length + 1 + 2 * Digest.SIZE;

    private SigningPayload() {}

    public static byte[] of(Digest clusterId, Statement statement) {
        return of(clusterId, statement.type(), Codec.digest(statement));
    }

    /** Builds the payload for a statement whose {@link Codec#digest(Statement)} is {@code statement}. */
    public static byte[] of(Digest clusterId, MessageType type, Digest statement) {
        byte[] payload = new byte[SIZE];
        System.arraycopy(DOMAIN_SEPARATOR, 0, payload, 0, DOMAIN_SEPARATOR.length);
        payload[DOMAIN_SEPARATOR.length] = type.code();
        clusterId.copyTo(payload, DOMAIN_SEPARATOR.length + 1);
        statement.copyTo(payload, DOMAIN_SEPARATOR.length + 1 + Digest.SIZE);
        return payload;
    }
}
