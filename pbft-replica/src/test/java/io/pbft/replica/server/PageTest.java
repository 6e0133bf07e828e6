package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.PublicKey;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.governance.Descriptor;
import io.pbft.protocol.governance.Genesis;
import io.pbft.replica.server.admin.AdminEndpoint;
import io.pbft.replica.server.admin.RecentEvents;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.status.HealthReport;
import io.pbft.replica.server.status.ProbeResult;
import io.pbft.replica.server.testing.HealthReports;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Renders the status page in Chromium. Skipped if Chromium is not on the PATH. */
@Tag("slow")
class PageTest {
    @TempDir
    private Path folder;

    private static Optional<Path> chromium() {
        return Stream.of(System.getenv("PATH").split(File.pathSeparator))
                .flatMap(path -> Stream.of("chromium", "chromium-browser", "google-chrome")
                        .map(name -> Path.of(path, name)))
                .filter(Files::isExecutable)
                .findFirst();
    }

    /** Returns the DOM a few seconds after the page was opened. */
    private String look(List<ProbeResult> seen, ClusterConfig cluster) throws IOException, InterruptedException {
        Optional<Path> browser = chromium();
        assumeTrue(browser.isPresent(), "there is no chromium on the PATH: the page was not tried");
        HealthReport own = seen.get(0).report();
        assertThat(own).isNotNull();
        RecentEvents events = new RecentEvents();
        events.add(true, "LOG_LINE", "<b>event</b> stays text");
        AtomicInteger polls = new AtomicInteger();
        AtomicInteger batches = new AtomicInteger();
        // The third poll finds no new batch, so it has no latency.
        Supplier<JsonNode> activity = () -> JsonNodeFactory.instance
                .objectNode()
                .put("batches", batches.addAndGet(polls.incrementAndGet() == 3 ? 0 : 1))
                .put("latencySeconds", batches.get() * 0.025)
                .set("events", events.toJson());
        AdminEndpoint.Sources sources = new AdminEndpoint.Sources(
                own::status,
                () -> "",
                () -> own,
                () -> ClusterHealth.of(0, cluster, seen),
                () -> {
                    throw new IllegalStateException("no backup is taken here");
                },
                activity);
        try (AdminEndpoint endpoint = AdminEndpoint.open(folder.resolve("admin.json"), 1, Optional.empty(), sources)) {
            List<String> command = new ArrayList<>(List.of(
                    browser.orElseThrow().toString(),
                    "--headless",
                    "--disable-gpu",
                    "--disable-quic",
                    "--disable-sync",
                    "--disable-background-networking",
                    "--disable-component-update",
                    "--no-first-run",
                    "--user-data-dir=" + folder.resolve("browser"),
                    "--virtual-time-budget=5000",
                    "--dump-dom",
                    "http://127.0.0.1:" + endpoint.port() + "/ui"));
            if (System.getProperty("user.name").equals("root")) {
                command.add(1, "--no-sandbox");
            }
            Path page = folder.resolve("page.html");
            Process process = new ProcessBuilder(command)
                    .redirectOutput(page.toFile())
                    .redirectError(folder.resolve("browser.log").toFile())
                    .start();
            try {
                assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
            } finally {
                process.destroyForcibly();
            }
            assertThat(process.exitValue())
                    .as(Files.readString(folder.resolve("browser.log"), StandardCharsets.ISO_8859_1))
                    .isZero();
            return Files.readString(page, StandardCharsets.UTF_8);
        }
    }

    private static ProbeResult working(int id, String notReady) {
        return reporting(id, "NORMAL", "backup", notReady);
    }

    private static ProbeResult reporting(int id, String state, String role, String notReady) {
        String status = """
                {"id":%s,"state":"%s","role":"%s","view":3,"lastExecuted":1234567,"connectedReplicas":[0,1,2,3]}
                """.formatted(id, state, role);
        HealthReport news = HealthReports.of(
                ReplicaStatus.parse(status), notReady.isEmpty(), notReady, "1", 0, 1L << 40, List.of());
        return ProbeResult.of(id, "host" + id + ":7000", news, -1, 1);
    }

    @Test
    @Timeout(120)
    void pageShowsFindingsAndCharterAndEscapesText() throws IOException, InterruptedException {
        ClusterConfig cluster =
                NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder.resolve("cluster"));
        List<ProbeResult> seen = new ArrayList<>(
                IntStream.range(0, 3).mapToObj(id -> working(id, "")).toList());
        seen.set(2, working(2, "<i>text</i> stays text"));
        seen.add(ProbeResult.unreachable(3, "host3:7000", "there is no connection with it"));
        assertThat(look(seen, cluster))
                .contains("The cluster is available and cannot lose another replica.")
                .contains("Replica 3 is unreachable.", "It is the primary. If it is down, replica 0 takes over")
                .contains("class=\"warn\"><b>Degraded: </b>", "<code>REPLICA_UNREACHABLE</code>")
                .contains(">0.00 s<")
                .contains("1,234,567", "1,099.5 GB", "<b id=\"latency\">25</b>", "&lt;b&gt;event&lt;/b&gt; stays text")
                .contains(">not ready: &lt;i&gt;text&lt;/i&gt; stays text", "<div id=\"charter\" hidden")
                .doesNotContain("LOG_LINE");
        seen.set(2, ProbeResult.unreachable(2, "host2:7000", "there is no connection with it"));
        List<Descriptor> founders = List.of(founder("acme"), founder("birch"));
        assertThat(look(seen, Genesis.build(founders, 2, cluster.parameters())))
                .contains("class=\"bad\"><b>Outage: </b>")
                .contains("<div id=\"charter\">", "a change needs 2 of 2 approvals")
                .contains(">acme: replica 0, replica 1</li>", ">birch: replica 2, replica 3</li>");
    }

    @Test
    @Timeout(120)
    void outageNamesNoActingPrimaryAndTheChartKeepsItsGap() throws IOException, InterruptedException {
        List<ProbeResult> seen = List.of(
                reporting(0, "VIEW_CHANGE", "backup", ""),
                reporting(1, "VIEW_CHANGE", "backup", ""),
                ProbeResult.unreachable(2, "host2:7000", ProbeResult.NOT_CONNECTED),
                reporting(3, "NORMAL", "primary", ""));
        assertThat(look(seen, NewCluster.at(List.of("a:1", "b:2", "c:3", "d:4")).in(folder.resolve("cluster"))))
                .contains("<b>Outage: </b>", ">normal, next primary<")
                .containsPattern("aria-label=\"latency\"><path d=\"M[^M\"]+M[^M\"]+\"");
    }

    private static Descriptor founder(String name) {
        return new Descriptor(
                name,
                key(name),
                key(name + " operator"),
                List.of(
                        new Descriptor.Replica(name, 1, key(name + 1)),
                        new Descriptor.Replica(name, 2, key(name + 2))));
    }

    private static PublicKey key(String name) {
        return new Ed25519().signer(Digest.of(Bytes.utf8(name)).toBytes()).publicKey();
    }
}
