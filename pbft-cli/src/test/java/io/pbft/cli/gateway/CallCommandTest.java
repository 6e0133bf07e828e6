package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.TestToken;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.Access;
import io.pbft.gateway.Gateway;
import io.pbft.gateway.testing.Caller;
import io.pbft.gateway.testing.SharedLog;
import io.pbft.support.text.Json;
import io.pbft.transport.BufferLimit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code pbft call}, and checks its receipts and those of a gateway with both verifiers. */
@Tag("slow")
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class CallCommandTest {
    private static final String KEY = "Idempotency-Key";
    private static final String BINARY = "application/octet-stream";
    private static final String EXPECT_FAILURE = "--outcome=failed";
    private static final Duration PATIENT = Duration.ofSeconds(50);
    private static ShopCluster cluster;

    @TempDir
    private Path data;

    private Gateway gateway;

    @BeforeAll
    static void found(@TempDir Path root) throws IOException {
        cluster = new ShopCluster(root);
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @AfterEach
    void stop() {
        if (gateway != null) {
            gateway.close();
            gateway = null;
        }
    }

    private void start() throws IOException {
        gateway = new Gateway(
                cluster.client().withDeadline(PATIENT),
                new Access(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        Optional.empty(),
                        TestToken.TOKEN,
                        List.of()),
                new Gateway.Settings(
                        cluster.shop.resolve("cluster.json"),
                        SharedLog.in(data, cluster.client()),
                        Duration.ofDays(1),
                        Optional.empty(),
                        Optional.empty(),
                        PATIENT),
                new BufferLimit(64 << 20));
    }

    /** Returns the status, a space and the body. */
    private String post(String path, String body, String... headers) {
        HttpResponse<String> response =
                Caller.post(gateway.port(), path, body, headers).join();
        return response.statusCode() + " " + response.body().strip();
    }

    private static CommandRun call(Object... words) {
        return CommandRun.of(Stream.concat(Stream.of("call", "--dir", cluster.shop), Stream.of(words))
                .toArray());
    }

    @Test
    void callPrintsTheResultAndReportsEachOutcomeInItsExitCode() throws IOException {
        Path file = Files.writeString(data.resolve("operation.json"), "\uFEFF{\"n\":1.10}");
        assertThat(call("--service", "echo", "--file", file)).isEqualTo(new CommandRun(0, "{\"n\":1.10}\n", ""));
        assertThat(call("--service", "echo", "--encoding", "hex", "00ff").out()).isEqualTo("00ff\n");
        CommandRun failed = call("--service", "echo", "--json", "false");
        assertThat(failed.exit()).isEqualTo(1);
        assertThat(failed.out()).startsWith("{\"outcome\":\"failed\",\"error\":\"that is not true\"");
        assertThat(call("1").err()).contains("--service NAME");
        assertThat(call("--service", "echo", "{a}").exit()).isEqualTo(2);
        assertThat(call("--service", "echo").exit()).isEqualTo(2);
    }

    @Test
    void callThatCannotSaveItsReceiptDoesNotExitAsIfNothingWasSent() throws IOException {
        Path broken = Files.createSymbolicLink(data.resolve("receipt"), data.resolve("absent/receipt"));
        CommandRun executed = call("--service", "count", "--receipt", broken, "\"unsaved\"");
        assertThat(executed.err()).contains("its receipt cannot be written");
        assertThat(executed.exit()).isEqualTo(3);
        assertThat(executed.out()).isEqualTo("1\n");
    }

    @Test
    void severalKeysWithoutClientZeroRequireAChoice() throws IOException {
        Files.copy(cluster.shop.resolve("cluster.json"), data.resolve("cluster.json"));
        for (String client : List.of("client-1", "client-10")) {
            Files.createFile(Files.createDirectory(data.resolve(client)).resolve("key.pem"));
        }
        assertThat(CommandRun.of("get", "--dir", data, "k").err()).contains("[1, 10]", "--client");
    }

    @Test
    void temporaryRejectionAndUnsentOperationHaveTheirExitCodes(@TempDir Path stopped) {
        assertThat(call("--service=count", "\"SUSPENDED_BY_REPAIR\"").exit()).isEqualTo(4);
        assertThat(call("--service=count", "\"INDEX_BUILDING\"").exit()).isEqualTo(1);
        ClusterFixture.create(stopped, 1);
        assertThat(CommandRun.of("call", "--dir", stopped, "--timeout", "0.02", "1")
                        .exit())
                .isEqualTo(4);
    }

    private static String verifyWithPython(Path file, String... options) throws IOException {
        List<String> command = new ArrayList<>(List.of("python3", "-B", "../examples/verify_receipt.py"));
        command.addAll(List.of(options));
        command.addAll(List.of(cluster.shop.resolve("cluster.json").toString(), file.toString()));
        Process python = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(python.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }

    private static CommandRun verifyWithJava(Path file, String... options) {
        return CommandRun.of(Stream.concat(
                        Stream.of("verify", "--config", cluster.shop.resolve("cluster.json"), file), Stream.of(options))
                .toArray());
    }

    /** Returns the output of the Python verifier, after checking that {@code pbft verify} has the same verdict. */
    private String verifyAnswer(String request, String response, String... more) throws IOException {
        Path file = Files.writeString(data.resolve("answer.json"), response.substring(4));
        String[] options = Stream.concat(
                        Stream.of(
                                "--service=echo",
                                "--request-file=" + Files.writeString(data.resolve("request"), request)),
                        Stream.of(more))
                .toArray(String[]::new);
        String python = verifyWithPython(file, options);
        CommandRun java = verifyWithJava(file, options);
        assertThat(java.exit()).as(python + java).isEqualTo(python.startsWith("{") ? 0 : 1);
        return python;
    }

    @Test
    void bothVerifiersFailForARejectedRequestUnlessItIsExpected() throws IOException {
        start();
        String failed = post("echo/operations?receipt=true", "false");
        assertThat(verifyAnswer("false", failed)).startsWith("not valid").contains("FAILED", "that is not true");
        assertThat(verifyAnswer("false", failed, EXPECT_FAILURE)).startsWith("{");
        assertThat(verifyAnswer("1", post("echo/operations?receipt=true", "1"), EXPECT_FAILURE))
                .startsWith("not valid");
    }

    @Test
    void querySavesACertificateOfItsOutcome() {
        Path file = data.resolve("certificate");
        assertThat(call("--service=echo", "--certificate", file, "1").err()).contains("requires --query");
        assertThat(call("--service=echo", "--query", "--json", "--certificate", file, "[1]")
                        .out())
                .contains("\"result\":[1]", "certificateFile")
                .doesNotContain("seq");
        assertThat(verifyWithJava(file, "--service=echo", "--request=[1]", "--query", "--max-age=1h", "--client-id=1")
                        .out())
                .startsWith("The certificate is valid");

        assertThat(call("--service=echo", "--query", "--certificate", file, "false")
                        .exit())
                .isEqualTo(1);
        assertThat(verifyWithJava(file, "--service=echo", "--request=false", "--query")
                        .exit())
                .isEqualTo(1);
        assertThat(verifyWithJava(file, "--service=echo", "--request=false", "--query", EXPECT_FAILURE)
                        .exit())
                .isZero();
    }

    @Test
    void bothVerifiersRejectTheAnswerToADifferentQuestion() throws IOException {
        start();
        String json = post("echo/queries?receipt=true", "[1]").substring(4);
        Path answer = Files.writeString(data.resolve("answer.json"), json);
        Path receipt = Files.write(
                data.resolve("receipt"),
                Base64.getDecoder().decode(Json.parse(json).get("receipt").asText()));
        Map<String, String> problems = Map.of(
                "--service=echo --request=[1] --max-age=1h", "",
                "--service=echo --request=[2]", "different request",
                "--service=count --request=[1]", "different service",
                "--request=[1]", "different service");

        for (Map.Entry<String, String> problem : problems.entrySet()) {
            String[] options = problem.getKey().split(" ");
            boolean matches = problem.getValue().isEmpty();
            CommandRun java = verifyWithJava(receipt, options);
            assertThat(java.exit()).as(problem.getKey()).isEqualTo(matches ? 0 : 1);
            assertThat(java.out()).contains(problem.getValue(), "echo", "[1]");
            assertThat(verifyWithPython(answer, options))
                    .startsWith(matches ? "{" : "not valid")
                    .contains(problem.getValue(), "\"echo\"", "\"[1]\"");
        }
        assertThat(verifyWithPython(answer, "--service=echo"))
                .startsWith("cannot check")
                .contains("--request");
        assertThat(verifyWithPython(receipt, "--max-age=0s"))
                .startsWith("not valid")
                .contains("--max-age");
        assertThat(CommandRun.of(
                                "verify",
                                "--config",
                                cluster.shop.resolve("cluster.json"),
                                "--max-age=0s",
                                "--json",
                                receipt)
                        .out())
                .contains("\"valid\":false", "--max-age");
    }

    @Test
    void verifierRejectsAnswersThatReinterpretTheSignedResult() throws IOException {
        start();
        // These bytes are the 32-bit integer 49, and also the JSON value 1 in UTF-32.
        String binary = post("echo/operations?receipt=true&encoding=hex", "\0\0\0" + "1", "Content-Type", BINARY);
        String failed = post("echo/operations?receipt=true", "false");
        String failureHex = "\"resultHex\":\"" + Bytes.utf8("that is not true").toHex() + "\"";
        assertThat(List.of(verifyAnswer("\0\0\0" + "1", binary), verifyAnswer("false", failed, EXPECT_FAILURE)))
                .allMatch(line -> line.startsWith("{"));
        assertThat(List.of(
                        verifyAnswer("\0\0\0" + "1", binary.replace("\"resultHex\":\"00000031\"", "\"result\":1")),
                        verifyAnswer(
                                "false", failed.replace("\"error\":\"that is not true\"", failureHex), EXPECT_FAILURE),
                        verifyAnswer("false", failed.replace("\"outcome\":\"failed\",", ""), EXPECT_FAILURE)))
                .allMatch(line -> line.startsWith("not valid"));
    }

    @Test
    void quotedNumbersVerifyAgainstTheReceipt() throws IOException {
        start();
        String answer = post("echo/operations?numbers=string&receipt=true", "[{\"$number\":\"1.10\"},\"2\"]");
        assertThat(answer).contains("\"result\":[\"1.10\",\"2\"]");
        assertThat(verifyAnswer("[1.10,\"2\"]", answer))
                .contains(Bytes.utf8("[1.10,\"2\"]").toHex());
        assertThat(verifyAnswer("[1.10,\"2\"]", answer.replace("\"numbers\":\"string\",", "")))
                .startsWith("not valid");
    }

    @Test
    void receiptsVerifyWithTheGenesisAfterMostReplicaKeysChanged(@TempDir Path root) throws IOException {
        ShopCluster shared = cluster;
        try (ShopCluster changing = new ShopCluster(root)) {
            cluster = changing;
            for (int id = 1; id < 4; id++) {
                cluster.pass("key rotate replica-" + id + " --force --public-key "
                        + run("key", "generate", "--dir", cluster.acme, "replica-" + id));
            }
            List<Path> receipts = new ArrayList<>(List.of(data.resolve("put"), data.resolve("call")));
            run("put", "--dir", cluster.shop, "k", "v", "--receipt", receipts.get(0));
            assertThat(call("--service", "echo", "--receipt", receipts.get(1), "1")
                            .exit())
                    .isZero();
            for (Path receipt : receipts) {
                run("verify", "--config", cluster.shop.resolve("cluster.json"), receipt);
                assertThat(verifyWithPython(receipt)).startsWith("{\"client\": 1,");
            }

            Path certificate = data.resolve("certificate");
            assertThat(call("--service=echo", "--query", "--certificate", certificate, "1")
                            .exit())
                    .isZero();
            assertThat(verifyWithJava(certificate, "--trust=" + data.resolve("trust.json"))
                            .out())
                    .contains("read in era 3");
            assertThat(data.resolve("trust.json"))
                    .content()
                    .contains("\"number\" : 3")
                    .doesNotContain("127.0.0.1");

            start();
            String answer = post("echo/operations?receipt=true", "[1.10]", KEY, "a");
            assertThat(verifyAnswer("[1.10]", answer)).contains("\"EXECUTED\"");
            assertThat(post("echo/operations?receipt=true", "[1.10]", KEY, "a")).isEqualTo(answer);
            assertThat(verifyAnswer("false", post("echo/queries?receipt=true", "false"), EXPECT_FAILURE))
                    .contains("\"FAILED\"");
            assertThat(verifyAnswer("[1.10]", answer.replace("[1.10]", "[1.1]")))
                    .contains("does not prove the field 'result'");
            assertThat(verifyAnswer("1", post("echo/queries?receipt=true&fromEra=3", "1")))
                    .contains("not valid", "from era 3, but the keys from era 0");
            assertThat(verifyAnswer("1", post("echo/queries?receipt=true&fromEra=1", "1")))
                    .contains("do not lead from era 0");
            stop();
        } finally {
            cluster = shared;
        }
    }
}
