package io.pbft.audit.observer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.ledger.LedgerDirectory;
import io.pbft.replica.ledger.files.MemoryLedgerFiles;
import io.pbft.replica.ledger.proof.ProofFile;
import io.pbft.replica.ledger.replay.LedgerReplay;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.admin.BearerToken;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The observer has an empty copy, so a lookup that is served ends with 400 for its invalid input. */
class ObserverEndpointTest {
    private static final String CALLER = "Host: 127.0.0.1\r\nAuthorization: Bearer secret";
    private static final int LARGE_BYTES = ObserverEndpoint.CHUNK_BYTES + 2;

    private final List<Socket> sockets = new ArrayList<>();
    private Observer observer;
    private ObserverEndpoint endpoint;

    @BeforeEach
    void listen(@TempDir Path dir) throws IOException {
        ClusterConfig genesis = NewCluster.local(4).in(dir.resolve("cluster"));
        MemoryLedgerFiles files = new MemoryLedgerFiles();
        LedgerDirectory copy = new LedgerDirectory(files);
        LedgerReplay replay =
                new LedgerReplay(copy.source(), genesis, new Ed25519(), new KvStateMachine(), dir.resolve("replay"));
        observer = new Observer(genesis, dir, copy, replay, List.of(), Optional.empty());
        endpoint = new ObserverEndpoint(
                new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), new BearerToken("secret"), observer, files);
    }

    @AfterEach
    void close() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
        endpoint.close();
        observer.close();
    }

    /** Sends a request without the last byte of its body. */
    private Socket startUpload(int bytes) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), endpoint.port());
        sockets.add(socket);
        String request = "POST /receipt HTTP/1.1\r\n" + CALLER + "\r\nContent-Length: " + bytes + "\r\n\r\n";
        socket.getOutputStream().write((request + "x".repeat(bytes - 1)).getBytes(StandardCharsets.UTF_8));
        return socket;
    }

    private static String finishUpload(Socket socket) throws IOException {
        socket.getOutputStream().write('x');
        return new String(socket.getInputStream().readNBytes(12), StandardCharsets.UTF_8);
    }

    private String upload(int bytes) {
        try (Socket socket = startUpload(bytes)) {
            return finishUpload(socket);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String status(String request, String headers) throws IOException {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), endpoint.port())) {
            socket.getOutputStream()
                    .write((request + " HTTP/1.1\r\n" + headers + "\r\n\r\n").getBytes(StandardCharsets.UTF_8));
            return new String(socket.getInputStream().readNBytes(12), StandardCharsets.UTF_8).substring(9);
        }
    }

    @Test
    void onlyThePageAndTheHealthCheckNeedNoToken() throws IOException {
        for (String path :
                List.of("/head", "/genesis.json", "/status", "/metrics", "/key?hex=00", "/history", "/receipt")) {
            assertThat(status("GET " + path, "Host: localhost")).as(path).isEqualTo("401");
            assertThat(status("HEAD " + path, CALLER + "s")).as(path).isEqualTo("401");
        }
        assertThat(status("GET /status", CALLER)).isEqualTo("200");
        assertThat(status("GET /token", CALLER)).isEqualTo("404");
        assertThat(status("GET /", "Host: localhost")).isEqualTo("200");
        assertThat(status("GET /", "Host: 127.0.0.1.rebound.example")).isEqualTo("403");
        assertThat(status("GET /health/live", "Host: balancer.example")).isEqualTo("200");
    }

    @Test
    void refusalOfALargeBodyArrivesAndKeepsTheConnection() throws IOException {
        int bytes = 2 * ProofFile.CONTENT_BYTES_MAX;
        Socket socket = startUpload(bytes);
        String next = "xPOST /status HTTP/1.1\r\n" + CALLER + "\r\nConnection: close\r\nContent-Length: " + bytes
                + "\r\n\r\n";
        socket.getOutputStream().write((next + "x".repeat(bytes)).getBytes(StandardCharsets.UTF_8));
        assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .containsSubsequence("HTTP/1.1 413", "HTTP/1.1 405");
    }

    @Test
    void slowClientsDoNotBlockLookups() throws IOException {
        List<Socket> slow = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            slow.add(startUpload(100));
            assertThat(upload(100)).endsWith("400");
        }
        // A lookup that had waited for these clients would have been served only after their timeout.
        for (Socket socket : slow) {
            assertThat(finishUpload(socket)).endsWith("400");
        }
    }

    @Test
    void largeUploadsAreBoundedAndDoNotBlockSmallOnes() throws IOException {
        List<Socket> slow = new ArrayList<>();
        for (int i = 0; i <= ObserverEndpoint.LARGE_LOOKUPS_MAX; i++) {
            slow.add(startUpload(LARGE_BYTES));
        }
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(5);
        while (slow.stream().noneMatch(ObserverEndpointTest::hasResponse)) {
            assertThat(System.nanoTime() - deadline).as("one upload is refused").isNegative();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
        assertThat(upload(100)).endsWith("400");

        List<String> statuses = new ArrayList<>();
        for (Socket socket : slow) {
            statuses.add(finishUpload(socket));
        }
        assertThat(statuses).containsOnly("HTTP/1.1 400", "HTTP/1.1 503").containsOnlyOnce("HTTP/1.1 503");
        assertThat(upload(LARGE_BYTES)).endsWith("400");
    }

    private static boolean hasResponse(Socket socket) {
        try {
            return socket.getInputStream().available() > 0;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
