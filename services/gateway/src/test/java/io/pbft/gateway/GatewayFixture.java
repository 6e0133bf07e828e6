package io.pbft.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.testing.Caller;
import io.pbft.gateway.testing.SharedLog;
import io.pbft.gateway.testing.ShopServices;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.replica.server.admin.BearerToken;
import io.pbft.support.text.Json;
import io.pbft.testing.TestCluster;
import io.pbft.transport.BufferLimit;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs a gateway and a cluster with the {@link ShopServices} in this JVM. Client 1 is restricted to the prefix "a". */
@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
abstract class GatewayFixture {
    static final Duration PATIENT = Duration.ofSeconds(50);
    static final Duration IMPATIENT = Duration.ofMillis(300);
    static final InetSocketAddress LOOPBACK = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    static final String KEY = "Idempotency-Key";
    static final String LOCAL_CALLER = "Host: localhost\r\nAuthorization: Bearer " + Caller.TOKEN;
    static final String BINARY = "application/octet-stream";
    static final String BEARER = "Bearer " + Caller.TOKEN;
    static final BearerToken TOKEN = new BearerToken(Caller.TOKEN);
    static final ShopServices SERVICES = new ShopServices();
    static TestCluster cluster;

    @TempDir
    Path data;

    Gateway gateway;
    BufferLimit buffers = new BufferLimit(64 << 20);

    @BeforeAll
    static void startCluster() {
        cluster = TestCluster.of(SERVICES::create)
                .withParameters(ProtocolParameters.NEW_CLUSTER.withEventBytesMax(1 << 20))
                .withRights(1, new Rights(false, List.of(Bytes.utf8("a"))))
                .start();
    }

    @AfterAll
    static void stopCluster() {
        SERVICES.gate.complete(null);
        cluster.close();
    }

    @AfterEach
    void stop() {
        if (gateway != null) {
            gateway.close();
            gateway = null;
        }
    }

    void start(ClientConfig config, Duration requestTimeout) throws IOException {
        stop();
        gateway = new Gateway(
                config,
                new Access(LOOPBACK, Optional.empty(), TOKEN, List.of("shop.example")),
                new Gateway.Settings(
                        cluster.directory().resolve("cluster.json"),
                        SharedLog.in(data, config),
                        Duration.ofDays(1),
                        Optional.empty(),
                        Optional.empty(),
                        requestTimeout),
                buffers);
    }

    void start(Duration timeout) throws IOException {
        start(client().withDeadline(timeout), PATIENT);
    }

    /** Returns the status, a space and the body. */
    String post(String path, String body, String... headers) {
        HttpResponse<String> response =
                Caller.post(gateway.port(), path, body, headers).join();
        return response.statusCode() + " " + response.body().strip();
    }

    static JsonNode json(String response) {
        return Json.parse(response.substring(response.indexOf('{')));
    }

    static ClientConfig client() {
        return cluster.clientConfig(0);
    }

    static String count(String payload) {
        return cluster.client(0)
                .call(Payloads.prefix("count").concat(Bytes.utf8("[" + payload + "]")))
                .result()
                .toUtf8();
    }

    /** The timeout of the test ends the wait. */
    static void await(String description, BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            assertThat(Thread.interrupted()).as(description).isFalse();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
        }
    }

    Socket open(String requestLine, String... headers) throws IOException {
        Socket socket = new Socket();
        socket.setReceiveBufferSize(64 << 10);
        socket.connect(new InetSocketAddress(LOOPBACK.getAddress(), gateway.port()));
        String head = requestLine + " HTTP/1.1\r\n" + String.join("\r\n", headers) + "\r\n\r\n";
        socket.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
        return socket;
    }

    static String status(Socket socket) throws IOException {
        return new String(socket.getInputStream().readNBytes(12), StandardCharsets.US_ASCII).substring(9);
    }

    String statusOfStream(String... headers) throws IOException {
        try (Socket socket = open("GET /v1/services/echo/events?after=999999999", headers)) {
            return status(socket);
        }
    }

    /** Sends bytes, closes the sending half of the connection, and returns all responses. */
    String exchange(String requests) throws IOException {
        try (Socket socket = new Socket(LOOPBACK.getAddress(), gateway.port())) {
            socket.getOutputStream().write(requests.getBytes(StandardCharsets.US_ASCII));
            socket.shutdownOutput();
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    String get(String path, String header) {
        try {
            return exchange("GET " + path + " HTTP/1.1\r\n" + header + "\r\n\r\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    void assertReconnectingEventSourceIsToldToRetry() throws IOException {
        String accept = "Accept: text/event-stream";
        String resumed = "Last-Event-ID: 1.0";
        assertThat(statusOfStream(LOCAL_CALLER, accept)).isEqualTo("503");
        assertThat(statusOfStream(LOCAL_CALLER, resumed)).isEqualTo("503");
        try (Socket socket = open("GET /v1/events", LOCAL_CALLER, "Connection: close", accept, resumed)) {
            assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                    .startsWith("HTTP/1.1 200")
                    .contains("Content-Type: text/event-stream", "\r\n\r\nid: 1.0\nevent: end\ndata: {\"outcome\"")
                    .endsWith("}\n\n");
        }
    }

    /** Emits twice as much as a paused stream can buffer. JSON needs six bytes for each zero. */
    static void flood() {
        try (PbftClient client = PbftClient.connect(client())) {
            for (int i = 0; i < 36; i++) {
                client.call(Payloads.prefix("echo").concat(Bytes.wrap(new byte[200_000])));
            }
            // Replicas evict events only when a new block of 16 sequence numbers starts.
            for (int i = 0; i <= 16; i++) {
                client.call(Payloads.prefix("echo").concat(Bytes.utf8("true")));
            }
        }
    }
}
