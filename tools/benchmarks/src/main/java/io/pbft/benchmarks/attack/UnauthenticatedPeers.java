package io.pbft.benchmarks.attack;

import io.pbft.protocol.ClusterConfig;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;

/**
 * Simulates unauthenticated peers. They hold as many idle connections as a replica allows, and repeatedly run the TLS
 * handshake without a client certificate.
 */
final class UnauthenticatedPeers implements AutoCloseable {
    private static final int IDLE_PER_REPLICA = 100;
    private static final int CONNECT_MILLIS_MAX = 1_000;
    private static final long PAUSE_MILLIS = 1;

    /** On Linux, all of 127.0.0.0/8 is a loopback address. */
    private static final boolean LINUX = System.getProperty("os.name").startsWith("Linux");

    private final SSLContext tls;
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean running = true;

    private UnauthenticatedPeers(ClusterConfig cluster) throws GeneralSecurityException {
        tls = SSLContext.getInstance("TLSv1.3");
        tls.init(null, new TrustManager[] {new TrustAllManager()}, null);
        for (ClusterConfig.ReplicaInfo replica : cluster.replicas()) {
            InetSocketAddress address = new InetSocketAddress(replica.host(), replica.port());
            threads.add(new Thread(() -> holdIdleConnections(address), "silent-" + replica.id()));
            threads.add(new Thread(() -> repeatHandshakes(address), "handshakes-" + replica.id()));
        }
    }

    static UnauthenticatedPeers start(ClusterConfig cluster) throws GeneralSecurityException {
        UnauthenticatedPeers strangers = new UnauthenticatedPeers(cluster);
        strangers.threads.forEach(thread -> {
            thread.setDaemon(true);
            thread.start();
        });
        return strangers;
    }

    private void holdIdleConnections(InetSocketAddress address) {
        Deque<Socket> open = new ArrayDeque<>();
        while (running) {
            if (open.size() == IDLE_PER_REPLICA) {
                close(open.remove());
            }
            try {
                open.add(connect(address));
            } catch (IOException e) {
                // The replica is expected to reject connections.
                pause();
            }
            pause();
        }
        open.forEach(UnauthenticatedPeers::close);
    }

    private void repeatHandshakes(InetSocketAddress address) {
        while (running) {
            try (Socket plain = connect(address);
                    SSLSocket socket = (SSLSocket) tls.getSocketFactory()
                            .createSocket(plain, address.getHostString(), address.getPort(), true)) {
                socket.setSoTimeout(CONNECT_MILLIS_MAX);
                socket.startHandshake();
                // The replica has done its share of the handshake and now detects the missing certificate.
                socket.getInputStream().read();
            } catch (IOException e) {
                pause();
            }
        }
    }

    private static Socket connect(InetSocketAddress address) throws IOException {
        Socket socket = new Socket();
        try {
            if (LINUX) {
                // Use a different source address than correct peers, because replicas limit connections per address.
                socket.bind(new InetSocketAddress("127.0.0.2", 0));
            }
            socket.connect(address, CONNECT_MILLIS_MAX);
            return socket;
        } catch (IOException e) {
            close(socket);
            throw e;
        }
    }

    private static void close(Socket socket) {
        try {
            socket.close();
        } catch (IOException e) {
            throw new IllegalStateException("Cannot close a socket", e);
        }
    }

    private static void pause() {
        try {
            TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        running = false;
    }

    /** Accepts any certificate, because the attacker does not need to authenticate the replica. */
    private static final class TrustAllManager extends X509ExtendedTrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
