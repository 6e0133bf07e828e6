package io.pbft.transport;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.protocol.NodeId;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.security.spec.PKCS8EncodedKeySpec;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509TrustManager;

/** A peer that uses only the JDK's TLS, so that a test can present any key and send arbitrary bytes. */
final class RawPeer implements AutoCloseable {
    final SSLSocket socket;
    final DataInputStream in;
    final DataOutputStream out;

    RawPeer(SSLSocket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(1_000 * RecordingHandler.PATIENCE_SECONDS);
        this.in = new DataInputStream(socket.getInputStream());
        this.out = new DataOutputStream(socket.getOutputStream());
    }

    /** Connects. The handshake runs on the first read, which also reveals whether the peer was accepted. */
    static RawPeer dial(InetSocketAddress address, NodeId name, Bytes seed) throws IOException {
        return dial(address, context(name, seed));
    }

    static RawPeer dial(InetSocketAddress address, SSLContext context) throws IOException {
        SSLSocket socket = (SSLSocket) context.getSocketFactory().createSocket(address.getAddress(), address.getPort());
        return new RawPeer(socket);
    }

    /** Connects and waits for the empty frame that confirms acceptance. */
    static RawPeer accepted(InetSocketAddress address, NodeId name) throws IOException {
        RawPeer peer = dial(address, name, TransportFixture.seed(name));
        int size = peer.in.readInt();
        if (size != 0) {
            throw new IOException("the first frame is not empty but has " + size + " bytes");
        }
        return peer;
    }

    /** Creates a TLS context that presents a self-signed certificate and trusts every peer. */
    static SSLContext context(NodeId name, Bytes seed) {
        try {
            PrivateKey key = KeyFactory.getInstance("Ed25519")
                    .generatePrivate(
                            new PKCS8EncodedKeySpec(KeyFiles.privateKeyDer(seed).toByteArray()));
            X509Certificate certificate = Tls.selfSignedCertificate(name, new Ed25519().signer(seed), Bytes.EMPTY);
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            store.setKeyEntry("key", key, new char[0], new X509Certificate[] {certificate});
            KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
            keys.init(store, new char[0]);
            SSLContext context = SSLContext.getInstance("TLSv1.3");
            context.init(keys.getKeyManagers(), new TrustManager[] {new TrustAllManager()}, null);
            return context;
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * Reads until the remote side closes the connection.
     *
     * @return the number of bytes received
     */
    static long readToEnd(Socket socket) {
        long bytes = 0;
        try {
            byte[] buffer = new byte[8_192];
            for (int n = socket.getInputStream().read(buffer);
                    n >= 0;
                    n = socket.getInputStream().read(buffer)) {
                bytes += n;
            }
            return bytes;
        } catch (java.net.SocketTimeoutException e) {
            throw new AssertionError("the connection was not closed", e);
        } catch (IOException e) {
            return bytes; // A reset or TLS alert also ends the connection.
        }
    }

    long readToEnd() {
        return readToEnd(socket);
    }

    void frame(byte[] content) throws IOException {
        out.writeInt(content.length);
        out.write(content);
        out.flush();
    }

    /** Resets the connection, as the kernel does if a process is killed. */
    void kill() throws IOException {
        socket.setSoLinger(true, 0);
        close();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }

    static X509TrustManager trustingAll() {
        return new TrustAllManager();
    }

    private static final class TrustAllManager implements X509TrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
