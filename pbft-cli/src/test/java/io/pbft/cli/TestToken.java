package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.gateway.testing.Caller;
import io.pbft.replica.server.admin.BearerToken;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The token of all gateways and observers that tests start, unless they unset its variables. */
public final class TestToken {
    public static final String TEXT = Caller.TOKEN;
    public static final BearerToken TOKEN = new BearerToken(TEXT);
    public static final String BEARER = "Bearer " + TEXT;
    public static final String HEADER = "Authorization: " + BEARER;

    private TestToken() {}

    /** Returns a process that requires the token if it is a server, and sends it to the loopback URLs among its arguments. */
    public static ProcessBuilder process(List<String> command) {
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().put("PBFT_GATEWAY_TOKEN", TEXT);
        builder.environment().put("PBFT_OBSERVER_TOKEN", TEXT);
        builder.environment()
                .put(
                        "PBFT_LEDGER_CREDENTIALS",
                        command.stream()
                                .filter(TestToken::isUrl)
                                .map(url -> url + " bearer " + TEXT)
                                .collect(Collectors.joining("\n")));
        return builder;
    }

    private static boolean isUrl(Object word) {
        return word.toString().matches("http://127\\.0\\.0\\.1:[0-9]+");
    }

    public static HttpRequest.Builder request(URI uri) {
        return HttpRequest.newBuilder(uri).header("Authorization", BEARER);
    }

    /** Returns the command line that runs pbft with this test's class path. */
    public static List<String> commandLine(Stream<?> words) {
        Stream<String> jvm = Stream.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName());
        return Stream.concat(jvm, words.map(Object::toString)).toList();
    }

    /** Runs a command. If it names an observer, it needs its own process, because its credentials are in the environment. */
    public static CommandRun run(Object... words) {
        if (Stream.of(words).noneMatch(TestToken::isUrl)) {
            return CommandRun.of(words);
        }
        try {
            Path err = Files.createTempFile("pbft-", ".err");
            try {
                Process process = process(commandLine(Stream.of(words)))
                        .redirectError(err.toFile())
                        .start();
                String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
                return new CommandRun(process.onExit().join().exitValue(), out, Files.readString(err));
            } finally {
                Files.delete(err);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Like {@link #run}, for a command that must succeed. */
    public static void pass(Object... words) {
        CommandRun run = run(words);
        assertThat(run.exit()).as(run.err()).isZero();
    }
}
