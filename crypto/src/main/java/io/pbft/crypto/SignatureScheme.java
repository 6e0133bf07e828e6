package io.pbft.crypto;

/**
 * A signature scheme. Networked processes use Ed25519, and the simulator may use a cheaper substitute. All replicas
 * must accept exactly the same signatures, so validity must not depend on the underlying library. Thread-safe.
 */
public interface SignatureScheme {
    /**
     * Validates an encoded public key.
     *
     * @throws IllegalArgumentException if the key is not valid in this scheme
     */
    PublicKey publicKey(Bytes encoded);

    /** Creates a signer for a 32-byte private key (seed). */
    Signer signer(Bytes privateKey);

    /** Returns whether {@code signature} is valid for the key and payload. Never throws on untrusted input. */
    boolean verify(PublicKey key, byte[] payload, Signature signature);
}
