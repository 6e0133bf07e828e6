package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static io.pbft.cli.released.ReleasedClustersIT.runAfter;
import static io.pbft.cli.released.ReleasedEscrowsTest.FOUNDERS;
import static io.pbft.cli.released.ReleasedEscrowsTest.notes;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.protocol.membership.FeatureLevel;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Takes the clusters that {@link ReleasedInvoicesTest} and {@link ReleasedEscrowsTest} describe, and their jars, to the newest
 * feature level. It then kills and restarts the replicas, the second time at the deadline of the recorded timers.
 */
@Tag("long")
@Timeout(600)
class ReleasedFeatureLevelIT {
    private static final Instant DEADLINE = Instant.parse("2200-01-01T00:00:00Z");

    /** A replay of {@code stamps} needs the environment of the recording. */
    private static final String STAMP = "export STAMP=zeta";

    private final List<PbftProcess> replicas = new ArrayList<>();

    @TempDir
    private Path root;

    @AfterEach
    void kill() {
        replicas.forEach(PbftProcess::close);
        replicas.clear();
    }

    @Test
    void invoicesKeepTheirRowsIndexesAndTimer() throws Exception {
        String waiting = "service\tremind/1\tWAITING\t" + DEADLINE + "\tinvoices";
        String allRows = "\"time\":\"2500-01-01T00:00:00Z\",\"limit\":200";
        try (PbftClient client = start("/version-6.zip", 29_100, "shop")) {
            // The rows also have random tokens, so their expected values come from the recorded state.
            String recorded = ReleasedInvoicesTest.query(client, "DueBy", allRows);
            assertThat(LatestRelease.activateByProposals(root)).containsExactly("pbft-features");
            ReleasedInvoicesTest.assertTable(client, root, ReleasedInvoicesTest.STATUSES);
            activate("jars/invoices-2.jar", 3);

            restart(":");
            ReleasedInvoicesTest.assertTable(client, root, ReleasedInvoicesTest.STATUSES);
            assertThat(ReleasedInvoicesTest.query(client, "DueBy", allRows)).isEqualTo(recorded);
            assertThat(timers()).isEqualTo(waiting);

            passDeadline();
            ReleasedInvoicesTest.assertTable(client, root, Map.of(1, "reminded", 2, "reminded", 4, "settled"));
        }
        assertThat(audit()).containsOnlyOnce("fired \"remind/1\"").containsOnlyOnce("fired \"remind/2\"");
    }

    @Test
    void escrowsKeepTheirRowsIndexesAndTimers() throws Exception {
        String waiting = "service\tfar\tWAITING\t" + DEADLINE + "\tescrows";
        // Its deadline had passed, so this timer has the agreed time of the recorded call.
        String failed = "service\tbroken\tFAILED\t2027-01-03T05:58:15.110Z\tescrows";
        try (PbftClient client = start("/version-7.zip", 29_500, "acme")) {
            assertThat(LatestRelease.activateByProposals(root)).containsExactly("pbft-features");
            awaitIndex("\"Largest\",\"atMost\":0");
            ReleasedEscrowsTest.assertRows(client);
            assertThat(timers().lines()).containsExactlyInAnyOrder(waiting, failed);
            activate("jars/stamps-2fdb3cc21953e6fc5589a324a0c87d240e1a24f9255048dd2028b8a7735266f8.jar", 2);
            // This version corrects the failed row and the failed timer.
            activate("next/escrows-4.jar", 4);

            restart(":");
            awaitIndex("\"Largest\",\"atMost\":0");
            awaitIndex("\"NotesByShare\"");
            Eventually.holds("only the waiting timer remains", () -> timers().equals(waiting));
            ReleasedEscrowsTest.assertRows(client);
            assertThat(notes(client, "NotesByShare"))
                    .containsExactly("burns=32", "expired-12=1", "expired-13=1", "migrations=1", "zero=0")
                    .isEqualTo(notes(client, "Notes"));

            passDeadline();
            assertThat(notes(client, "NotesByShare")).contains("expired-11=1");
        }
        assertThat(audit()).containsOnlyOnce("fired \"far\"");
    }

    private PbftClient start(String archive, int firstPort, String client) throws Exception {
        ReleasedArchive.unpack(archive, root);
        ReleasedArchive.reserveFourPorts(firstPort);
        restart(":");
        return PbftClient.connect(ClientConfig.fromDirectory(root.resolve(client), 0));
    }

    private void restart(String shell) throws Exception {
        kill();
        for (int id = 0; id < FOUNDERS.size(); id++) {
            Path dir = root.resolve(FOUNDERS.get(id));
            replicas.add(PbftProcess.startAfter(
                    shell, "replica", "--dir", dir, "--id", id, "--service", root.resolve("jars")));
        }
        for (PbftProcess replica : replicas) {
            replica.awaitErr(line -> line.contains(" serves"));
        }
    }

    private void decide(Object... change) throws IOException {
        CommandRun submission = ReleasedEscrowsTest.decide(root, change);
        assertThat(submission.exit()).as(submission.err()).isZero();
    }

    /** Activates the classes of a recorded jar as the given version. */
    private void activate(String name, int version) throws IOException {
        Path jar = Files.copy(root.resolve(name), root.resolve(version + ".jar"));
        try (FileSystem zip = FileSystems.newFileSystem(jar)) {
            Path manifest = zip.getPath("META-INF/MANIFEST.MF");
            Files.writeString(
                    manifest, Files.readString(manifest).replaceAll("(Service-Version:) \\d+", "$1 " + version));
        }
        decide("service", "activate", Files.move(jar, root.resolve("jars").resolve(jar.getFileName())));
    }

    private void awaitIndex(String query) {
        Object[] call = {"call", "--dir", root.resolve("acme"), "--service=escrows", "{\"type\":" + query + "}"};
        Eventually.holds(
                "the index of " + query + " is complete",
                () -> CommandRun.of(call).exit() == 0);
    }

    private String timers() {
        return run("timer", "list", "--dir", root.resolve("acme"));
    }

    private void passDeadline() throws Exception {
        restart(ReleasedClustersIT.shiftClockTo(DEADLINE.plusSeconds(1)));
        Eventually.holds("the last timer fires", () -> timers().isEmpty());
    }

    /** Checks the levels of the jars, verifies and replays the whole ledger, and returns its operations. */
    private String audit() throws Exception {
        Path ledger = root.resolve("acme/replica-0/ledger");
        String genesis = "--genesis=" + root.resolve("genesis.json");
        // A backup makes the replicas certify a new head.
        String backup = run("backup", root.resolve("new.backup"), "--dir", root.resolve("acme"), "--id=0", "--json");
        long seq = Json.parse(backup).required("seq").asLong();
        Eventually.holds("the audit reaches the new head", () -> {
            String audit = run("ledger", "verify", ledger, genesis, "--head", root.resolve("audit.head"), "--json");
            return Json.parse(audit).required("seq").asLong() >= seq;
        });
        run("config", "--dir", root.resolve("acme"));
        JsonNode jarRules = Json.parse(Files.readString(root.resolve("acme/last-config.json")))
                .path("jarRules");
        assertThat(jarRules.findValuesAsText("level")).containsOnly(Integer.toString(FeatureLevel.NEWEST));
        kill();
        String jars = "--service=" + root.resolve("jars");
        String replay = runAfter(STAMP, "ledger", "replay", ledger, genesis, jars, "--work-dir", root, "--json");
        assertThat(Json.parse(replay).required("seq").asLong()).isGreaterThanOrEqualTo(seq);
        return runAfter(STAMP, "ledger", "show", ledger, genesis, jars, "--work-dir", root);
    }
}
