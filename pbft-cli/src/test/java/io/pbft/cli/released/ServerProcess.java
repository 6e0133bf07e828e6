package io.pbft.cli.released;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Eventually;
import io.pbft.cli.TestToken;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Runs a command that serves HTTP, with this test's class path. It needs its own process, because only a signal stops it. */
abstract class ServerProcess implements AutoCloseable {
    final String address = "127.0.0.1:" + FreePorts.reserveOn("127.0.0.1", 1).get(0);
    private Process process;
    private String token = TestToken.TEXT;

    /** Lets the server choose its token, and sends the token that it generated in an earlier run. Call this before the start. */
    final void useGeneratedToken(Path file) throws IOException {
        token = Files.readString(file).strip();
    }

    final String bearer() {
        return "Bearer " + token;
    }

    /** Starts the command, and waits until its log contains {@code readyText}. */
    final void launch(Path log, String readyText, List<String> command, Object... options) throws IOException {
        ProcessBuilder builder =
                TestToken.process(TestToken.commandLine(Stream.concat(command.stream(), Stream.of(options))));
        if (!token.equals(TestToken.TEXT)) {
            builder.environment().keySet().removeAll(List.of("PBFT_GATEWAY_TOKEN", "PBFT_OBSERVER_TOKEN"));
        }
        process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
        Eventually.holds("the " + command.get(0) + " serves", () -> {
            assertThat(process.isAlive()).as(() -> read(log)).isTrue();
            return read(log).contains(readyText);
        });
    }

    private static String read(Path log) {
        try {
            return Files.readString(log, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public String url() {
        return "http://" + address;
    }

    @Override
    public void close() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }
}
