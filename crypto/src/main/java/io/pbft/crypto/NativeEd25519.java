package io.pbft.crypto;

import io.pbft.crypto.internal.PerThread;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.NoSuchAlgorithmException;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import java.util.Arrays;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Ed25519 backed by the {@link NativeLibrary}. The library uses the cofactorless equation and compares encodings, so it
 * accepts a subset of the signatures that {@link Ed25519} accepts. Only an acceptance is conclusive. Signing is
 * deterministic, so both produce the same signatures. This class registers no JCA provider. Thread-safe.
 */
final class NativeEd25519 {
    private static final String ALGORITHM = "Ed25519";

    /** The DER prefixes that precede the 32 key bytes (RFC 8410, sections 4 and 7). */
    private static final Bytes PUBLIC_PREFIX = Bytes.fromHex("302a300506032b6570032100");

    private static final Bytes PRIVATE_PREFIX = Bytes.fromHex("302e020100300506032b657004220420");

    private final Provider provider;
    private final KeyFactory keyFactory;
    private final PerThread<java.security.Signature> engines;

    private NativeEd25519(Provider provider) throws NoSuchAlgorithmException {
        this.provider = provider;
        this.keyFactory = KeyFactory.getInstance(ALGORITHM, provider);
        this.engines = new PerThread<>(this::newEngine);
    }

    /** Returns empty if the library is unavailable or lacks Ed25519. */
    static Optional<NativeEd25519> tryLoad() {
        return NativeLibrary.tryLoad().flatMap(NativeEd25519::of);
    }

    private static Optional<NativeEd25519> of(Provider provider) {
        try {
            return Optional.of(new NativeEd25519(provider));
        } catch (NoSuchAlgorithmException | RuntimeException absent) {
            return Optional.empty();
        }
    }

    String providerName() {
        return provider.getName() + " " + provider.getVersionStr();
    }

    /** Converts a validated key to the library's format, or returns null if the library rejects it. */
    java.security.@Nullable PublicKey toNativeKey(PublicKey key) {
        try {
            return keyFactory.generatePublic(new X509EncodedKeySpec(encodeDer(PUBLIC_PREFIX, key.encoded())));
        } catch (GeneralSecurityException | RuntimeException e) {
            return null;
        }
    }

    /** Returns whether the library accepts the signature. False, which includes library errors, is inconclusive. */
    boolean acceptsSignature(java.security.PublicKey key, byte[] payload, Signature signature) {
        try {
            java.security.Signature engine = engines.get();
            engine.initVerify(key);
            engine.update(payload);
            return engine.verify(signature.unsafeArray());
        } catch (GeneralSecurityException | RuntimeException e) {
            return false;
        }
    }

    /** Returns a native signer for the key, or {@code pure} if a trial signature fails or differs between the two. */
    Signer signer(Bytes privateKey, Signer pure) {
        try {
            PrivateKey key = keyFactory.generatePrivate(new PKCS8EncodedKeySpec(encodeDer(PRIVATE_PREFIX, privateKey)));
            byte[] trial = pure.publicKey().encoded().toByteArray();
            Signer signer = new NativeSigner(key, pure);
            return signer.sign(trial).equals(pure.sign(trial)) ? signer : pure;
        } catch (GeneralSecurityException | RuntimeException e) {
            return pure;
        }
    }

    private static byte[] encodeDer(Bytes prefix, Bytes key) {
        byte[] encoded = Arrays.copyOf(prefix.toByteArray(), prefix.size() + key.size());
        System.arraycopy(key.unsafeArray(), 0, encoded, prefix.size(), key.size());
        return encoded;
    }

    private java.security.Signature newEngine() {
        try {
            return java.security.Signature.getInstance(ALGORITHM, provider);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(provider + " has no " + ALGORITHM, e);
        }
    }

    private final class NativeSigner implements Signer {
        private final PrivateKey key;
        private final Signer fallback;

        NativeSigner(PrivateKey key, Signer fallback) {
            this.key = key;
            this.fallback = fallback;
        }

        @Override
        public PublicKey publicKey() {
            return fallback.publicKey();
        }

        @Override
        public Signature sign(byte[] payload) {
            try {
                java.security.Signature engine = engines.get();
                engine.initSign(key);
                engine.update(payload);
                byte[] signature = engine.sign();
                return Signature.copyOf(signature, 0, signature.length);
            } catch (GeneralSecurityException e) {
                return fallback.sign(payload);
            }
        }

        @Override
        public String toString() {
            return fallback.toString();
        }
    }
}
