package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.NodeId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigInteger;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import java.time.Instant;
import java.util.Collections;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.ASN1OctetString;
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.cert.X509v3CertificateBuilder;
import org.bouncycastle.operator.ContentSigner;
import org.jspecify.annotations.Nullable;

/**
 * TLS 1.3 with mutual authentication, where a node's identity is its registered Ed25519 key and nothing else.
 * Thread-safe.
 *
 * <p>Each node presents a certificate that it has made itself, for the only reason that TLS carries public keys in
 * certificates. Names, dates, issuers and the certificate's own signature mean nothing here: a certificate is accepted
 * if and only if it comes alone and its public key is registered for a node that may be at the other end. That the peer
 * holds the private key is proved by TLS itself (CertificateVerify, RFC 8446, section 4.4.3).
 *
 * <p>Session resumption cannot get around this: the identity of a connection is read from its session after every
 * handshake, a resumed one as well ({@link #peer}), and only keys registered in this very object pass. The key also
 * signs protocol statements; TLS puts 64 blanks and a context string before what it signs, so that neither can stand
 * for the other.
 */
final class Tls {
    private static final List<String> CIPHERS =
            List.of("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256");
    private static final AlgorithmIdentifier ED25519 = new AlgorithmIdentifier(new ASN1ObjectIdentifier("1.3.101.112"));

    /** An extension of the certificate that nobody else uses: a UUID of its own below 2.25 (ITU-T X.667). */
    private static final ASN1ObjectIdentifier GREETING =
            new ASN1ObjectIdentifier("2.25.180542637169126751259920706748495824072");

    private final NodeId self;
    private volatile Set<NodeId> dialled;

    /** Shown at each handshake. */
    private volatile Identity identity;

    /** Read anew at each handshake. */
    private volatile Map<Bytes, NodeId> nodesByKey;

    /** By keys that are nobody's any more: what is said to who still comes with one. */
    private volatile Map<Bytes, List<Bytes>> farewells = Map.of();

    /** @param dialled whom this node dials itself */
    Tls(NodeId self, Bytes privateKey, Map<NodeId, PublicKey> keys, Bytes greeting, Set<NodeId> dialled) {
        this.self = self;
        this.dialled = dialled;
        this.nodesByKey = byKey(keys);
        this.identity = new Identity(self, privateKey, greeting);
    }

    /** What a node proves itself with. */
    private record Proof(PrivateKey privateKey, X509Certificate certificate) {}

    /** Makes the proof at the first handshake that needs it: nobody waits for that where connections stay. */
    private static final class Identity {
        private final NodeId self;
        private final Bytes privateKey;
        private final Bytes greeting;

        @GuardedBy("this")
        private @Nullable Proof proof;

        Identity(NodeId self, Bytes privateKey, Bytes greeting) {
            this.self = self;
            this.privateKey = privateKey;
            this.greeting = greeting;
        }

        synchronized Proof proof() {
            Proof made = proof;
            if (made == null) {
                made = make();
                proof = made;
            }
            return made;
        }

        private Proof make() {
            try {
                return new Proof(
                        KeyFactory.getInstance("Ed25519")
                                .generatePrivate(new PKCS8EncodedKeySpec(
                                        KeyFiles.privateKeyDer(privateKey).toByteArray())),
                        selfSigned(self, new Ed25519().signer(privateKey), greeting));
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("every Java platform from 15 on has Ed25519 and X.509", e);
            }
        }
    }

    private static Map<Bytes, NodeId> byKey(Map<NodeId, PublicKey> keys) {
        Map<Bytes, NodeId> nodes = new TreeMap<>();
        keys.forEach((node, key) -> nodes.put(KeyFiles.publicKeyDer(key), node));
        return Collections.unmodifiableMap(nodes);
    }

    /** From now on these keys are registered, and no others. */
    void register(Map<NodeId, PublicKey> keys) {
        nodesByKey = byKey(keys);
    }

    /** From now on this node shows that key, says this of itself, and dials these. */
    void present(Bytes privateKey, Bytes greeting, Set<NodeId> dials) {
        dialled = dials;
        identity = new Identity(self, privateKey, greeting);
    }

    /** See {@link Transport#tellFormer}. */
    void tellFormer(Map<PublicKey, List<Bytes>> frames) {
        Map<Bytes, List<Bytes>> next = new TreeMap<>();
        frames.forEach((key, said) -> next.put(KeyFiles.publicKeyDer(key), List.copyOf(said)));
        farewells = Collections.unmodifiableMap(next);
    }

    /** What the peer at the other end of a session is told although its key is nobody's any more; empty: nothing. */
    List<Bytes> farewell(SSLSession session) {
        try {
            Certificate[] chain = session.getPeerCertificates();
            return chain.length == 1 ? farewell(chain[0]) : List.of();
        } catch (SSLPeerUnverifiedException e) {
            return List.of();
        }
    }

    private List<Bytes> farewell(Certificate presented) {
        Bytes key = Bytes.wrap(presented.getPublicKey().getEncoded());
        return nodesByKey.containsKey(key) ? List.of() : farewells.getOrDefault(key, List.of());
    }

    /** What accepts connections: from any registered node that is to dial this one. */
    Supplier<SSLEngine> server() {
        return engines(this::mayDialUs, false);
    }

    /** What dials: {@code peer} and no one else. */
    Supplier<SSLEngine> client(NodeId peer) {
        return engines(peer::equals, true);
    }

    /** Not by Netty's builder: that reads the platform's trusted certificates and tries an RSA key, in every process anew. */
    private Supplier<SSLEngine> engines(Predicate<NodeId> expected, boolean dials) {
        SSLContext context;
        try {
            context = SSLContext.getInstance("TLS");
            context.init(new KeyManager[] {new OwnKey()}, new TrustManager[] {new PinnedKeys(expected)}, null);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("cannot set up TLS 1.3 with an Ed25519 certificate", e);
        }
        return () -> {
            SSLEngine engine = context.createSSLEngine();
            engine.setUseClientMode(dials);
            engine.setNeedClientAuth(!dials);
            engine.setEnabledProtocols(new String[] {"TLSv1.3"});
            engine.setEnabledCipherSuites(CIPHERS.toArray(new String[0]));
            return engine;
        };
    }

    /** Of two nodes one dials the other. */
    boolean mayDialUs(NodeId peer) {
        return !peer.equals(self) && !dialled.contains(peer);
    }

    /** Who is at the other end of a session, or null when its key is not registered. */
    @Nullable
    NodeId peer(SSLSession session) {
        try {
            Certificate[] chain = session.getPeerCertificates();
            return chain.length == 1 ? owner(chain[0]) : null;
        } catch (SSLPeerUnverifiedException e) {
            return null;
        }
    }

    private @Nullable NodeId owner(Certificate presented) {
        return nodesByKey.get(Bytes.wrap(presented.getPublicKey().getEncoded()));
    }

    /** What the peer at the other end of a session says of itself; empty where it says nothing. */
    static Bytes greeting(SSLSession session) {
        try {
            Certificate[] chain = session.getPeerCertificates();
            byte[] value = chain[0] instanceof X509Certificate presented
                    ? presented.getExtensionValue(GREETING.getId())
                    : null;
            if (value == null) {
                return Bytes.EMPTY;
            }
            byte[] content = ASN1OctetString.getInstance(value).getOctets();
            return Bytes.wrap(ASN1OctetString.getInstance(content).getOctets());
        } catch (SSLPeerUnverifiedException | IllegalArgumentException e) {
            // Whoever says something that cannot be read says nothing.
            return Bytes.EMPTY;
        }
    }

    /** The certificate that a node presents: the same bytes at every start, as long as it has the same to say. */
    static X509Certificate selfSigned(NodeId node, Signer signer, Bytes greeting) throws CertificateException {
        X500Name name = new X500Name("CN=" + node);
        X509v3CertificateBuilder builder = new X509v3CertificateBuilder(
                name,
                BigInteger.ONE,
                Date.from(Instant.parse("2000-01-01T00:00:00Z")),
                Date.from(Instant.parse("9999-12-31T23:59:59Z")),
                name,
                SubjectPublicKeyInfo.getInstance(
                        KeyFiles.publicKeyDer(signer.publicKey()).toByteArray()));
        try {
            if (!greeting.isEmpty()) {
                builder.addExtension(GREETING, false, new DEROctetString(greeting.toByteArray()));
            }
            byte[] der = builder.build(new CertificateSigner(signer)).getEncoded();
            return (X509Certificate)
                    CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(der));
        } catch (IOException e) {
            throw new IllegalStateException("a certificate made here cannot be encoded", e);
        }
    }

    /** Signs a certificate with the scheme's own signer, so that there is one implementation of signing. */
    private static final class CertificateSigner implements ContentSigner {
        private final Signer signer;
        private final ByteArrayOutputStream content = new ByteArrayOutputStream();

        CertificateSigner(Signer signer) {
            this.signer = signer;
        }

        @Override
        public AlgorithmIdentifier getAlgorithmIdentifier() {
            return ED25519;
        }

        @Override
        public OutputStream getOutputStream() {
            return content;
        }

        @Override
        public byte[] getSignature() {
            return signer.sign(content.toByteArray()).toByteArray();
        }
    }

    /** The peer's key is not one that may be at the other end. */
    static final class UnknownKeyException extends CertificateException {
        UnknownKeyException(String message) {
            super(message);
        }
    }

    /**
     * One key, whatever is asked for. Without it each context would put the key into a key store of its own, encrypted under
     * a password, which takes longer than a handshake.
     */
    private final class OwnKey extends X509ExtendedKeyManager {
        private static final String ALIAS = "own";

        @Override
        public String[] getClientAliases(String keyType, Principal @Nullable [] issuers) {
            return new String[] {ALIAS};
        }

        @Override
        public String chooseClientAlias(String[] keyTypes, Principal @Nullable [] issuers, @Nullable Socket socket) {
            return ALIAS;
        }

        @Override
        public String[] getServerAliases(String keyType, Principal @Nullable [] issuers) {
            return new String[] {ALIAS};
        }

        @Override
        public String chooseServerAlias(String keyType, Principal @Nullable [] issuers, @Nullable Socket socket) {
            return ALIAS;
        }

        @Override
        public String chooseEngineClientAlias(
                String[] keyTypes, Principal @Nullable [] issuers, @Nullable SSLEngine engine) {
            return ALIAS;
        }

        @Override
        public String chooseEngineServerAlias(
                String keyType, Principal @Nullable [] issuers, @Nullable SSLEngine engine) {
            return ALIAS;
        }

        @Override
        public X509Certificate[] getCertificateChain(String alias) {
            return new X509Certificate[] {identity.proof().certificate()};
        }

        @Override
        public PrivateKey getPrivateKey(String alias) {
            return identity.proof().privateKey();
        }
    }

    /**
     * Extends the extended trust manager: a plain one would be wrapped by the JDK and asked about host names and dates.
     */
    private final class PinnedKeys extends X509ExtendedTrustManager {
        private final Predicate<NodeId> expected;

        PinnedKeys(Predicate<NodeId> expected) {
            this.expected = expected;
        }

        private void check(X509Certificate[] chain) throws UnknownKeyException {
            if (chain.length != 1) {
                throw new UnknownKeyException("expected one certificate, got " + chain.length);
            }
            NodeId owner = owner(chain[0]);
            if (owner == null && !farewell(chain[0]).isEmpty()) {
                // It is told something, and not heard: see Authentication.
                return;
            }
            if (owner == null) {
                throw new UnknownKeyException("the key in the certificate is not registered for any node");
            }
            if (!expected.test(owner)) {
                throw new UnknownKeyException("the key in the certificate is that of " + owner
                        + ", who should not be at the other end of this connection");
            }
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
                throws CertificateException {
            check(chain);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
            check(chain);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
            check(chain);
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
