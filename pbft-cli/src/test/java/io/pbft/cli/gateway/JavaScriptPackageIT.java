package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs the scenario {@code test/cluster.ts} of the JavaScript package, and carries out the steps that it requests over HTTP.
 * The test is skipped until {@code npm ci} has run in that package.
 */
@Tag("slow")
@Timeout(PbftProcess.TIMEOUT_SECONDS)
class JavaScriptPackageIT {
    private static final Path PACKAGE = Path.of("../integrations/pbft-js");

    private final List<Integer> ports = FreePorts.reserveOn("127.0.0.1", 2);
    private ShopCluster cluster;
    private Path outside;
    private int stoppedReplica;
    private volatile PbftProcess gateway;
    private volatile PbftProcess publicGateway;

    @Test
    void packageWorksAcrossAFailoverACrashAndAReplacement(@TempDir Path root) throws Exception {
        assumeThat(PACKAGE.resolve("node_modules")).exists();
        outside = root.resolve("outside");
        HttpServer steps = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0, "/", this::serve);
        try (ShopCluster started = new ShopCluster(root)) {
            cluster = started;
            startGateway();
            steps.start();
            Path settings = Files.writeString(
                    root.resolve("settings.json"),
                    Json.object()
                            .put(
                                    "steps",
                                    "http://127.0.0.1:" + steps.getAddress().getPort())
                            .put("url", "http://127.0.0.1:" + ports.get(0))
                            .put("publicUrl", "http://127.0.0.1:" + ports.get(1))
                            .put("token", TestToken.TEXT)
                            .put("genesis", Files.readString(cluster.shop.resolve("cluster.json")))
                            .toString());
            try (PbftProcess node =
                    PbftProcess.shell("cd " + PACKAGE + " && exec node test/cluster.ts '" + settings + "'")) {
                PbftProcess.Result result = node.result();
                System.out.println(result.out());
                assertThat(result.exit())
                        .as(result.out() + result.err() + gateway.err())
                        .isZero();
            }
        } finally {
            steps.stop(0);
            Stream.of(gateway, publicGateway).filter(Objects::nonNull).forEach(PbftProcess::close);
        }
    }

    /** Responds when the step is complete, with an empty body or the reason for its failure. */
    private void serve(HttpExchange exchange) throws IOException {
        String failure = "";
        try {
            perform(exchange.getRequestURI().getPath().substring(1));
        } catch (Exception | AssertionError e) {
            failure = e.toString();
        }
        try (exchange) {
            exchange.sendResponseHeaders(200, 0);
            exchange.getResponseBody().write(failure.getBytes(StandardCharsets.UTF_8));
        }
    }

    private void perform(String step) throws Exception {
        switch (step) {
            case "hold-operations" -> cluster.services.gate = new CompletableFuture<>();
            case "crash-gateway" -> {
                Eventually.holds(
                        "a replica holds the operation", () -> cluster.services.gate.getNumberOfDependents() > 0);
                gateway.close();
                cluster.services.gate.complete(null);
                run("call", "--dir", cluster.shop, "--service", "echo", "[\"during the crash\"]");
                startGateway();
            }
            case "stop-primary" -> stoppedReplica = cluster.stopPrimary();
            case "replace-stopped-replica" -> cluster.replace(stoppedReplica);
            case "start-public-gateway" -> {
                cluster.addClient(outside, 2, "--read-only --operation agenda/Find --operation agenda/Titles");
                publicGateway = start(outside, ports.get(1), "--public");
            }
            default -> throw new IllegalArgumentException("there is no step " + step);
        }
    }

    private void startGateway() throws Exception {
        gateway = start(cluster.shop, ports.get(0));
    }

    private static PbftProcess start(Path dir, int port, Object... options) throws Exception {
        Stream<Object> words = Stream.of("gateway", "--dir", dir, "--listen", "127.0.0.1:" + port);
        PbftProcess process =
                PbftProcess.start(Stream.concat(words, Stream.of(options)).toArray());
        try {
            process.awaitErr(line -> line.contains("listens on"));
            return process;
        } catch (Exception e) {
            process.close();
            throw e;
        }
    }
}
