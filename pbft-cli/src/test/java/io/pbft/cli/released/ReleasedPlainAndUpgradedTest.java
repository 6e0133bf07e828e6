package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static io.pbft.cli.released.ReleasedEscrowsTest.FOUNDERS;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Replicas;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Restarts two clusters whose replicas ran release 0.9.0 when they were killed. In both, the last write is only in the journals.
 * Never regenerate an archive. Its private keys protect nothing else.
 *
 * <p>{@code plain-0.9.0.zip} contains a cluster from a plain {@code pbft init}, with a further client that may write only below
 * {@code bill/}. {@code level-3-0.9.0.zip} contains the consortium of {@link ReleasedRegistryTest}, which release 0.9.0
 * continued at feature level 3 with the jar of release 0.5.0. The ledger's new entries include two rejected calls.
 */
@Tag("slow")
@Timeout(600)
class ReleasedPlainAndUpgradedTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path root;

    @Test
    void plainClusterKeepsItsEntriesPermissionsReceiptAndBackup() throws IOException {
        ReleasedArchive.unpack("/plain-0.9.0.zip", root);
        Path dir = root.resolve("c");
        run("verify", "--config", dir.resolve("cluster.json"), root.resolve("put.receipt"));
        assertThat(ReleasedDataTest.entries(run("export", "--dir", dir, "--backup", root.resolve("cluster.backup"))))
                .isEqualTo(Map.of("greeting", "größe #1 鍵", "bill/1", "paid"));

        ReleasedArchive.movePorts(dir, 29_900, FreePorts.reserveOn("127.0.0.1", 4));
        Path noJars = Files.createDirectory(root.resolve("jars"));
        for (int id = 0; id < 4; id++) {
            replicas.startWithJars(dir, id, noJars);
        }
        replicas.awaitEra(0);
        LatestRelease.activate(dir);
        run("put", "--dir", dir, "--client", 2, "--timeout=120", "bill/2", "open");
        assertThat(CommandRun.of("put", "--dir", dir, "--client", 2, "greeting", "forged")
                        .exit())
                .isNotZero();
        assertThat(ReleasedDataTest.entries(run("export", "--dir", dir)))
                .isEqualTo(Map.of(
                        "greeting", "größe #1 鍵", "bill/1", "paid", "bill/2", "open", "last-before-kill", "iota"));
    }

    @Test
    void consortiumAtAnOlderLevelReplaysItsLedgerAndKeepsItsAssets() throws IOException {
        ReleasedArchive.unpack("/level-3-0.9.0.zip", root);
        Path jars = root.resolve("jars");
        Path ledger = root.resolve("acme/replica-0/ledger");
        Path genesis = root.resolve("genesis.json");
        JsonNode replay = Json.parse(
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json"));
        assertThat(replay.path("seq").asInt()).isEqualTo(1_408);
        assertThat(replay.path("stateRoot").asText()).startsWith("4d6a5609");

        ReleasedArchive.reserveFourPorts(28_700);
        for (int id = 0; id < FOUNDERS.size(); id++) {
            replicas.startWithJars(root.resolve(FOUNDERS.get(id)), id, jars);
        }
        replicas.awaitEra(0);
        assertThat(LatestRelease.activateByProposals(root)).containsExactly("pbft-features");
        assertThat(asset("delta5").path("lender").asText()).isEqualTo("cedar");
        assertThat(asset("iota-1").path("owner").asText()).isEqualTo("acme");
        assertThat(asset("iota-last").path("owner").asText()).isEqualTo("acme");
        LatestRelease.assertReplays(root.resolve("acme"), 0, genesis, "--service", jars);
    }

    private JsonNode asset(String id) {
        String get = "{\"type\":\"Get\",\"id\":\"" + id + "\"}";
        Path shop = root.resolve("shop");
        return Json.parse(run("call", "--dir", shop, "--service=registry", "--timeout=120", "--json", get))
                .required("result");
    }
}
