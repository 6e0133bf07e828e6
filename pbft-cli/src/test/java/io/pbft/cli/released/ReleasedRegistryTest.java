package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.crypto.Bytes;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads files of release 0.5.0 without starting a replica. Never regenerate the archive. Its private keys protect nothing else.
 *
 * <p>{@code version-5.zip} contains the directories of four organizations and of a client with a gateway, which were killed in
 * era 0. The ledger records a grant, a ledger budget and the upgrade of the registry example from one pinned jar to the next. The
 * archive also contains both jars, the files that the organizations exchanged, a receipt, a backup and an auditor's head.
 */
class ReleasedRegistryTest {
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");

    private static Path root;
    private static Path genesis;
    private static Path ledger;

    @BeforeAll
    static void unpack(@TempDir Path temp) throws IOException {
        ReleasedArchive.unpack("/version-5.zip", temp);
        root = temp;
        genesis = root.resolve("genesis.json");
        ledger = root.resolve("acme/replica-0/ledger");
    }

    @Test
    void genesisWithAPinnedJarInstallsInANewDirectory(@TempDir Path dir) throws IOException {
        List<Object> install =
                new ArrayList<>(List.of("genesis", "install", "--dir", dir, root.resolve("mail/genesis")));
        FOUNDERS.forEach(founder -> install.add(root.resolve("mail/genesis." + founder)));
        run(install.toArray());
        assertThat(Json.parse(Files.readString(dir.resolve("cluster.json"))))
                .isEqualTo(Json.parse(Files.readString(genesis)));
    }

    @Test
    void auditResumesAfterTheSavedHead() {
        JsonNode resumed =
                json("ledger", "verify", ledger, "--genesis", genesis, "--resume", root.resolve("audit.head"));
        assertThat(resumed.path("checked")).hasToString("[{\"first\":373,\"last\":374}]");
    }

    @Test
    void wholeLedgerVerifies() {
        JsonNode result = json("ledger", "verify", ledger, "--genesis", genesis);
        assertThat(result.path("checked")).hasToString("[{\"first\":0,\"last\":374}]");
        assertThat(result.path("root").asText())
                .isEqualTo("b1eafd1f2972d1943450b0e709abcd07beea512006bda84dd3b6056a3d464d85");
    }

    @Test
    void ledgerReplaysWithItsJarsFromTheGenesisAndFromTheBackup(@TempDir Path work) {
        String stateRoot = "7677664a880be08791460e7a1e4beb938a9d68b0ebb311c8d3056d3950b456cd";
        List<Object> replay = new ArrayList<>(List.of("ledger", "replay", ledger, "--genesis", genesis));
        replay.addAll(List.of("--service", root.resolve("jars"), "--work-dir", work));
        assertThat(run(replay.toArray())).contains("375 entries", stateRoot);
        replay.addAll(List.of("--backup", root.resolve("cluster.backup")));
        assertThat(run(replay.toArray())).contains(stateRoot);
    }

    @Test
    void receiptAndBackupProveTheirContents() {
        JsonNode receipt = json("verify", "--config", genesis, root.resolve("call.receipt"));
        assertThat(receipt.path("resultHex").asText())
                .isEqualTo(Bytes.utf8("{\"id\":\"delta5\",\"owner\":\"acme\"}").toHex());
        JsonNode backup = json("verify", "--config", genesis, root.resolve("cluster.backup"));
        assertThat(backup.path("seq").asInt()).isEqualTo(1_280);
        assertThat(backup.path("entries").asInt()).isEqualTo(390);
    }

    private static JsonNode json(Object... words) {
        List<Object> command = new ArrayList<>(List.of(words));
        command.add("--json");
        return Json.parse(run(command.toArray()));
    }
}
