package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Replays and completes repairs of release 0.7.0. Never regenerate the archive. Its private keys protect nothing else.
 *
 * <p>{@code repair-0.7.0.zip} contains a killed cluster with an administrator and a ledger. It runs version 1 of the escrows from
 * {@link ReleasedEscrowsTest}, and {@code Stamps.java.txt} under the names {@code stamps} and {@code seals}. The outcomes of each
 * copy diverged once. Both repairs contain outcomes and permit a loss. The first repair is complete, and has suspended
 * {@code stamps}. The second one is pending: replica 1 has executed it, replicas 0 and 2 have received it, and replica 3
 * lacks it. The stable checkpoint 320 lies within a burst of {@code Burn} calls, so one of its sessions has deferred calls.
 */
@Tag("slow")
@Timeout(600)
class ReleasedOutcomeRepairTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path temp;

    private Path root;
    private Path dir;
    private Path jars;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/repair-0.7.0.zip", temp);
        root = temp.resolve("repair");
        dir = root.resolve("c");
        jars = root.resolve("jars");
    }

    @Test
    void ledgerReplaysToAStateWithASuspendedServiceAndDeferredCalls() {
        JsonNode replay = replay();
        assertThat(replay.findValuesAsText("digest"))
                .containsExactly("48027dd41f6dbaec45872715b636b314618469c612dd52f511f9a4aef15f98f6");
        assertThat(replay.path("stateRoot").asText())
                .isEqualTo("4962411eb9c80acd5968b02cacae90b02be73271fa34581cedcb2934ae5d0d27");
    }

    /** Replica 0 stays offline, so the quorum needs the state that release 0.7.0 signed on replica 1. */
    @Test
    void pendingRepairCompletesWithEveryAcknowledgedCall() {
        ReleasedArchive.reserveFourPorts(29_600);
        run("repair", "apply", "--dir", dir, "--id", 3, root.resolve("second.repair"), root.resolve("second.approval"));
        for (int id = 1; id < 4; id++) {
            replicas.startWithJars(dir, id, jars);
        }

        assertThat(run("get", "--dir", dir, "--timeout", PbftProcess.TIMEOUT_SECONDS, "acknowledged"))
                .isEqualTo("second");
        assertThat(run("call", "--dir", dir, "--service", "escrows", "{\"type\":\"Notes\"}"))
                .contains("{\"id\":\"burns\",\"count\":102}");
        for (String service : List.of("stamps", "seals")) {
            CommandRun call = CommandRun.of(
                    "call", "--dir", dir, "--service", service, "--json", "{\"type\":\"Put\",\"id\":\"c\"}");
            assertThat(call.exit()).isEqualTo(4);
            assertThat(call.out()).contains("SUSPENDED_BY_REPAIR");
        }
        Eventually.holds(
                "the ledger replays both repairs",
                () -> replay().path("repairs").size() == 2);

        replicas.startWithJars(dir, 0, jars);
        replicas.awaitEra(replicas.status(1).era());
        String notes = run("call", "--dir", dir, "--service", "escrows", "{\"type\":\"Notes\"}");
        assertThat(LatestRelease.activate(dir)).containsExactly("pbft-features");
        assertThat(run("call", "--dir", dir, "--service", "escrows", "{\"type\":\"Notes\"}"))
                .isEqualTo(notes);
        LatestRelease.assertReplays(dir, 1, dir.resolve("replica-1/cluster.first.json"), "--service", jars);
    }

    private JsonNode replay() {
        Path ledger = dir.resolve("replica-1/ledger");
        Path genesis = dir.resolve("replica-1/cluster.first.json");
        return Json.parse(
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json"));
    }
}
