package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.crypto.Bytes;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Reads files of release 0.4.0 without starting a replica. Never regenerate an archive. Its private keys protect nothing else.
 *
 * <p>{@code version-4.zip} contains the directories of four organizations, their clients and an observer, which were killed in
 * era 1. It also contains the files that the organizations exchanged, receipts, proofs, a head and a backup.
 *
 * <p>{@code service-0.4.0.zip} contains a killed cluster and its service jar, which includes its sources. The ledger records
 * failed and malformed operations, bundles, timers, a migration, a disabled service, an exceeded quota and an era transition.
 */
class ReleasedLedgerTest {
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");

    private static Path root;
    private static Path genesis;
    private static Path head;

    @BeforeAll
    static void unpack(@TempDir Path temp) throws IOException {
        ReleasedArchive.unpack("/version-4.zip", temp);
        root = temp;
        genesis = root.resolve("genesis.json");
        head = root.resolve("saved.head");
    }

    /** Every client, auditor and member that joins later installs the original genesis. */
    @Test
    void genesisInstallsInANewDirectory(@TempDir Path dir) throws IOException {
        List<Object> install = new ArrayList<>(List.of("genesis", "install", "--dir", dir, mail("genesis")));
        FOUNDERS.forEach(founder -> install.add(mail("genesis." + founder)));
        run(install.toArray());
        assertThat(Json.parse(Files.readString(dir.resolve("cluster.json"))))
                .isEqualTo(Json.parse(Files.readString(genesis)));
    }

    @Test
    void descriptorsStillYieldTheFingerprintOfTheGenesis() throws IOException {
        List<Object> build = new ArrayList<>(List.of("genesis", "build", "--threshold=3", "--parameter=ledger=1"));
        FOUNDERS.forEach(founder -> build.add(mail(founder + ".org")));
        assertThat(CommandRun.of(build.toArray()).err())
                .contains(Json.parse(Files.readString(genesis))
                        .required("charter")
                        .required("id")
                        .asText());
    }

    @Test
    void openProposalIsStillDescribed() {
        assertThat(CommandRun.of("proposal", "show", "--dir", root.resolve("acme"), mail("open"))
                        .out())
                .contains("a356bc81269582cb49c802a389d3ef0bb22e38646a8a58352177837fcdd64e74")
                .contains("2027-01-12", "shop", "1,048,576 bytes", "2,097,152 bytes");
    }

    @ParameterizedTest
    @ValueSource(strings = {"acme/replica-0/ledger", "observer/ledger"})
    void ledgerVerifiesAndExtendsTheSavedHead(String copy) {
        JsonNode result =
                Json.parse(run("ledger", "verify", root.resolve(copy), "--genesis", genesis, "--head", head, "--json"));
        assertThat(result.path("operations").asInt()).isEqualTo(2_205);
        assertThat(result.path("root").asText())
                .isEqualTo("29753608c952068e5f94cd6bccd458eaa114d1d5b0551b36d29e4ac4ca575f3c");
    }

    @Test
    void ledgerReplaysFromTheGenesisAndFromTheBackup(@TempDir Path work) {
        String stateRoot = "071f0187839ce6e4bf0007f1fa8fb4dc6b9bf7838de43d68466f85b56df0a758";
        Path ledger = root.resolve("birch/replica-1/ledger");
        Path backup = root.resolve("cluster.backup");
        assertThat(run("ledger", "replay", ledger, "--genesis", genesis, "--work-dir", work))
                .contains("207 entries", stateRoot);
        assertThat(run("ledger", "replay", ledger, "--genesis", genesis, "--work-dir", work, "--backup", backup))
                .contains(stateRoot);
    }

    @Test
    void ledgerWithAServiceJarReplaysOnlyWithThatJar(@TempDir Path temp) throws IOException {
        ReleasedArchive.unpack("/service-0.4.0.zip", temp);
        List<Object> replay = new ArrayList<>(List.of("ledger", "replay", temp.resolve("c/replica-0/ledger")));
        replay.addAll(List.of("--genesis", temp.resolve("genesis.json"), "--work-dir", temp));
        assertThat(CommandRun.of(replay.toArray()).exit()).isEqualTo(Exit.NEGATIVE_RESULT);

        replay.addAll(List.of("--service", temp.resolve("services.jar")));
        assertThat(run(replay.toArray()))
                .contains("81 entries", "a0cb2a69cc6fa9c2ac67c95c706cb4a51c277088c2b05696ce7f960c24c38408");
    }

    @Test
    void receiptsProofsAndBackupProveTheirContents() {
        assertThat(verified("era-0.receipt").path("operation").asText()).contains("birch/greeting", "hello-gamma");
        assertThat(verified("era-1.receipt").path("operation").asText()).contains("birch/after-parameter", "yes");
        assertThat(verified("inclusion.proof").path("seq").asInt()).isEqualTo(643);
        assertThat(verified("present.proof").path("valueHex").asText()).isEqualTo(hex("hello-gamma"));
        JsonNode absent = verified("absent.proof");
        assertThat(absent.path("keyHex").asText()).isEqualTo(hex("birch/0007"));
        assertThat(absent.required("present").asBoolean()).isFalse();
        assertThat(verified("cluster.backup").path("entries").asInt()).isEqualTo(2_577);
        run("verify", "--config", genesis, "--head", head, root.resolve("present.proof"));
    }

    private static JsonNode verified(String file) {
        return Json.parse(run("verify", "--config", genesis, root.resolve(file), "--json"));
    }

    private static String hex(String text) {
        return Bytes.utf8(text).toHex();
    }

    private static Path mail(String name) {
        return root.resolve("mail").resolve(name);
    }
}
