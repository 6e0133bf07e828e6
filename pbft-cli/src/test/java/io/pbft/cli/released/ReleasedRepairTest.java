package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Replays and completes repairs of release 0.6.0. Never regenerate the archive. Its private keys protect nothing else.
 *
 * <p>{@code repair-0.6.0.zip} contains a killed cluster with an administrator and a ledger. Its service, whose source
 * is {@code Stamps.java.txt}, stores the local time. The states diverged twice, and both repairs keep the state of
 * replica 0. The first repair is complete. The second one is pending: replica 1 has executed it, replica 2 has received
 * it but was not restarted, and replicas 0 and 3 lack it.
 */
@Timeout(600)
class ReleasedRepairTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path root;

    private Path dir;
    private Path jars;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/repair-0.6.0.zip", root);
        dir = root.resolve("c");
        jars = root.resolve("jars");
    }

    @Test
    void ledgerReplaysPastAKeptState() {
        JsonNode replay = replay();
        assertThat(replay.findValuesAsText("keptSeq")).containsExactly("128");
        assertThat(replay.findValuesAsText("keptRoot"))
                .containsExactly("7ebdf6964a29905c6a5e476bcd7469b210b748428122a55f9aea61d7955de41e");
        assertThat(replay.path("stateRoot").asText())
                .isEqualTo("7e1ea5ecc051441d41cb5724aa4f5906047fb6ae3f4a59df84ff196848a0b489");
    }

    /** Replica 0 stays offline, so the quorum needs the state that release 0.6.0 signed on replica 1. */
    @Test
    @Tag("slow")
    void pendingRepairCompletesWithTheKeptState() {
        ReleasedArchive.reserveFourPorts(29_200);
        run("repair", "apply", "--dir", dir, "--id", 3, root.resolve("second.repair"), root.resolve("second.approval"));
        for (int id = 1; id < 4; id++) {
            replicas.startWithJars(dir, id, jars);
        }

        assertThat(run("get", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "acknowledged"))
                .isEqualTo("second");
        assertThat(run("call", "--dir", dir, "--service", "stamps", "--query", "{\"type\":\"All\"}"))
                .contains("2630513062943", "2673074832436");
        Eventually.holds(
                "the ledger replays both repairs",
                () -> replay().path("repairs").size() == 2);

        run("repair", "apply", "--dir", dir, "--id", 0, root.resolve("second.repair"), root.resolve("second.approval"));
        replicas.startWithJars(dir, 0, jars);
        replicas.awaitEra(replicas.status(1).era());
        String rows = run("call", "--dir", dir, "--service", "stamps", "--query", "{\"type\":\"All\"}");
        assertThat(LatestRelease.activate(dir)).containsExactly("pbft-features");
        assertThat(run("call", "--dir", dir, "--service", "stamps", "--query", "{\"type\":\"All\"}"))
                .isEqualTo(rows);
        LatestRelease.assertReplays(dir, 1, dir.resolve("replica-1/cluster.first.json"), "--service", jars);
    }

    private JsonNode replay() {
        Path ledger = dir.resolve("replica-1/ledger");
        Path genesis = dir.resolve("replica-1/cluster.first.json");
        return Json.parse(
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json"));
    }
}
