package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.PbftProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that one Byzantine replica process does not affect the clients' results. */
class ByzantineReplicaIT {
    private static final ObjectMapper JSON = new ObjectMapper();

    @TempDir
    private Path temp;

    private ReplicaProcesses cluster;
    private Path dir;

    /** Starts four replicas, one of them with the given Byzantine behaviour. */
    private void startCluster(int faulty, String behaviour) throws Exception {
        dir = temp.resolve("cluster");
        cluster = new ReplicaProcesses(dir, UnaryOperator.identity());
        String[] byzantine = {"--byzantine", behaviour, "--i-know-this-is-a-test"};
        cluster.start(id -> id == faulty ? byzantine : new String[0], 0, 1, 2, 3);
        cluster.process(faulty)
                .awaitErr(line -> line.contains("replica " + faulty + " is Byzantine on purpose: " + behaviour));
    }

    @AfterEach
    void stopCluster() {
        cluster.close();
    }

    private static JsonNode json(PbftProcess.Result result) throws IOException {
        assertThat(result.exit()).as(result.err()).isZero();
        return JSON.readTree(result.out());
    }

    /** Runs concurrent clients and checks that no operation fails. */
    private void load() throws Exception {
        JsonNode report = json(PbftProcess.run(
                "bench",
                "--dir",
                dir,
                "--clients",
                2,
                "--outstanding",
                8,
                "--size",
                32,
                "--seconds",
                3,
                "--keys",
                50,
                "--json"));
        assertThat(report.path("load").path("operations").asInt()).isEqualTo(50);
        assertThat(report.path("operationsPerSecond").asDouble()).isPositive();
        for (JsonNode errors : report.path("errors")) {
            assertThat(errors.asLong()).as(report.toString()).isZero();
        }
    }

    @Test
    @Tag("long")
    void spreadRequestsSavePrimaryBandwidthDespiteAFaultyBackup() throws Exception {
        startCluster(2, "false-outlines");
        JsonNode report = json(PbftProcess.run(
                "bench",
                "--dir",
                dir,
                "--outstanding",
                1,
                "--size",
                20_000,
                "--spread",
                16_384,
                "--seconds",
                3,
                "--json"));
        assertThat(report.path("operationsPerSecond").asDouble()).isPositive();
        assertThat(report.path("replicas").path(0).path("bytesOutPerOperation").asDouble())
                .as("three copies without broadcasting; the faulty replica can cause one")
                .isBetween(1.0, 2.0 * 20_000);
    }

    @Test
    @Tag("long")
    void replicaWithFalseResultsIsOutvoted() throws Exception {
        startCluster(2, "lie-reply");
        JsonNode put = json(PbftProcess.run("put", "--dir", dir, "--json", "k", "v"));
        assertThat(put.toString()).doesNotContain("lie");
        PbftProcess.Result get = PbftProcess.run("get", "--dir", dir, "--read", "ordered", "k");
        assertThat(get.exit()).as(get.err()).isZero();
        assertThat(get.out()).isEqualTo("v\n");
        load();
    }

    @Test
    @Tag("long")
    void equivocatingPrimaryIsReplaced() throws Exception {
        startCluster(0, "equivocate");
        load();
        PbftProcess.Result put = PbftProcess.run("put", "--dir", dir, "k", "v");
        assertThat(put.exit()).as(put.err()).isZero();
        PbftProcess.Result get = PbftProcess.run("get", "--dir", dir, "--read", "ordered", "k");
        assertThat(get.out()).isEqualTo("v\n");
        JsonNode status = json(PbftProcess.run("status", "--dir", dir, "--json"));
        assertThat(status.path("replicas"))
                .hasSize(4)
                .allSatisfy(replica -> assertThat(replica.path("view").asLong()).isPositive());
        assertNamed("replica-0");
    }

    /** Checks that all evidence stored by correct replicas accuses the faulty replica and verifies offline. */
    private void assertNamed(String faulty) throws Exception {
        List<Path> evidence = new ArrayList<>();
        for (int id = 0; id < 4; id++) {
            Path folder = dir.resolve("replica-" + id).resolve("evidence");
            if (!faulty.equals("replica-" + id) && Files.isDirectory(folder)) {
                try (Stream<Path> files = Files.list(folder)) {
                    evidence.addAll(files.toList());
                }
            }
        }
        assertThat(evidence).isNotEmpty();
        for (Path file : evidence) {
            JsonNode verdict = json(PbftProcess.run("verify", "--config", dir.resolve("cluster.json"), file, "--json"));
            assertThat(verdict.path("valid").asBoolean()).as(verdict.toString()).isTrue();
            assertThat(verdict.path("accused").asText()).as(file.toString()).isEqualTo(faulty);
        }
    }
}
