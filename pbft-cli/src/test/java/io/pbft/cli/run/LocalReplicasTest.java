package io.pbft.cli.run;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LocalReplicasTest {
    /** Linux assigns no such ID, so the process seems absent, as it does from a different container. */
    private static final long INVISIBLE_PID = 99_999_999;

    @TempDir
    private Path dir;

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "200 | {\"id\":2,\"pid\":99999999} | true",
                "200 | {\"id\":3,\"pid\":99999999} | false",
                "200 | {\"id\":2,\"pid\":7}        | false",
                "200 | <html>                      | false",
                "404 | absent                      | false",
                "500 | internal error              | true"
            })
    void replicaRunsUnlessADifferentProcessResponds(int code, String body, boolean running) throws IOException {
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/status", exchange -> {
            try (exchange) {
                exchange.sendResponseHeaders(code, 0);
                exchange.getResponseBody().write(body.getBytes(StandardCharsets.UTF_8));
            }
        });
        server.start();
        try {
            writeAddress(INVISIBLE_PID, server.getAddress().getPort());
            assertThat(LocalReplicas.isRunning(dir, 2)).isEqualTo(running);
        } finally {
            server.stop(0);
        }
    }

    @Test
    void openPortWithoutAResponseMeansRunning() throws IOException {
        try (ServerSocket paused = new ServerSocket(0, 8, InetAddress.getByName("127.0.0.1"))) {
            writeAddress(INVISIBLE_PID, paused.getLocalPort());
            assertThat(LocalReplicas.isRunning(dir, 2)).isTrue();
        }
    }

    @Test
    void closedPortMeansStoppedEvenIfTheProcessIdExists() throws IOException {
        writeAddress(
                ProcessHandle.current().pid(),
                FreePorts.reserveOn("127.0.0.1", 1).get(0));
        assertThat(LocalReplicas.isRunning(dir, 2)).isFalse();
    }

    private void writeAddress(long pid, int port) throws IOException {
        ReplicaFolder folder = ReplicaFolder.of(dir, 2);
        Files.createDirectories(folder.path());
        Files.writeString(folder.admin(), "{\"pid\":" + pid + ",\"port\":" + port + "}");
    }
}
