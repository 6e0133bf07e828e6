package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.KeyFiles;
import java.io.ByteArrayInputStream;
import java.security.AlgorithmParameters;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.PrivateKey;
import java.security.Provider;
import java.security.PublicKey;
import java.security.Security;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.spec.X509EncodedKeySpec;
import javax.net.ssl.SSLContext;
import org.bouncycastle.asn1.x509.Certificate;
import org.jspecify.annotations.Nullable;

/**
 * Creates the objects that {@link Tls} needs, regardless of which security provider the application has put first. Each
 * comes from the JDK's own provider, or from the default lookup if that provider lacks the algorithm.
 */
final class TlsProviders {
    private static final String JDK_TLS = "SunJSSE";

    /** The JDK's TLS ignores Ed25519 keys with any other algorithm name, such as those of Bouncy Castle and Conscrypt. */
    private static final String KEY_ALGORITHM = "EdDSA";

    /** The library to which {@link io.pbft.crypto.NativeProvider} delegates. It signs fastest with its own keys. */
    private static final String NATIVE_LIBRARY = "AmazonCorrettoCryptoProvider";

    private TlsProviders() {}

    /** Fails if no handshake can succeed in this JVM. The handshakes themselves would not report the cause. */
    static void requireAlgorithms() {
        if (jdkCurves() != null) {
            return;
        }
        try {
            AlgorithmParameters.getInstance("EC");
            PrivateKey key = privateKey(Bytes.wrap(new byte[32]));
            if (!key.getAlgorithm().equals(KEY_ALGORITHM)
                    && newContext().getProvider().getName().equals(JDK_TLS)) {
                throw new GeneralSecurityException(
                        "the JDK's TLS cannot use the keys of " + keyFactory().getProvider());
            }
        } catch (GeneralSecurityException e) {
            throw new TransportException(
                    "cannot use TLS, because this Java runtime lacks Ed25519 or elliptic curves (" + e.getMessage()
                            + "). Enable the security provider SunEC",
                    e);
        }
    }

    static SSLContext newContext() throws GeneralSecurityException {
        Provider jdk = jdkCurves() == null ? null : providerOf(JDK_TLS, "SSLContext", "TLS");
        return jdk == null ? SSLContext.getInstance("TLS") : SSLContext.getInstance("TLS", jdk);
    }

    static PrivateKey privateKey(Bytes seed) throws GeneralSecurityException {
        return keyFactory()
                .generatePrivate(
                        new PKCS8EncodedKeySpec(KeyFiles.privateKeyDer(seed).toByteArray()));
    }

    static X509Certificate certificate(byte[] der) throws GeneralSecurityException {
        Provider jdk = providerOf("SUN", "CertificateFactory", "X.509");
        CertificateFactory factory =
                jdk == null ? CertificateFactory.getInstance("X.509") : CertificateFactory.getInstance("X.509", jdk);
        X509Certificate parsed = (X509Certificate) factory.generateCertificate(new ByteArrayInputStream(der));
        // Even the JDK's parser lets the first provider create the public key.
        PublicKey key = parsed.getPublicKey();
        return key.getAlgorithm().equals(KEY_ALGORITHM)
                ? parsed
                : CertificateWithKey.of(der, keyFactory().generatePublic(new X509EncodedKeySpec(key.getEncoded())));
    }

    private static KeyFactory keyFactory() throws GeneralSecurityException {
        KeyFactory first = KeyFactory.getInstance("Ed25519");
        Provider jdk = jdkCurves();
        return jdk == null || first.getProvider().getName().equals(NATIVE_LIBRARY)
                ? first
                : KeyFactory.getInstance("Ed25519", jdk);
    }

    static @Nullable Provider jdkCurves() {
        return providerOf("SunEC", "KeyFactory", "Ed25519");
    }

    private static @Nullable Provider providerOf(String name, String type, String algorithm) {
        Provider provider = Security.getProvider(name);
        return provider != null && provider.getService(type, algorithm) != null ? provider : null;
    }

    /** Returns a given key object. The base class is deprecated, so this class is loaded only if it is needed. */
    @SuppressWarnings({"deprecation", "unchecked"})
    private static final class CertificateWithKey extends org.bouncycastle.jce.provider.X509CertificateObject {
        private final PublicKey key;

        private CertificateWithKey(byte[] der, PublicKey key) throws GeneralSecurityException {
            super(Certificate.getInstance(der));
            this.key = key;
        }

        static X509Certificate of(byte[] der, PublicKey key) throws GeneralSecurityException {
            return new CertificateWithKey(der, key);
        }

        @Override
        public PublicKey getPublicKey() {
            return key;
        }
    }
}
