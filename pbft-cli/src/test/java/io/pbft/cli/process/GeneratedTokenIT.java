package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestJvm;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Starts the gateway and an observer without a token. */
class GeneratedTokenIT {
    private static final String UNSET = "unset PBFT_GATEWAY_TOKEN PBFT_OBSERVER_TOKEN";

    private final HttpClient http =
            HttpClient.newBuilder().proxy(HttpClient.Builder.NO_PROXY).build();
    private final String address =
            "127.0.0.1:" + FreePorts.reserveOn("127.0.0.1", 1).get(0);

    @TempDir
    private Path temp;

    private List<String> observer;

    @BeforeEach
    void createCluster() throws IOException {
        ClusterFixture.run(
                "init", "--dir", temp.resolve("c"), "--ledger", "--base-port", ClusterFixture.reserveFourPorts());
        observer = List.of(
                "observer",
                "--data=" + temp.resolve("data"),
                "--genesis=" + temp.resolve("c/cluster.json"),
                "--from=" + Files.createDirectory(temp.resolve("copy")),
                "--http=" + address);
    }

    private int status(String path, String token) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://" + address + path));
        if (!token.isEmpty()) {
            request.header("Authorization", "Bearer " + token);
        }
        return http.send(request.build(), HttpResponse.BodyHandlers.discarding())
                .statusCode();
    }

    private void assertRequiresLastingToken(Path file, Object... command) throws Exception {
        Set<String> tokens = new HashSet<>();
        for (int start = 0; start < 2; start++) {
            try (PbftProcess server = PbftProcess.startAfter("umask 0; " + UNSET, command)) {
                server.awaitErr(line -> line.contains("http://" + address));
                String token = Files.readString(file).strip();
                tokens.add(token);
                assertThat(Files.getPosixFilePermissions(file)).isEqualTo(PosixFilePermissions.fromString("rw-------"));
                assertThat(status("/metrics", "")).isEqualTo(401);
                assertThat(status("/metrics", token)).isEqualTo(200);
                assertThat(status("/health/live", "")).isEqualTo(200);
                server.handle().destroy();
                assertThat(server.result().out() + server.err())
                        .contains(file.toString())
                        .doesNotContain(token);
            }
        }
        assertThat(tokens).hasSize(1);
    }

    @Test
    void gatewayGeneratesAPrivateTokenThatLasts() throws Exception {
        assertRequiresLastingToken(
                temp.resolve("c/client-0/gateway/token"),
                "gateway",
                "--dir=" + temp.resolve("c"),
                "--client=0",
                "--listen=" + address);
    }

    @Test
    void observerGeneratesAPrivateTokenThatLasts() throws Exception {
        assertRequiresLastingToken(temp.resolve("data/token"), observer.toArray());
    }

    @Test
    void observerPrintsALinkOnATerminal() throws Exception {
        List<String> command = TestJvm.command();
        command.addAll(observer);
        String line = command.stream().map(word -> "'" + word + "'").collect(Collectors.joining(" "));
        Path screen = Files.createFile(temp.resolve("screen"));
        try (PbftProcess terminal =
                PbftProcess.shell(UNSET + "; exec script -qfec \"" + line + "\" '" + screen + "'")) {
            Eventually.holds(
                    "the link appears",
                    () -> !terminal.handle().isAlive() || read(screen).matches("(?s).*#token=.*\n.*"));
            assertThat(read(screen))
                    .contains("http://" + address + "/#token="
                            + read(temp.resolve("data/token")).strip());
        }
    }

    private static String read(Path file) {
        try {
            return Files.readString(file);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
