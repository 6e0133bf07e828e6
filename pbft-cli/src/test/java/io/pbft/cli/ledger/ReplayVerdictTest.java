package io.pbft.cli.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.ledger.files.DiskLedgerFiles;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReplayVerdictTest {
    @TempDir
    private Path temp;

    /** Checks the verdict and the exit code, and returns the reason of a failure. */
    private String replay(String verdict, Path copy, Path genesis, Object... options) {
        List<Object> words = new ArrayList<>(List.of("ledger", "replay", copy, "--genesis", genesis));
        words.addAll(List.of("--work-dir", temp, "--json"));
        words.addAll(List.of(options));
        CommandRun run = CommandRun.of(words.toArray());
        assertThat(run.exit()).as(run.err()).isEqualTo(verdict.equals("valid") ? Exit.OK : Exit.NEGATIVE_RESULT);
        JsonNode report = Json.parse(run.out());
        assertThat(report.path("verdict").asText()).as(run.err()).isEqualTo(verdict);
        assertThat(run.err()).contains(report.path("reason").asText());
        return report.path("reason").asText();
    }

    @Test
    void honestLedgerIsNotAccusedForTheAuditorsFiles() throws IOException {
        ReleasedArchive.unpack("/service-0.4.0.zip", temp);
        Path copy = temp.resolve("c/replica-0/ledger");
        Path genesis = temp.resolve("genesis.json");
        String jar = "--service=" + temp.resolve("services.jar");

        replay("valid", copy, genesis, jar);
        assertThat(replay("unverifiable", copy, genesis)).contains("--service");
        assertThat(replay("unverifiable", copy, temp.resolve("c/cluster.json"), jar))
                .contains("--genesis describes era 1");

        ClusterConfig first = ClusterConfig.read(genesis, ExampleLedger.SCHEME);
        List<ClusterConfig.ClientInfo> clients = new ArrayList<>(first.clients());
        clients.add(new ClusterConfig.ClientInfo(clients.size(), ExampleLedger.key("added later")));
        ClusterConfig edited = new ClusterConfig(
                first.clusterId(), first.replicas(), clients, first.parameters(), first.administrators());
        Path editedFile = Files.writeString(temp.resolve("edited.json"), edited.toJson());
        assertThat(replay("unverifiable", copy, editedFile, jar)).contains("--genesis lists other keys, clients");

        byte[] bodies = Files.readAllBytes(copy.resolve("bodies/0/0"));
        bodies[20] ^= 1;
        Files.write(copy.resolve("bodies/0/0"), bodies);
        assertThat(replay("forged", copy, genesis, jar)).contains("forged or corrupt");
    }

    @Test
    void certifiedResultThatTheServiceDoesNotComputeIsAMismatch() throws IOException {
        Path copy = temp.resolve("copy");
        ExampleLedger invented = new ExampleLedger(new DiskLedgerFiles(copy));
        invented.put("a", "1").checkpoint(64);

        replay("mismatch", copy, Files.writeString(temp.resolve("genesis.json"), invented.genesis.toJson()));
    }
}
