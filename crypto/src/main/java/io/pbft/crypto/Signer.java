package io.pbft.crypto;

/**
 * Signs with a single private key. The simulator gives each Byzantine node only its own signer, so that the node cannot
 * impersonate its peers. Thread-safe.
 */
public interface Signer {
    PublicKey publicKey();

    /** Signs a payload of any length. */
    Signature sign(byte[] payload);
}
