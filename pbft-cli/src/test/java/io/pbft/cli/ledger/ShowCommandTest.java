package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads the ledgers that release 0.4.0 wrote for a cluster with a charter and for a cluster with a service jar. */
class ShowCommandTest {
    private static Path charter;
    private static Path services;

    @TempDir
    private Path work;

    @BeforeAll
    static void unpack(@TempDir Path temp) throws IOException {
        charter = Files.createDirectory(temp.resolve("charter"));
        services = Files.createDirectory(temp.resolve("services"));
        ReleasedArchive.unpack("/version-4.zip", charter);
        ReleasedArchive.unpack("/service-0.4.0.zip", services);
    }

    private CommandRun tryShow(Path root, Object... options) {
        Path copy = root.resolve(root.equals(charter) ? "observer/ledger" : "c/replica-0/ledger");
        Stream<Object> common =
                Stream.of("ledger", "show", copy, "--genesis", root.resolve("genesis.json"), "--work-dir", work);
        CommandRun run = CommandRun.of(Stream.concat(common, Stream.of(options)).toArray());
        assertThat(work).isEmptyDirectory();
        return run;
    }

    private CommandRun show(Path root, Object... options) {
        CommandRun run = tryShow(root, options);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.OK);
        return run;
    }

    private CommandRun showWithJar(Object... options) {
        return show(
                services,
                Stream.concat(Stream.of("--service", services.resolve("services.jar")), Stream.of(options))
                        .toArray());
    }

    /** The digests are those of the output of release 0.9.0, without the removed field {@code operation}. */
    @Test
    void jsonHasTheLinesAndValuesOfTheRelease() {
        assertThat(digestOfReleasedFields(charter))
                .isEqualTo("eeee2552359841fef34e695df3741066be7002cc402aea1acc26d53d4dae1789");
        assertThat(digestOfReleasedFields(services))
                .isEqualTo("b25528f705cd90df86bb6d9e2ffebd8f10534f98e941e6b048a6f83c9ce81656");
    }

    private String digestOfReleasedFields(Path root) {
        String lines = show(root, "--json")
                .out()
                .lines()
                .map(line -> Json.parse(line).remove(List.of("description", "housekeeping")) + "\n")
                .collect(Collectors.joining());
        return Digest.of(Bytes.utf8(Json.escapeDelCharacter(lines))).toHex();
    }

    @Test
    void hidesHousekeepingAndCountsIt() {
        CommandRun plain = show(charter);

        assertThat(plain.out().lines()).hasSize(2_006).noneMatch(line -> line.contains("probe"));
        assertThat(plain.err())
                .isEqualToIgnoringNewLines("Note: The list omits 199 housekeeping operations. Add --all to see them.");
        assertThat(show(charter, "--all").out().lines()).hasSize(2_205);
    }

    @Test
    void namesTheApproversAndTheChangedParameter() {
        assertThat(show(charter, "--client", 65_536).out().lines())
                .last()
                .asString()
                .contains("administrator 65536 of acme  EXECUTED (accepted)  proposal ")
                .contains(" approved by [acme, birch, cedar]: set the parameter sessionWindow to ");
        assertThat(show(services, "--client", 65_536).out())
                .containsPattern("adopt the plan for era 1 approved by \\[administrator 65536]: change the parameter"
                        + " \\w+ from \\d+ to \\d+ \\(SHA-256");
    }

    @Test
    void keyOfAServiceNeedsAReplayAndTheNotesSaySo() {
        CommandRun run = show(services, "--key", "balance/bob");

        assertThat(run.out()).isEmpty();
        assertThat(run.err())
                .contains("may be incomplete", "22 operations of the service \"bank\"", "--service for each jar")
                .doesNotContain("\"absent\"");
        assertThat(show(services).err()).contains("why operations failed");
        assertThat(show(charter, "--key", "birch/greeting").err()).isEmpty();
    }

    @Test
    void replayListsEachChangeOfAKey() {
        CommandRun run = showWithJar("--key", "balance/bob");

        List<String> lines = run.out().lines().toList();
        assertThat(lines).hasSize(2 * 21);
        assertThat(lines.get(0))
                .contains("client 0  EXECUTED (", "service \"bank\" {\"type\":\"Open\",\"account\":\"bob\"");
        assertThat(lines.stream().filter(line -> line.startsWith("    sets \"balance/bob\" of service \"bank\" to ")))
                .hasSize(21)
                .doesNotHaveDuplicates();
        assertThat(run.err()).doesNotContain("Note");
    }

    @Test
    void replayShowsReasonsAndMigrationsButNoWritesOfFailedOperations() {
        assertThat(showWithJar().out()).contains("FAILED (\"there is an account bob already\")  service \"bank\"");
        List<ObjectNode> all =
                showWithJar("--json").out().lines().map(Json::parse).toList();

        assertThat(all)
                .allSatisfy(line -> assertThat(
                                Digest.of(Bytes.fromHex(line.get("resultHex").asText()))
                                        .toHex())
                        .isEqualTo(line.get("resultDigest").asText()))
                .filteredOn(line -> !line.get("outcome").asText().equals("EXECUTED"))
                .allSatisfy(line -> assertThat(line.get("changes")).isEmpty());
        JsonNode migration =
                Json.parse(showWithJar("--key", "migrated", "--json").out());
        assertThat(migration.get("description").asText()).startsWith("ServiceChange(service=\"notes\"");
        assertThat(migration.get("changes"))
                .hasToString("[{\"service\":\"notes\",\"key\":\"migrated\",\"deleted\":false,\"value\":\"yes\"}]");
    }

    @Test
    void eachOperationOfABatchHasItsOwnWrites() {
        assertThat(show(charter, "--replay", "--json", "--prefix", "birch/")
                        .out()
                        .lines()
                        .map(Json::parse))
                .hasSize(2_003)
                .allSatisfy(line -> assertThat(line.get("description").asText())
                        .contains(" \"" + line.at("/changes/0/key").asText() + "\""));
    }

    @Test
    void replayOfARangeStopsAtTheNextHead() throws IOException {
        Path bodies = services.resolve("c/replica-0/ledger/bodies/0/0");
        String intact = Files.readString(bodies, StandardCharsets.ISO_8859_1);
        long seq = Json.parse(showWithJar("--key", "balance/bob", "--json")
                        .out()
                        .lines()
                        .findFirst()
                        .orElseThrow())
                .get("seq")
                .asLong();
        Files.writeString(bodies, intact.replace("greeting", "gREETING"), StandardCharsets.ISO_8859_1);
        try {
            assertThat(tryShow(services).exit()).isEqualTo(Exit.NEGATIVE_RESULT);
            assertThat(showWithJar("--from", seq, "--to", seq).out()).containsOnlyOnce("    sets ");
        } finally {
            Files.writeString(bodies, intact, StandardCharsets.ISO_8859_1);
        }
    }

    @Test
    void replayWithoutTheJarPrintsNothing() {
        CommandRun run = tryShow(services, "--replay");

        assertThat(run.exit()).isNotEqualTo(Exit.OK);
        assertThat(run.out()).isEmpty();
        assertThat(run.err()).contains("--service");
    }

    @Test
    void organizationOfAnEarlierRegistrationComesFromAReplay() {
        long seq = Json.parse(show(charter, "--key", "birch/after-parameter", "--json")
                        .out())
                .get("seq")
                .asLong();
        Path backup = charter.resolve("cluster.backup");

        CommandRun plain = show(charter, "--from", seq);
        assertThat(plain.out()).contains("  client 0  EXECUTED  put");
        assertThat(plain.err()).contains("organizations of clients");
        assertThat(show(charter, "--from", seq, "--backup", backup).err()).contains("Pass an earlier backup");
        assertThat(show(charter, "--from", seq, "--replay").out())
                .contains(
                        "  client 0 \"shop\" of birch  EXECUTED (done)  put",
                        "    sets \"birch/after-parameter\" to \"yes\"");
    }

    /** The example's results are those of real puts, but its state root includes an entry that no replay produces. */
    @Test
    void changesAreNotPrintedUnlessTheStateRootMatches(@TempDir Path root) throws IOException {
        Path copy = Files.createDirectories(root.resolve("c/replica-0/ledger"));
        ExampleLedger ledger = new ExampleLedger(new DiskLedgerFiles(copy));
        ledger.genesis.write(root.resolve("genesis.json"));
        ledger.put("a", "1").checkpoint(10).directory.close();

        CommandRun run = tryShow(root, "--replay");

        assertThat(run.err()).contains("the state root at sequence number 10 differs");
        assertThat(run.out()).isEmpty();
    }
}
