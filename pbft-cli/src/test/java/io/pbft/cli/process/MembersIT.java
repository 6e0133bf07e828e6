package io.pbft.cli.process;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.StreamSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Changes replicas, their keys and the parameters under continuous load. */
@Tag("long")
class MembersIT extends ClusterUnderLoad {
    /** Some replicas enter the new era shortly after the command has returned. */
    private void awaitAllIn(long era) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PbftProcess.TIMEOUT_SECONDS);
        JsonNode replicas;
        do {
            assertThat(System.nanoTime()).as("reaching era " + era).isLessThan(deadline);
            // The command fails while too many replicas are between two eras, but still prints their status.
            CommandRun status = CommandRun.of("status", "--dir", dir, "--json");
            replicas = Json.parse(status.out()).path("replicas");
        } while (StreamSupport.stream(replicas.spliterator(), false).anyMatch(one -> !votesIn(one, era)));
        assertThat(replicas).hasSize(4);
    }

    private static boolean votesIn(JsonNode replica, long era) {
        String state = replica.path("state").asText();
        return replica.path("era").asLong() == era && state.equals("NORMAL");
    }

    @Test
    @Tag("slow")
    void membersKeysAndParametersChangeUnderLoad() throws Exception {
        Path before = temp.resolve("before.receipt");
        run("put", "--dir", dir, "--client", 2, "--receipt", before, "k", "from before");
        byte[] firstConfig = Files.readAllBytes(dir.resolve("cluster.json"));
        int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
        assertThat(run("member", "replace", "--dir", dir, 2, "--port", port)).isEqualTo("4");
        try (PbftProcess joined = PbftProcess.start("replica", "--dir", dir, "--id", 4)) {
            joined.awaitErr(line -> line.contains("replica 4 serves"));
            joined.awaitErr(line -> line.contains("NORMAL"));
            run("key", "rotate", "--dir", dir, "replica-1");
            run("params", "set", "--dir", dir, "checkpointInterval=32", "window=128");
            awaitAllIn(3);
            String fifth = run(
                    "member",
                    "add",
                    "--dir",
                    dir,
                    "--host",
                    "127.0.0.1",
                    "--port",
                    FreePorts.reserveOn("127.0.0.1", 1).get(0));
            try (PbftProcess more = PbftProcess.start("replica", "--dir", dir, "--id", fifth)) {
                more.awaitErr(line -> line.contains("NORMAL"));
                // Remove the replica while it is connected to its peers.
                run("member", "remove", "--dir", dir, fifth);
            }
            assertThat(run("get", "--dir", dir, "--client", 2, "k")).isEqualTo("from before");
            assertThat(run("config", "--dir", dir))
                    .contains("era 5,")
                    .contains("replica-4")
                    .doesNotContain("replica-2");
            awaitAllIn(5);
            // Since the receipt was signed, one of the four replicas has left and a second has rotated its key.
            assertThat(run("verify", "--config", dir.resolve("cluster.json"), before))
                    .contains("The receipt is valid.");
            assertThat(load.handle().isAlive()).as(load.err()).isTrue();
            // Simulate a machine with an outdated cluster.json.
            Files.write(dir.resolve("cluster.json"), firstConfig);
            run("backup", "--dir", dir, temp.resolve("state.backup"));
            assertThat(run("verify", "--config", dir.resolve("cluster.json"), temp.resolve("state.backup")))
                    .contains("The backup is valid.");
        }
    }
}
