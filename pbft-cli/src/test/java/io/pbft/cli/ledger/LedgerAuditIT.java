package io.pbft.cli.ledger;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Audits the ledger that a real cluster wrote, across a reconfiguration. */
@Tag("slow")
class LedgerAuditIT {
    @TempDir
    private Path dir;

    private CommandRun ledger(String command, Object... options) {
        List<Object> words = new ArrayList<>(List.of(
                "ledger", command, dir.resolve("cluster/replica-1/ledger"), "--genesis", dir.resolve("genesis.json")));
        words.addAll(List.of(options));
        return CommandRun.of(words.toArray());
    }

    @Test
    void auditorVerifiesAndReadsTheHistoryAndFindsAnEdit() throws Exception {
        Path cluster = dir.resolve("cluster");
        new ClusterDirectory(cluster)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1)
                        .withLedger(true));
        Files.copy(cluster.resolve("cluster.json"), dir.resolve("genesis.json"));
        PbftProcess up = ClusterFixture.up(cluster);
        try (up) {
            run("client", "add", "--dir", cluster, "--name", "billing");
            run("put", "--dir", cluster, "--client", 1, "invoice/1", "\033[2Jopen");
            run("params", "set", "--dir", cluster, "batchOperationsMax=1000");
            CommandRun notSwapped = CommandRun.of("cas", "--dir", cluster, "invoice/1", "paid", "closed");
            assertThat(notSwapped.exit()).as(notSwapped.err()).isEqualTo(Exit.NEGATIVE_RESULT);
            Eventually.holds("the last operation is certified, and the copy has no gaps", () -> {
                CommandRun show = ledger("show");
                return show.exit() == Exit.OK && show.out().contains("paid");
            });
        }
        Path head = dir.resolve("mine.head");

        assertThat(ledger("verify", "--save-head", head).out()).contains("The ledger is valid", "in era 1");
        assertThat(ledger("verify", "--save-head", head).exit()).isEqualTo(Exit.USAGE);
        assertThat(ledger("verify", "--head", head, "--save-head", head).exit()).isEqualTo(Exit.OK);
        assertThat(ledger("show").out()).contains("EXECUTED (accepted)  register client 1 \"billing\"");
        assertThat(ledger("show", "--prefix", "invoice/").out().lines())
                .satisfiesExactly(
                        put -> assertThat(put)
                                .endsWith("client 1 \"billing\"  EXECUTED  put \"invoice/1\" \"\\x1b[2Jopen\""),
                        cas -> assertThat(cas).contains("client 0  EXECUTED (not swapped)  cas"));
        long seq = Json.parse(ledger("show", "--client", 1, "--key", "invoice/1", "--json")
                        .out())
                .get("seq")
                .asLong();
        // A retransmitted session probe may share the batch. A retransmitted put is skipped, so it is never listed.
        assertThat(ledger("show", "--from", seq, "--to", seq).out().lines())
                .allMatch(line -> line.contains("  seq " + seq + "  "))
                .satisfiesOnlyOnce(line -> assertThat(line).contains("put \"invoice/1\""));
        assertThat(ledger("show", "--until", "2020-01-01").out()).isEmpty();

        Path bodies = cluster.resolve("replica-1/ledger/bodies/0/0");
        Files.writeString(
                bodies,
                Files.readString(bodies, StandardCharsets.ISO_8859_1).replace("open", "paid"),
                StandardCharsets.ISO_8859_1);
        CommandRun edited = ledger("verify");
        assertThat(edited.exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(edited.out()).contains("sequence number " + seq + ", file bodies/0/0");
        assertThat(ledger("show").exit()).isEqualTo(Exit.NEGATIVE_RESULT);
        assertThat(ledger("show").out()).doesNotContain("invoice");
    }
}
