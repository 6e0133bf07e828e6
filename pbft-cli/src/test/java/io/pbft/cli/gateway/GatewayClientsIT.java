package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.gateway.testing.Caller;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Calls the gateway with Node, Python and nginx. {@code .ci/run} installs them, and each test is skipped without its program. */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class GatewayClientsIT {
    private static final String SCRIPTS = "src/test/resources/io/pbft/cli/gateway/";
    private static final List<Integer> PORTS = FreePorts.reserveOn("127.0.0.1", 2);
    private static final int PORT = PORTS.get(0);
    private static final int PROXY_PORT = PORTS.get(1);
    private static ShopCluster cluster;
    private static PbftProcess gateway;

    @BeforeAll
    static void found(@TempDir Path root) throws Exception {
        cluster = new ShopCluster(root);
        startGateway();
    }

    private static void startGateway(Object... options) throws Exception {
        Stream<Object> words =
                Stream.of("gateway", "--dir", cluster.shop, "--listen", "127.0.0.1:" + PORT, "--timeout", 200);
        gateway = PbftProcess.start(Stream.concat(words, Stream.of(options)).toArray());
        gateway.awaitErr(line -> line.contains("The gateway listens on"));
    }

    @AfterAll
    static void stop() {
        gateway.close();
        cluster.close();
    }

    private static PbftProcess.Result shell(String script) throws Exception {
        try (PbftProcess process = PbftProcess.shell(script)) {
            return process.result();
        }
    }

    @Test
    void nodeEventSourceReceivesTheEventThatWasEmittedDuringItsReconnection() throws Exception {
        assumeThat(shell("node -e 'require(\"eventsource\")'").exit()).isZero();
        try (PbftProcess reader =
                PbftProcess.shell("exec node " + SCRIPTS + "reader.cjs " + PORT + " " + TestToken.TEXT)) {
            reader.awaitErr("open 1"::equals);
            gateway.close();
            run("call", "--dir", cluster.shop, "--service", "echo", "[\"missed\"]");
            startGateway();
            reader.awaitErr("open 2"::equals);
            run("call", "--dir", cluster.shop, "--service", "echo", "[\"later\"]");
            assertThat(reader.result().out()).startsWith("[\"missed\"]\n");
        }
    }

    @Test
    void nodeSendsAndReceivesNumbersWithAllTheirDigits() throws Exception {
        assumeThat(shell("node -e fetch").exit()).isZero();
        PbftProcess.Result result = shell("node " + SCRIPTS + "numbers.cjs " + PORT + " " + TestToken.TEXT);
        assertThat(result.out()).as(result.err()).isEqualTo("9223372036854775808 0.10000000000000000001\n");
    }

    @ParameterizedTest
    @ValueSource(strings = {"http.client", "requests"})
    void pythonReceivesEachRefusalAndItsNextRequestSucceeds(String library) throws Exception {
        assumeThat(shell("/usr/bin/python3 -c 'import " + library + "'").exit()).isZero();
        PbftProcess.Result result =
                shell("/usr/bin/python3 " + SCRIPTS + "refusals.py " + library + " " + PORT + " " + TestToken.TEXT);
        assertThat(result.out().lines())
                .as(result.err())
                .containsExactly("413 200", "413 200", "415 200", "415 200", "400 200", "405 200", "404 200");
    }

    /** Returns the installed configuration, with its files in {@code dir} and the gateway as its only site. */
    private static String nginxConfiguration(Path dir) throws IOException {
        StringBuilder site = new StringBuilder();
        for (String module : List.of("client_body", "proxy", "fastcgi", "uwsgi", "scgi")) {
            site.append(module + "_temp_path " + dir.resolve(module) + ";\n");
        }
        site.append("server { listen 127.0.0.1:" + PROXY_PORT + "; location / { include /etc/nginx/proxy_params;"
                + " proxy_pass http://127.0.0.1:" + PORT + "; } }");
        return Files.readString(Path.of("/etc/nginx/nginx.conf"))
                .replace("include /etc/nginx/conf.d/*.conf;", "")
                .replace("include /etc/nginx/sites-enabled/*;", site)
                .replace("/run/nginx.pid", dir + "/pid")
                .replace("/var/log/nginx", dir.toString());
    }

    private static String curl(String path, String options) throws Exception {
        return shell("curl -s --noproxy '*' -w ' %{http_code}' " + options + " http://127.0.0.1:" + PROXY_PORT + path)
                .out();
    }

    @Test
    void nginxForwardsEventsRefusalsAndAnAllowedHost(@TempDir Path dir) throws Exception {
        assumeThat(shell("test -x /usr/sbin/nginx -a -f /etc/nginx/proxy_params && command -v curl")
                        .exit())
                .isZero();
        gateway.close();
        startGateway("--allow-host", "shop.example");
        Path configuration = Files.writeString(dir.resolve("nginx.conf"), nginxConfiguration(dir));
        try (PbftProcess nginx = PbftProcess.shell(
                "exec /usr/sbin/nginx -e stderr -g 'daemon off; master_process off;' -c '" + configuration + "'")) {
            Eventually.holds(
                    "nginx listens",
                    () -> Files.exists(dir.resolve("pid")) || !nginx.handle().isAlive());
            HttpResponse<Stream<String>> events = Caller.send(
                            Caller.request(PROXY_PORT, "echo/events"), HttpResponse.BodyHandlers.ofLines())
                    .get();
            try (Stream<String> lines = events.body()) {
                String post = "-H '" + TestToken.HEADER + "' -H 'Content-Type: application/json' -d '[17]' -H 'Host: ";
                assertThat(curl("/v1/services/echo/operations", post + "shop.example'"))
                        .as(nginx.err())
                        .endsWith(" 200");
                assertThat(curl("/v1/services/echo/operations", post + "other.example'"))
                        .endsWith(" 403");
                assertThat(lines.filter(line -> line.startsWith("data: "))
                                .findFirst()
                                .orElseThrow())
                        .contains("[17]");
            }
            // nginx itself accepts a megabyte.
            HttpResponse<String> large = Caller.post(PROXY_PORT, "echo/operations", " ".repeat(900_000))
                    .get();
            assertThat(large.statusCode() + " " + large.body()).startsWith("413 {\"outcome\":\"rejected\"");
            assertThat(curl("/health/live", "-H 'Host: 10.0.0.5'")).isEqualTo("live\n 200");
        }
    }
}
