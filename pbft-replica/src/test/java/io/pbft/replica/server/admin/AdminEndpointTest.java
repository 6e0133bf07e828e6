package io.pbft.replica.server.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.replica.server.ReplicaStatus;
import io.pbft.replica.server.disk.CertifiedCheckpoint;
import io.pbft.replica.server.disk.CommitHorizon;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.testing.HealthReports;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AdminEndpointTest {
    private final List<Socket> sockets = new ArrayList<>();
    private AdminEndpoint.Sources sources;
    private AdminEndpoint endpoint;

    @BeforeEach
    void open(@TempDir Path directory) throws IOException {
        ReplicaStatus status = ReplicaStatus.parse("{\"id\":0,\"state\":\"NORMAL\"}");
        HealthReport news = HealthReports.of(status, false, "no quorum", "1", 0, 0, List.of());
        sources = new AdminEndpoint.Sources(
                () -> status,
                () -> "pbft_ready 0\n",
                () -> news,
                () -> {
                    throw new IllegalStateException("this source fails on purpose");
                },
                () -> CertifiedCheckpoint.of(0, CheckpointCertificate.GENESIS, new CommitHorizon(0, 0, 3, List.of())),
                JsonNodeFactory.instance::objectNode);
        endpoint = AdminEndpoint.open(directory.resolve("admin.json"), 1, Optional.empty(), sources);
    }

    @AfterEach
    void close() throws IOException {
        endpoint.close();
        for (Socket socket : sockets) {
            socket.close();
        }
    }

    private Socket send(String text) throws IOException {
        Socket socket = new Socket("127.0.0.1", endpoint.port());
        sockets.add(socket);
        socket.setSoTimeout(60_000);
        socket.getOutputStream().write(text.getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    private String request(String method, String path) throws IOException {
        Socket socket = send(method + " " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    @Test
    void configuredLoopbackAddressChecksTheHostExceptForHealthRoutes(@TempDir Path directory) throws IOException {
        InetSocketAddress address = new InetSocketAddress(
                "127.0.0.1", FreePorts.reserveOn("127.0.0.1", 1).get(0));
        endpoint.close();
        endpoint = AdminEndpoint.open(directory.resolve("admin.json"), 1, Optional.of(address), sources);
        for (String[] call : new String[][] {
            {"/status", "rebound.example", "403"},
            {"/status", "LOCALHOST:1", "200"},
            {"/health/live", "10.0.0.5", "200"}
        }) {
            try (Socket socket = new Socket("127.0.0.1", address.getPort())) {
                String request = "GET " + call[0] + " HTTP/1.1\r\nHost: " + call[1] + "\r\n\r\n";
                socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
                assertThat(socket.getInputStream().readNBytes(12))
                        .asString(StandardCharsets.US_ASCII)
                        .endsWith(call[2]);
            }
        }
    }

    @Test
    void stalledRequestsBeyondTheConcurrencyLimitDoNotBlockOtherRequests() throws IOException {
        Socket last = null;
        for (int i = 0; i < 2 * AdminEndpoint.CONCURRENT_REQUESTS_MAX; i++) {
            last = send("GET /metrics HTTP/1.1\r\nHost: localhost\r\n");
            assertThat(request("GET", "/health/live")).startsWith("HTTP/1.1 200");
        }
        // The last stalled request is still open, so the health checks did not wait for a timeout.
        last.getOutputStream().write("Connection: close\r\n\r\n".getBytes(StandardCharsets.US_ASCII));
        assertThat(new String(last.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .endsWith("pbft_ready 0\n");
    }

    @Test
    void headReturnsTheStatusAndHeadersOfGetWithoutABody() throws IOException {
        assertThat(request("HEAD", "/health/live"))
                .startsWith("HTTP/1.1 200")
                .containsIgnoringCase("Content-Length: 5\r\n")
                .endsWith("\r\n\r\n");
        assertThat(request("HEAD", "/health/ready")).startsWith("HTTP/1.1 503").endsWith("\r\n\r\n");
    }

    @Test
    @Tag("slow")
    void otherMethodsAreRejectedWithTheAllowedOnes() throws IOException {
        assertThat(request("DELETE", "/status")).startsWith("HTTP/1.1 405").contains("Allow: GET, HEAD");
    }

    @Test
    void refusalOfALargeBodyArrivesAndKeepsTheConnection() throws IOException {
        String rest = " HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1000000\r\n\r\n" + "x".repeat(1_000_000);
        Socket socket = send("POST /status" + rest + "POST /absent" + rest
                + "GET /health/live HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .containsSubsequence("HTTP/1.1 405", "HTTP/1.1 404", "HTTP/1.1 200");
    }

    @Test
    void failingSourceReturns500() throws IOException {
        assertThat(request("GET", "/cluster")).startsWith("HTTP/1.1 500");
    }
}
