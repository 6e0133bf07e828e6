package io.pbft.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signer;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.membership.LearnerIds;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.math.BigInteger;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.Principal;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Collections;
import java.util.Date;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.Supplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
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
 * Mutually authenticated TLS 1.3 in which a node is identified solely by its registered Ed25519 key. Thread-safe.
 *
 * <p>Each node presents a self-signed certificate, which serves only to carry its public key. Names, dates, issuers and
 * the certificate's signature are ignored. A certificate authenticates a peer if and only if it is the only one in the
 * chain and its key is registered for an expected node. TLS itself proves possession of the private key
 * (CertificateVerify, RFC 8446, section 4.4.3).
 *
 * <p>Session resumption cannot bypass this check. After every handshake, including a resumed one, {@link #peer} reads
 * the key from the session and looks it up among the currently registered keys.
 *
 * <p>The same key also signs protocol statements. TLS prefixes its signed data with 64 spaces and a context string, so
 * the two kinds of signature cannot be confused.
 */
final class Tls {
    private static final List<String> CIPHERS =
            List.of("TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384", "TLS_CHACHA20_POLY1305_SHA256");
    private static final AlgorithmIdentifier ED25519 = new AlgorithmIdentifier(new ASN1ObjectIdentifier("1.3.101.112"));

    /** The private certificate extension for the greeting. Its OID is a UUID under arc 2.25 (ITU-T X.667). */
    private static final ASN1ObjectIdentifier GREETING_OID =
            new ASN1ObjectIdentifier("2.25.180542637169126751259920706748495824072");

    /**
     * The application protocol (RFC 7301) of connections that may carry compact replies and group frames. Releases up
     * to 0.3.0 neither offer nor select a protocol.
     */
    static final String COMPACT_REPLIES_PROTOCOL = "pbft/2";

    private final NodeId self;
    private volatile Set<NodeId> dialledNodes;

    /** The identity that this node presents in handshakes. */
    private volatile Identity identity;

    /** Consulted in every handshake, so changes take effect immediately. */
    private volatile Map<Bytes, NodeId> nodesByKey;

    /** The frames to send to a peer that connects with a retired key, by key. */
    private volatile Map<Bytes, List<Bytes>> retiredKeyFrames = Map.of();

    /** The encoding of the last unregistered key that a peer presented. */
    private volatile Bytes lastUnknownKey = Bytes.EMPTY;

    /** @param dialledNodes the nodes that this node dials */
    Tls(NodeId self, Bytes privateKey, Map<NodeId, PublicKey> keys, Bytes greeting, Set<NodeId> dialledNodes) {
        this.self = self;
        this.dialledNodes = dialledNodes;
        this.nodesByKey = indexByKey(keys);
        this.identity = new Identity(self, privateKey, greeting);
    }

    /** The credentials that authenticate this node. */
    private record Credentials(PrivateKey privateKey, X509Certificate certificate) {}

    /**
     * Creates the credentials lazily, so that a reconfiguration that needs no new connections does not wait for them.
     */
    private static final class Identity {
        private final NodeId self;
        private final Bytes privateKey;
        private final Bytes greeting;

        @GuardedBy("this")
        private @Nullable Credentials credentials;

        Identity(NodeId self, Bytes privateKey, Bytes greeting) {
            this.self = self;
            this.privateKey = privateKey;
            this.greeting = greeting;
        }

        synchronized Credentials credentials() {
            Credentials current = credentials;
            if (current == null) {
                current = createCredentials();
                credentials = current;
            }
            return current;
        }

        private Credentials createCredentials() {
            try {
                return new Credentials(
                        TlsProviders.privateKey(privateKey),
                        selfSignedCertificate(self, new Ed25519().signer(privateKey), greeting));
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException("cannot create the TLS credentials of " + self, e);
            }
        }
    }

    private static Map<Bytes, NodeId> indexByKey(Map<NodeId, PublicKey> keys) {
        Map<Bytes, NodeId> nodes = new TreeMap<>();
        keys.forEach((node, key) -> nodes.put(KeyFiles.publicKeyDer(key), node));
        return Collections.unmodifiableMap(nodes);
    }

    /** See {@link Transport#lastUnknownKey}. */
    Optional<PublicKey> lastUnknownKey() {
        Bytes der = lastUnknownKey;
        try {
            return der.size() < PublicKey.SIZE
                    ? Optional.empty()
                    : Optional.of(new Ed25519().publicKey(der.slice(der.size() - PublicKey.SIZE, der.size())));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Replaces the registered keys. */
    void setRegisteredKeys(Map<NodeId, PublicKey> keys) {
        nodesByKey = indexByKey(keys);
    }

    /** Replaces this node's key, its greeting and the set of nodes that it dials. */
    void setIdentity(Bytes privateKey, Bytes greeting, Set<NodeId> dials) {
        dialledNodes = dials;
        identity = new Identity(self, privateKey, greeting);
    }

    /** See {@link Transport#setRetiredKeyFrames}. */
    void setRetiredKeyFrames(Map<PublicKey, List<Bytes>> frames) {
        Map<Bytes, List<Bytes>> next = new TreeMap<>();
        frames.forEach((key, keyFrames) -> next.put(KeyFiles.publicKeyDer(key), List.copyOf(keyFrames)));
        retiredKeyFrames = Collections.unmodifiableMap(next);
    }

    /** Returns the frames for a session whose peer used a retired key, or an empty list. */
    List<Bytes> framesForRetiredKey(SSLSession session) {
        try {
            Certificate[] chain = session.getPeerCertificates();
            return chain.length == 1 ? framesForRetiredKey(chain[0]) : List.of();
        } catch (SSLPeerUnverifiedException e) {
            return List.of();
        }
    }

    private List<Bytes> framesForRetiredKey(Certificate presented) {
        Bytes key = Bytes.wrap(presented.getPublicKey().getEncoded());
        return nodesByKey.containsKey(key) ? List.of() : retiredKeyFrames.getOrDefault(key, List.of());
    }

    /** Returns a factory of server engines, which accept any registered node that may dial this one. */
    Supplier<SSLEngine> serverEngineFactory() {
        return engineFactory(this::mayDialUs, false, List.of());
    }

    /** Returns a factory of client engines, which accept only {@code peer} and send {@code host} as the server name. */
    Supplier<SSLEngine> clientEngineFactory(NodeId peer, String host) {
        return engineFactory(peer::equals, true, serverNames(host));
    }

    /** Returns the name by which a router selects the replica. An IP address is no such name (RFC 6066, section 3). */
    private static List<SNIServerName> serverNames(String host) {
        try {
            return host.matches("[0-9.]+") ? List.of() : List.of(new SNIHostName(host));
        } catch (IllegalArgumentException e) {
            // IPv6 addresses and names with an underscore or a trailing dot can still be dialled without a router.
            return List.of();
        }
    }

    /** Avoids Netty's context builder, which loads the system trust store and tests an RSA key in every process. */
    private Supplier<SSLEngine> engineFactory(Predicate<NodeId> expected, boolean dials, List<SNIServerName> names) {
        SSLContext context;
        try {
            context = TlsProviders.newContext();
            context.init(
                    new KeyManager[] {new NodeKeyManager()},
                    new TrustManager[] {new PinnedKeyTrustManager(expected)},
                    null);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("cannot set up TLS 1.3 with an Ed25519 certificate", e);
        }
        return () -> {
            // An engine that is given a host would resume sessions, and thus reuse an outdated key and greeting.
            SSLEngine engine = TlsEngines.newEngine(context);
            engine.setUseClientMode(dials);
            engine.setNeedClientAuth(!dials);
            engine.setEnabledProtocols(new String[] {"TLSv1.3"});
            engine.setEnabledCipherSuites(CIPHERS.toArray(new String[0]));
            SSLParameters parameters = engine.getSSLParameters();
            parameters.setApplicationProtocols(new String[] {COMPACT_REPLIES_PROTOCOL});
            parameters.setServerNames(names);
            engine.setSSLParameters(parameters);
            return engine;
        };
    }

    /** Returns whether both sides of a finished handshake support compact replies. */
    static boolean allowsCompactReplies(SSLEngine engine) {
        return COMPACT_REPLIES_PROTOCOL.equals(engine.getApplicationProtocol());
    }

    /** Returns whether {@code peer} may dial this node. Only one node of each pair dials. */
    boolean mayDialUs(NodeId peer) {
        return !peer.equals(self) && !dialledNodes.contains(peer);
    }

    /** Returns the session's peer, or null if its key is not registered. */
    @Nullable
    NodeId peer(SSLSession session) {
        try {
            Certificate[] chain = session.getPeerCertificates();
            return chain.length == 1 ? keyOwner(chain[0]) : null;
        } catch (SSLPeerUnverifiedException e) {
            return null;
        }
    }

    /** Returns the encoded key of an authenticated session's peer. */
    static Bytes peerKey(SSLSession session) {
        try {
            return Bytes.wrap(session.getPeerCertificates()[0].getPublicKey().getEncoded());
        } catch (SSLPeerUnverifiedException e) {
            throw new IllegalStateException("the peer is not authenticated", e);
        }
    }

    private @Nullable NodeId keyOwner(Certificate presented) {
        NodeId owner = nodesByKey.get(Bytes.wrap(presented.getPublicKey().getEncoded()));
        return owner != null && owner.isReplica() && greeting(presented).startsWith(TransportConfig.PROOFS_ONLY_PREFIX)
                ? NodeId.client(LearnerIds.clientId(owner.index()))
                : owner;
    }

    /** Returns the greeting of the session's peer, which is empty if the peer sent none. */
    static Bytes greeting(SSLSession session) {
        try {
            return greeting(session.getPeerCertificates()[0]);
        } catch (SSLPeerUnverifiedException e) {
            return Bytes.EMPTY;
        }
    }

    private static Bytes greeting(Certificate certificate) {
        try {
            byte[] value = certificate instanceof X509Certificate presented
                    ? presented.getExtensionValue(GREETING_OID.getId())
                    : null;
            if (value == null) {
                return Bytes.EMPTY;
            }
            byte[] content = ASN1OctetString.getInstance(value).getOctets();
            return Bytes.wrap(ASN1OctetString.getInstance(content).getOctets());
        } catch (IllegalArgumentException e) {
            // A malformed greeting counts as absent.
            return Bytes.EMPTY;
        }
    }

    /** Creates a node's certificate. The bytes are the same at every start for the same key and greeting. */
    static X509Certificate selfSignedCertificate(NodeId node, Signer signer, Bytes greeting)
            throws GeneralSecurityException {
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
                builder.addExtension(GREETING_OID, false, new DEROctetString(greeting.toByteArray()));
            }
            return TlsProviders.certificate(
                    builder.build(new CertificateSigner(signer)).getEncoded());
        } catch (IOException e) {
            throw new IllegalStateException("cannot encode the self-signed certificate", e);
        }
    }

    /** Signs certificates with a {@link Signer}, to avoid a second signing implementation. */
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

    /** Reports that the peer's key is unknown or not expected on this connection. */
    static final class UnknownKeyException extends CertificateException {
        /** The node for which the key is registered, if any. */
        final @Nullable NodeId owner;

        UnknownKeyException(String message, @Nullable NodeId owner) {
            super(message);
            this.owner = owner;
        }

        /** Returns the exception of this type that caused a failure, if there is one. */
        static @Nullable UnknownKeyException in(@Nullable Throwable failure) {
            return failure == null || failure instanceof UnknownKeyException
                    ? (UnknownKeyException) failure
                    : in(failure.getCause());
        }
    }

    /**
     * Always selects this node's key. The default key manager would need a password-encrypted key store for each
     * context, which takes longer to create than a handshake.
     */
    private final class NodeKeyManager extends X509ExtendedKeyManager {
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
            return new X509Certificate[] {identity.credentials().certificate()};
        }

        @Override
        public PrivateKey getPrivateKey(String alias) {
            return identity.credentials().privateKey();
        }
    }

    /** Extends the extended trust manager, because the JDK wraps a plain one with host name and date checks. */
    private final class PinnedKeyTrustManager extends X509ExtendedTrustManager {
        private final Predicate<NodeId> isExpectedPeer;

        PinnedKeyTrustManager(Predicate<NodeId> isExpectedPeer) {
            this.isExpectedPeer = isExpectedPeer;
        }

        private void check(X509Certificate[] chain) throws UnknownKeyException {
            if (chain.length != 1) {
                throw new UnknownKeyException("expected one certificate, got " + chain.length, null);
            }
            NodeId owner = keyOwner(chain[0]);
            if (owner == null && !framesForRetiredKey(chain[0]).isEmpty()) {
                // Authentication sends this peer the farewell frames and discards its input.
                return;
            }
            if (owner == null) {
                lastUnknownKey = Bytes.wrap(chain[0].getPublicKey().getEncoded());
                throw new UnknownKeyException("the key in the certificate is not registered for any node", null);
            }
            if (!isExpectedPeer.test(owner)) {
                throw new UnknownKeyException(
                        "the key in the certificate belongs to " + owner
                                + ", which is not the expected peer of this connection",
                        owner);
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
