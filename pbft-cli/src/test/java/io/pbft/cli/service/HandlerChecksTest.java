package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs typed services through {@code pbft sim} and {@code pbft service try}. */
@Tag("slow")
class HandlerChecksTest {
    static final int ROWS = 14_000;

    @TempDir
    private Path temp;

    private Path jar(Class<?> provider, int version) throws IOException {
        return TestJars.withNestedClasses(temp, provider, "app", version);
    }

    private static JsonNode run(int exit, Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(run.toString()).isEqualTo(exit);
        return Json.parse(run.out());
    }

    @Test
    void comparisonShowsWhereTheWritesOfALateTimerDiffer() throws IOException {
        JsonNode report = run(1, "sim", "--service", jar(LateSetService.class, 1), "--ops", 4, "--json");
        assertThat(report.path("jvmDifference").asText())
                .contains("the timer \"end\"", "Expire", "x[1, 2]", "x[2, 1]")
                .hasSizeLessThan(500);
    }

    @Test
    void simulationNamesEachHandlerThatNeverSucceeded() throws IOException {
        JsonNode report = run(1, "sim", "--service", jar(CrashingService.class, 1), "--ops", 12, "--json");
        assertThat(report.path("handlerFaults"))
                .singleElement()
                .asString()
                .contains("command Divide", "ArithmeticException (CrashingService.java:");
        assertThat(report.path("warnings").toString())
                .contains("query Refused in version 1 never succeeded", "timer Unused in version 1 never ran")
                .doesNotContain("Hold", "Expire");
    }

    @Test
    void simulationExplainsThatQuotasNeedTheBuiltInWorkload() throws IOException {
        CommandRun run = CommandRun.of("sim", "--service", jar(FillingService.class, 1), "--set-quota", "0@0");
        assertThat(run.exit()).isNotZero();
        assertThat(run.err()).contains("--set-quota needs its built-in workload");
    }

    @Test
    void simulationRunsTypedMigrationsAndConversions() throws IOException {
        Path first = jar(FillingService.class, 1);
        run(0, "sim", "--service", first, "--service", jar(ConvertingService.class, 2), "--json");
    }

    @Test
    void simulationFollowsTheRulesOfLevel4() throws IOException {
        SimulatedCluster.ofJars(
                        PinnedJar.read(jar(FillingService.class, 1)), PinnedJar.read(jar(FillingService.class, 2)))
                .replay("--feature-level 4 --ops 8");
    }

    @Test
    @Tag("long")
    void trialConvertsEveryRowAndReportsTheLastOne() throws Exception {
        Path dir = temp.resolve("cluster");
        Path first = jar(FillingService.class, 1);
        ClusterConfig config = NewCluster.local(4).in(dir);
        try (Replicas replicas = new Replicas();
                PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            replicas.startFour(dir, () -> BuiltInServices.of(config).withJars(JarStore.of(first)));
            run(0, "service", "activate", "--dir", dir, first, "--json");
            for (int from = 0; from <= ROWS; from += 500) {
                if (from == ROWS) {
                    run(0, "backup", "--dir", dir, temp.resolve("good"), "--json");
                }
                Bytes fill = TypedOperations.encode(new FillingService.Fill(from, from + 500));
                long seq = PbftClient.await(client.submit(Service.prefix("app").concat(fill)))
                        .seq();
                replicas.awaitAll("all replicas have the rows", status -> status.lastExecuted() >= seq);
            }
            run(0, "backup", "--dir", dir, temp.resolve("bad"), "--json");
        }
        JsonNode service = attempt(0, ConvertingService.class, "good").at("/services/0");
        assertThat(service.path("rowsAndTimers").asInt()).isEqualTo(ROWS + 1);
        assertThat(service.at("/indexes/0/summary").asText())
                .isEqualTo("share of the table rows (14001 rows) is unavailable until it is built");
        assertThat(attempt(1, ConvertingService.class, "bad").path("faults"))
                .singleElement()
                .asString()
                .contains("DATA", "table rows", "14000", "ArithmeticException");
        assertThat(attempt(1, CrashingService.class, "good").path("faults").findValuesAsText("code"))
                .containsExactly("HANDLER");
    }

    @Test
    void trialFailsForOneWaitingTimerThatCrashes() throws IOException {
        Path dir = temp.resolve("cluster");
        Path first = jar(ExpiringService.class, 1);
        ClusterConfig config = NewCluster.local(4).in(dir);
        try (Replicas replicas = new Replicas()) {
            replicas.startFour(dir, () -> BuiltInServices.of(config).withJars(JarStore.of(first)));
            run(0, "service", "activate", "--dir", dir, first, "--json");
            String hold =
                    TypedOperations.encode(new ExpiringService.Hold(500, 0)).toUtf8();
            run(0, "call", "--dir", dir, "--service=app", hold, "--json");
            run(0, "backup", "--dir", dir, temp.resolve("backup"), "--json");
        }

        JsonNode report = attempt(1, ExpiringService.class, "backup");
        assertThat(report.path("faults"))
                .singleElement()
                .asString()
                .contains("HANDLER", "name t0", "ArithmeticException");
        assertThat(report.path("warnings").toString()).contains("name t2 fails with [HALF]");
        assertThat(report.at("/services/0/handlers").toString())
                .contains(
                        "command Hold\",\"calls\":200,\"crashes\":0",
                        "waiting timer Expire\",\"calls\":500,\"crashes\":1");

        JsonNode unsampled = attempt(1, UnsampledService.class, "backup");
        assertThat(unsampled.path("warnings").toString()).contains("lacks samples");
        assertThat(unsampled.path("faults")).singleElement().asString().contains("HANDLER", "name t0");

        assertThat(attempt(0, ExitingService.class, "backup").path("warnings").toString())
                .contains("JVM exited with 3", "waiting timers are unchecked");
    }

    private JsonNode attempt(int exit, Class<?> provider, String backup) throws IOException {
        return run(
                exit,
                "service",
                "try",
                jar(provider, 2),
                "--backup=" + temp.resolve(backup),
                "--config=" + temp.resolve("cluster/cluster.json"),
                "--service=" + temp,
                "--work-dir=" + temp,
                "--max-pause=" + Integer.MAX_VALUE,
                "--json");
    }
}
