package io.pbft.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.support.Exit;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DemoIT {
    @TempDir
    private Path temp;

    @Test
    @Tag("slow")
    void timeoutIsNotReportedAsAFailedCheck() throws Exception {
        PbftProcess.Result run = PbftProcess.run("demo", "--time-limit", 0, "--clients", 1);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.UNREACHABLE);
        assertThat(run.err()).contains("exceeded --time-limit");
    }

    @Test
    void shortDemoPassesAllChecks() throws Exception {
        Path dir = temp.resolve("demo");
        PbftProcess.Result run = PbftProcess.run(
                "demo", "--json", "--dir", dir, "--operations", 600, "--clients", 2, "--outstanding", 4);
        assertThat(run.exit()).as(run.err() + run.out()).isZero();
        JsonNode report = new ObjectMapper().readTree(run.out());
        assertThat(report.get("ok").asBoolean()).isTrue();
        assertThat(report.get("operations").asLong()).isGreaterThanOrEqualTo(250);
        assertThat(report.get("primaryKilled").get("viewAfter").asLong())
                .isGreaterThan(report.get("primaryKilled").get("viewBefore").asLong());
        report.get("checks").forEach(passed -> assertThat(passed.asBoolean()).isTrue());
        assertThat(report.get("checks")).hasSizeGreaterThanOrEqualTo(10);
        JsonNode byzantine = report.get("byzantine");
        assertThat(byzantine.get("outvotedReplies").asLong()).isPositive();
        assertThat(byzantine.get("viewAfter").asLong()).isPositive();
        assertThat(report.get("backupKilled").get("replica").asInt())
                .as("killing any other replica would be a second fault")
                .isEqualTo(byzantine.get("replica").asInt());
        Path evidence = dir.resolve(byzantine.get("evidence").get(0).asText());
        CommandRun verified = CommandRun.of("verify", "--config", dir.resolve("cluster.json"), evidence);
        assertThat(verified.out()).contains("The evidence is valid: replica-0");
        for (int id = 0; id < 4; id++) {
            assertThat(dir.resolve("replica-" + id).resolve("admin.json")).doesNotExist();
        }
        assertThat(Files.exists(dir.resolve("cluster.json"))).isTrue();
    }
}
