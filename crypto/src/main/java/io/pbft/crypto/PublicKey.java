package io.pbft.crypto;

/**
 * A public key in its 32-byte encoding. Create it with {@link SignatureScheme#publicKey}, which rejects keys that have
 * small order or are not on the curve. The constructor checks only the length.
 */
public record PublicKey(Bytes encoded) {
    /** The size of an encoded key in bytes. */
    public static final int SIZE = 32;

    public PublicKey {
        if (encoded.size() != SIZE) {
            throw new IllegalArgumentException("a public key has " + SIZE + " bytes, not " + encoded.size());
        }
    }

    @Override
    public String toString() {
        return encoded.toHex();
    }
}
