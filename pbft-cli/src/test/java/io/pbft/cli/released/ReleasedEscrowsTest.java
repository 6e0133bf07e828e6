package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads and restarts a consortium of release 0.7.0. Never regenerate the archive. Its private keys protect nothing else.
 *
 * <p>{@code version-7.zip} contains the directories of four organizations, which were killed while version 3 of {@code
 * Escrows.java.txt} converted its rows. Above the stable checkpoint 768, the journals have the confirmed outcome of a call of
 * {@code Stamps.java.txt}, which a second execution cannot reproduce. {@code next/} has three builds of version 4.
 */
@Timeout(600)
class ReleasedEscrowsTest {
    static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");
    private static final String STAMP = "{\"id\":\"last-before-kill\",\"value\":\"zeta\"}";

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path root;

    private Path genesis;
    private Path ledger;
    private Path jars;
    private Path acme;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/version-7.zip", root);
        genesis = root.resolve("genesis.json");
        ledger = root.resolve("acme/replica-0/ledger");
        jars = root.resolve("jars");
        acme = root.resolve("acme");
    }

    /** The ledger has the most reads within the work limit and the fewest beyond it, so tables must cost the same. */
    @Test
    @Tag("slow")
    void ledgerReplaysItsMigrationConversionDeferredCallsAndCosts() {
        JsonNode replay = Json.parse(
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json"));
        assertThat(replay.path("seq").asInt()).isEqualTo(768);
        assertThat(replay.path("stateRoot").asText()).startsWith("1a4c9d3f");
    }

    @Test
    void receiptAndBackupsProveTheirContents() {
        assertThat(verify("call.receipt").path("seq").asInt()).isEqualTo(130);
        assertBackup("cluster.backup", 704, 4_869);
        for (int id = 0; id < 3; id++) {
            assertBackup("stopped-" + id + ".backup", 768, 3_348);
        }
    }

    @Test
    @Tag("slow")
    void oldAndNewBackupOfAKilledReplicaHaveTheJournaledOutcome() throws IOException {
        Files.delete(ReplicaFolder.of(acme, 0).admin());
        run("backup", "--dir", acme, "--accept-risks", "--id", 0, root.resolve("new.backup"));
        for (String name : List.of("stopped-0.backup", "new.backup")) {
            Path rows = root.resolve(name + ".jsonl");
            run(
                    "export",
                    "--accept-risks",
                    "--dir=" + acme,
                    "--backup=" + root.resolve(name),
                    "--replay-service=" + jars,
                    "--service=stamps",
                    "--table=stamps",
                    "--out=" + rows);
            assertThat(rows).content().contains(STAMP);
        }
    }

    @Test
    @Tag("slow")
    void clusterKeepsItsOutcomesFinishesTheConversionAndChecksTheNextVersion() throws IOException {
        ReleasedArchive.reserveFourPorts(29_500);
        for (int id = 0; id < FOUNDERS.size(); id++) {
            replicas.startWithJars(root.resolve(FOUNDERS.get(id)), id, jars);
        }
        replicas.awaitEra(0);
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(acme, 0))) {
            Eventually.holds("the conversion ends", () -> conditions().equals(List.of("failed-rows", "failed-timers")));
            assertRows(client);
            assertThat(notes(client, "Notes")).containsExactly("burns=32", "expired-12=1", "migrations=1", "zero=0");
            assertThat(notesByShare()).contains("INDEX_INCOMPLETE");
            long deadline = Instant.parse("2200-01-01T00:00:00Z").toEpochMilli();
            assertThat(run("timer", "list", "--dir", acme, "--json"))
                    .contains("far", Long.toString(deadline), "broken");

            assertThat(activate("without-migration.jar").err()).contains("lacks the migration for version 2");
            assertThat(activate("changed-timer.jar").err()).contains("cannot read the waiting and failed timers");
            assertThat(activate("escrows-4.jar").exit()).isZero();
            Eventually.holds(
                    "the failed row and timer succeed", () -> notesByShare().contains("expired-13"));
            assertThat(notes(client, "NotesByShare"))
                    .containsExactly("burns=32", "expired-12=1", "expired-13=1", "migrations=1", "zero=0");
        }

        // A backup makes the replicas certify a new head.
        run("backup", root.resolve("new.backup"), "--dir", acme, "--id", 0);
        Path head = root.resolve("audit.head");
        Eventually.holds("the audit continues after the saved head", () -> {
            String audit = run("ledger", "verify", ledger, "--genesis", genesis, "--resume", head, "--json");
            return Json.parse(audit).path("seq").asInt() > 785;
        });
    }

    /** Reads the stamp, and all escrows through the index, from the largest amount down. */
    static void assertRows(PbftClient client) {
        assertThat(query(client, "stamps", "\"Get\",\"id\":\"last-before-kill\""))
                .hasToString(STAMP);
        List<String> rows = new ArrayList<>();
        for (long top = 2_401; top > 0; top -= 500) {
            query(client, "escrows", "\"Largest\",\"atMost\":" + 100 * top)
                    .findParents("payer")
                    .forEach(row -> rows.add(row.toString()));
        }
        Map<Long, String> payers = Map.of(2_401L, "during-conversion", -7L, "größe #1 鍵");
        assertThat(rows)
                .isEqualTo(LongStream.concat(LongStream.iterate(2_401, id -> id > 0, id -> id - 1), LongStream.of(-7))
                        .mapToObj(id -> "{\"id\":%s,\"payer\":\"%s\",\"amount\":%s,\"currency\":\"%s\"}"
                                .formatted(id, payers.getOrDefault(id, "zeta"), 100 * id, id == 2_401 ? "CHF" : "EUR"))
                        .toList());
    }

    static List<String> notes(PbftClient client, String type) {
        return query(client, "escrows", "\"" + type + "\"").findParents("id").stream()
                .map(note -> note.path("id").asText() + "=" + note.path("count"))
                .toList();
    }

    private static JsonNode query(PbftClient client, String service, String typeAndFields) {
        Bytes query = Service.prefix(service).concat(Bytes.utf8("{\"type\":" + typeAndFields + "}"));
        String result = client.query(query, ReadMode.FAST).result().toUtf8();
        return Json.parse("{\"result\":" + result + "}").path("result");
    }

    /** Returns the result or the failure as JSON. */
    private String notesByShare() {
        return CommandRun.of("call", "--dir", acme, "--service", "escrows", "--json", "{\"type\":\"NotesByShare\"}")
                .out();
    }

    private List<String> conditions() {
        JsonNode status =
                Json.parse(CommandRun.of("status", "--dir", acme, "--json").out());
        return status.required("serviceConditions").findValuesAsText("kind").stream()
                .sorted()
                .toList();
    }

    private CommandRun activate(String name) throws IOException {
        Path jar = Files.copy(root.resolve("next").resolve(name), jars.resolve(name));
        return decide(root, "service", "activate", jar);
    }

    /** Proposes a change once the replicas are ready for it, has all founders approve it, and submits it. */
    static CommandRun decide(Path root, Object... change) throws IOException {
        Path acme = root.resolve("acme");
        Path proposal = Files.createTempDirectory(root, "mail").resolve("proposal");
        Object[] propose = Stream.concat(
                        Stream.of(change), Stream.of("--accept-risks", "--dir", acme, "--propose", proposal))
                .toArray();
        Eventually.holds(
                "the replicas are ready for " + List.of(change),
                () -> CommandRun.of(propose).exit() == 0);
        StringBuilder approvals = new StringBuilder();
        for (String founder : FOUNDERS) {
            approvals.append(run("proposal", "approve", "--accept-risks", "--dir", root.resolve(founder), proposal));
        }
        return CommandRun.of(
                "proposal",
                "submit",
                "--accept-risks",
                "--dir",
                acme,
                proposal,
                Files.writeString(root.resolve("approvals"), approvals));
    }

    private void assertBackup(String file, int seq, int entries) {
        JsonNode backup = verify(file);
        assertThat(backup.path("seq").asInt()).isEqualTo(seq);
        assertThat(backup.path("entries").asInt()).isEqualTo(entries);
    }

    private JsonNode verify(String file) {
        return Json.parse(run("verify", "--config", genesis, root.resolve(file), "--json"));
    }
}
