package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads and restarts a cluster that release 0.7.0 created and release 0.8.0 continued. Never regenerate the archive. Its private
 * keys protect nothing else.
 *
 * <p>{@code tickets-0.8.0.zip} contains a cluster with an administrator, a ledger and an observer. Version 1 of {@code
 * Tickets.java.txt} ran at feature level 5. Version 2 moved to level 6, set a minimum price and retired a timer record. Version 3
 * falsely states that its index keeps its keys, and the processes were killed while the replicas checked that statement.
 */
@Tag("slow")
@Timeout(600)
class ReleasedTicketsTest {
    private static final String STATE_ROOT = "f215cc6b5e4432ca7350f4e782832751c7f344081a9285b057308256ac9f8edd";

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path root;

    private Path dir;
    private Path jars;
    private Path genesis;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/tickets-0.8.0.zip", root);
        dir = root.resolve("c");
        jars = root.resolve("jars");
        genesis = dir.resolve("replica-0/cluster.first.json");
    }

    @Test
    void observersLedgerReplaysTheMoveToLevelSix() {
        Path ledger = root.resolve("observer/ledger");
        String replay =
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json");
        assertThat(Json.parse(replay).path("stateRoot").asText()).isEqualTo(STATE_ROOT);
    }

    @Test
    void backupWithAJournalExportsAllRows() throws IOException {
        Path rows = root.resolve("rows.jsonl");
        run(
                "export",
                "--accept-risks",
                "--dir=" + dir,
                "--backup=" + root.resolve("stopped.backup"),
                "--replay-service=" + jars,
                "--service=tickets",
                "--table=tickets",
                "--out=" + rows);
        assertThat(Files.readAllLines(rows)).hasSize(8_001);
    }

    @Test
    void clusterCorrectsTheIndexAndItsObserverFollows() throws IOException {
        ReleasedArchive.reserveFourPorts(29_900);
        for (int id = 0; id < 4; id++) {
            replicas.startWithJars(dir, id, jars);
        }
        replicas.awaitEra(0);
        LatestRelease.activate(dir);
        assertThat(run("get", "--dir", dir, "--client=0", "--timeout=120", "last-before-kill"))
                .isEqualTo("theta");
        Eventually.holds(
                "the index has every row once, in the new order",
                () -> query("First").equals("8000") && query("Count").equals("8001"));
        assertThat(run("timer", "list", "--dir", dir))
                .isEqualTo("service\tfar\tWAITING\t2200-01-01T00:00:00Z\ttickets");

        // A backup makes the replicas certify a new head.
        String backup = run("backup", root.resolve("new.backup"), "--dir", dir, "--id=0", "--json");
        long seq = Json.parse(backup).required("seq").asLong();
        try (ObserverProcess observer = new ObserverProcess()) {
            Path key = dir.resolve("client-1/key.pem");
            observer.start(root.resolve("observer"), genesis, "--client=1", "--key", key, "--service", jars);
            Eventually.holds(
                    "the observer replays the correction",
                    () -> observer.get("/status").path("replayedSeq").asLong() >= seq);
            assertThat(observer.get("/status").required("unreproduced")).isEmpty();
        }
    }

    private String query(String type) {
        return CommandRun.of("call", "--dir", dir, "--client=0", "--service=tickets", "{\"type\":\"" + type + "\"}")
                .out()
                .strip();
    }
}
