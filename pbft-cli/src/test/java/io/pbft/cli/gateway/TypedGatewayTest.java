package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Main;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.cli.service.TestJars;
import io.pbft.gateway.Access;
import io.pbft.gateway.Gateway;
import io.pbft.gateway.testing.Caller;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Calls a typed service through the gateway, {@code pbft call} and a generated client. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class TypedGatewayTest {
    /** {@code .ci/run} installs the generator here. */
    private static final Path TOOLS =
            Path.of("../target/openapi/node_modules/.bin").toAbsolutePath();

    private static final String ADD = "{\"type\":\"Add\",\"title\":\"misrouted\",\"due\":\"2030-01-31T10:00:00Z\"}";
    private static ShopCluster cluster;
    private static Gateway gateway;

    @BeforeAll
    static void start(@TempDir Path root) throws IOException {
        cluster = new ShopCluster(root);
        InetSocketAddress loopback = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
        gateway = new Gateway(
                cluster.client(),
                new Access(loopback, Optional.empty(), TestToken.TOKEN, List.of()),
                new Gateway.Settings(
                        cluster.shop.resolve("cluster.json"),
                        Files.createDirectory(root.resolve("gateway")),
                        Duration.ofDays(1),
                        Optional.empty(),
                        Optional.empty(),
                        Duration.ofSeconds(50)));
    }

    @AfterAll
    static void stop() {
        gateway.close();
        cluster.close();
    }

    private static String post(String path, String body, String... headers) {
        HttpResponse<String> response =
                Caller.post(gateway.port(), "agenda/" + path, body, headers).join();
        return response.statusCode() + " " + response.body();
    }

    private static PbftProcess.Result shell(String script) throws Exception {
        try (PbftProcess process = PbftProcess.shell(script)) {
            return process.result();
        }
    }

    @Test
    void commandIsNotExecutedAsAQueryEvenForAReceipt(@TempDir Path dir) {
        assertThat(List.of(
                        post("queries", ADD),
                        post("queries?receipt=true", ADD),
                        post("queries?receipt=true", ADD, "Idempotency-Key", "misrouted")))
                .allSatisfy(answer -> assertThat(answer).startsWith("422 ").contains("\"code\":\"NOT_A_QUERY\""));
        CommandRun call = CommandRun.of(
                "call",
                "--dir",
                cluster.shop,
                "--service",
                "agenda",
                "--query",
                "--json",
                "--receipt",
                dir.resolve("r"),
                ADD);
        assertThat(call.exit()).isEqualTo(1);
        assertThat(call.out()).contains("\"code\":\"NOT_A_QUERY\"");
        assertThat(call.err()).contains("[NOT_A_QUERY] Add is a command");
        assertThat(post("queries/Find?receipt=true", "{\"title\":\"misrouted\"}"))
                .contains("\"result\":null", "\"receipt\"");
    }

    @Test
    void pathNamesTheTypeOfAnObject() {
        assertThat(post("queries/Titles", " { } ")).startsWith("200 ");
        assertThat(post("queries/Titles", "[]")).startsWith("400 ").contains("must be a JSON object");
        assertThat(post("operations/Remove", ADD))
                .startsWith("422 ")
                .contains("INVALID_OPERATION", "no repeated field");
        assertThat(post("queries/A%22B", "{}")).startsWith("422 ").contains("unknown type");
        assertThat(post("events/Add", "{}")).startsWith("404 ");
    }

    @Test
    void receiptProvesTheCode(@TempDir Path dir) throws Exception {
        String answer =
                post("operations/Remove?receipt=true", "{\"title\":\"none\"}").substring(4);
        String verify = "python3 -B ../examples/verify_receipt.py --outcome failed --service agenda"
                + " --request '{\"type\":\"Remove\",\"title\":\"none\"}' " + cluster.shop.resolve("cluster.json") + " ";
        assertThat(shell(verify + Files.writeString(dir.resolve("a.json"), answer))
                        .exit())
                .isZero();
        String forged = answer.replace("\"code\":\"NO_ENTRY\"", "\"code\":\"OTHER\"");
        assertThat(shell(verify + Files.writeString(dir.resolve("b.json"), forged))
                        .exit())
                .isNotZero();
    }

    @Test
    void receiptOnTheRouteWithoutATypeKeepsTheCode() throws IOException {
        String remove = "{\"type\":\"Remove\",\"title\":\"none\"}";
        String answer = post("operations?receipt=true", remove).substring(4);
        assertThat(new ObjectMapper().readTree(answer).fieldNames())
                .toIterable()
                .containsExactlyInAnyOrder("outcome", "error", "code", "seq", "timeMillis", "receipt");
        assertThat(post("operations", remove)).contains("\"code\":\"NO_ENTRY\"");
    }

    @Test
    void callPrintsUtf8UnderTheCLocale(@TempDir Path dir) throws Exception {
        Path script = Files.writeString(
                dir.resolve("call.sh"),
                "LC_ALL=C exec " + Path.of(System.getProperty("java.home"), "bin", "java")
                        + " -XX:TieredStopAtLevel=1 -cp '"
                        + System.getProperty("java.class.path") + "' " + Main.class.getName() + " call --json --dir "
                        + cluster.shop
                        + " --service agenda '{\"type\":\"Remove\",\"title\":\"gr\\u00f6\\u00dfe\\ud83d\\ude00\"}'");
        PbftProcess.Result result = shell("sh " + script);
        assertThat(List.of(result.out(), result.err()))
                .allSatisfy(text -> assertThat(text).contains("[NO_ENTRY] there is no entry größe😀"));
    }

    @Test
    void generatedTypeScriptClientCompilesAndCallsTheGateway(@TempDir Path dir) throws Exception {
        assumeThat(shell(TOOLS + "/swagger-typescript-api --version").exit()).isZero();
        Files.writeString(dir.resolve("agenda.json"), run("service", "openapi", TestJars.pinned(dir, Agenda.class)));
        Files.copy(Path.of("src/test/resources/io/pbft/cli/gateway/agenda.ts"), dir.resolve("main.ts"));
        PbftProcess.Result result = shell("cd " + dir + " && " + TOOLS
                + "/swagger-typescript-api generate --silent --path agenda.json --output . --generate-union-enums && "
                + TOOLS + "/tsc --strict --noPropertyAccessFromIndexSignature --skipLibCheck --target es2022"
                + " --module commonjs main.ts && node main.js " + gateway.port() + " " + TestToken.TEXT);
        assertThat(result.out().lines())
                .as(result.err())
                .containsExactly(
                        "2030-01-31T10:00:00+01:00 true",
                        "MONDAY,FRIDAY 7",
                        "größe",
                        "null null",
                        "422 NO_ENTRY [NO_ENTRY] there is no entry größe");
    }
}
