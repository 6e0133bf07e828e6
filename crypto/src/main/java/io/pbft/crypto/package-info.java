/**
 * Cryptographic primitives: SHA-256 digests, Ed25519 signatures behind {@link io.pbft.crypto.SignatureScheme}, Merkle
 * trees with inclusion paths (RFC 9162) and key files (RFC 8410). Higher layers define the signed messages and their
 * domain separation.
 */
package io.pbft.crypto;
