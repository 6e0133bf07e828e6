package io.pbft.transport;

import static io.pbft.transport.TransportFixture.C0;
import static io.pbft.transport.TransportFixture.C1;
import static io.pbft.transport.TransportFixture.R0;
import static io.pbft.transport.TransportFixture.R1;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.NodeId;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Function;
import javax.net.ssl.SSLEngine;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the server name in the TLS hello, by which a pass-through router selects a replica. */
class ServerNameTest {
    private static final InetAddress LOOPBACK = InetAddress.getLoopbackAddress();

    private final TransportFixture net = new TransportFixture();
    private final TransportThreads threads = new TransportThreads("clients", 1, new FakeNameService().resolver());
    private final ExecutorService routerThreads = Executors.newCachedThreadPool();

    @AfterEach
    void close() {
        net.close();
        threads.close();
        routerThreads.shutdown();
    }

    @ParameterizedTest
    @ValueSource(strings = {"127.0.0.1", "127.1", "::1", "[::1]", "under_score.test", "dotted.test."})
    void hostThatIsNoServerNameIsNotSent(String host) {
        assertThat(clientEngine(host).getSSLParameters().getServerNames()).isNullOrEmpty();
    }

    @Test
    void engineHasNoHostWithWhichToResumeASession() {
        assertThat(clientEngine("replica.test").getPeerHost()).isNull();
    }

    private SSLEngine clientEngine(String host) {
        return new Tls(C0, TransportFixture.seed(C0), net.keys, Bytes.EMPTY, Set.of(R0))
                .clientEngineFactory(R0, host)
                .get();
    }

    @ParameterizedTest
    @ValueSource(strings = {"replica", "replica.test", "under_score.test", "dotted.test."})
    void replicaIsReachedUnderAnyName(String host) throws Exception {
        int port = net.start(R0, new RecordingHandler()).listenAddress().getPort();
        connect(C0, Map.of(R0, InetSocketAddress.createUnresolved(host, port))).close();
    }

    @Test
    void replicasShareTheAddressOfARouter() throws Exception {
        int first = net.start(R0, new RecordingHandler()).listenAddress().getPort();
        int second = net.start(R1, new RecordingHandler()).listenAddress().getPort();
        try (ServerSocket router = new ServerSocket(0, 50, LOOPBACK)) {
            routerThreads.execute(() -> route(router, hello -> hello.contains("second.test") ? second : first));
            InetSocketAddress firstName = InetSocketAddress.createUnresolved("first.test", router.getLocalPort());
            InetSocketAddress secondName = InetSocketAddress.createUnresolved("second.test", router.getLocalPort());

            // The second replica is dialled while the first one is connected, as it would be after a restart.
            try (Transport earlier = connect(C0, Map.of(R0, firstName));
                    Transport later = connect(C1, Map.of(R0, firstName, R1, secondName))) {
                assertThat(earlier.stats().count(Incident.REFUSED_KEY)).isZero();
                assertThat(later.stats().count(Incident.REFUSED_KEY)).isZero();
            }
        }
    }

    private Transport connect(NodeId id, Map<NodeId, InetSocketAddress> replicas) throws InterruptedException {
        RecordingHandler events = new RecordingHandler();
        Transport client = new Transport(
                TransportConfig.client(id, TransportFixture.seed(id), replicas, net.keys), events, threads);
        client.start();
        events.awaitUp(replicas.keySet().toArray(new NodeId[0]));
        return client;
    }

    private void route(ServerSocket router, Function<String, Integer> portForHello) {
        try {
            while (true) {
                Socket client = router.accept();
                DataInputStream in = new DataInputStream(client.getInputStream());
                byte[] header = new byte[5];
                in.readFully(header);
                byte[] hello = in.readNBytes(ByteBuffer.wrap(header).getChar(3));
                Socket replica = new Socket(LOOPBACK, portForHello.apply(new String(hello, StandardCharsets.US_ASCII)));
                replica.getOutputStream().write(header);
                replica.getOutputStream().write(hello);
                routerThreads.execute(() -> forward(client, replica));
                routerThreads.execute(() -> forward(replica, client));
            }
        } catch (IOException closed) {
            // The test has ended.
        }
    }

    private static void forward(Socket from, Socket to) {
        try (from;
                to) {
            from.getInputStream().transferTo(to.getOutputStream());
        } catch (IOException closed) {
            // The other direction has closed both sockets.
        }
    }
}
