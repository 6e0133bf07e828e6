package io.pbft.cli.governance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class LedgerBudgetCommandTest {

    private static final Bytes KEY = Bytes.utf8("key");

    @AutoClose
    private FourFounders cluster;

    private Consortium orgs;
    private Path genesis;

    @BeforeEach
    void found(@TempDir Path temp) throws Exception {
        cluster = new FourFounders(temp, "--threshold 2 --accept-risks --parameter ledger=1");
        orgs = cluster.orgs;
        genesis = Files.copy(orgs.dir("acme").resolve("cluster.json"), orgs.newMail());
        for (int id = 0; id < 2; id++) {
            String org = FourFounders.NAMES.get(id);
            pass("client add --accept-risks --quota 1MiB --org " + org + " --public-key "
                    + orgs.run(org, "key generate"));
            orgs.run(org, "key install client-" + id);
        }
    }

    private void pass(String command) throws Exception {
        orgs.pass(orgs.propose("acme", command), "acme", "birch");
    }

    private String doctor() {
        return CommandRun.of("doctor", "--dir", orgs.dir("acme")).out();
    }

    @Test
    void overwritesStopAtTheBudgetWhileOthersWriteAndTheLedgerStillReplays() throws Exception {
        assertThat(orgs.run("acme", "config")).contains("default ledger budget: none");
        assertThat(orgs.fail("acme", "ledger budget 1KiB --propose", orgs.newMail()))
                .contains("1048576");
        assertThat(orgs.fail("acme", "ledger budget 1GiB --org erie --propose", orgs.newMail()))
                .contains("erie");
        pass("ledger budget 2MiB");
        Path ledger = orgs.dir("acme").resolve("replica-0/ledger");

        try (PbftClient client = PbftClient.connect(
                ClientConfig.fromDirectory(orgs.dir("acme"), 0).withCloseTimeout(Duration.ofMillis(1)))) {
            Bytes put = new KvOperation.Put(KEY, Bytes.wrap(new byte[200_000])).encode();
            client.call(put);
            List<CompletableFuture<Reply>> writes = IntStream.range(0, 40)
                    .mapToObj(i -> client.submit(put, Duration.ofSeconds(8)))
                    .toList();
            assertThatThrownBy(() -> CompletableFuture.allOf(writes.toArray(CompletableFuture[]::new))
                            .join())
                    .hasMessageContaining("ledger budget");

            assertThat(orgs.fail("acme", "put --timeout 10 key late")).contains("ledger budget");
            assertThat(doctor()).containsOnlyOnce("[LEDGER_BUDGET_EXHAUSTED]").contains("--org acme --propose");
            orgs.run("birch", "put other value");
            // The end of an era certifies all entries, and the next era must keep the usage.
            pass("org threshold 1 --accept-risks");
            Eventually.holds("the ledger has the transition", () -> Files.exists(ledger.resolve("eras/0/1")));
            assertThat(orgs.run("acme", "config"))
                    .containsPattern("ledger budget of acme: 2097152 .* so requests wait");
            assertThat(Files.size(ledger.resolve("bodies/0/0"))).isBetween(2_000_000L, 3_300_000L);
        }
        orgs.pass(orgs.propose("acme", "ledger budget 1GiB --org acme"), "acme");
        orgs.run("acme", "put key small");
        Eventually.holds("the finding ends", () -> !doctor().contains("LEDGER_BUDGET_EXHAUSTED"));
        cluster.replicas.stopAll();
        assertThat(orgs.fail("acme", "get --timeout 0.1 key"))
                .contains("too few replicas")
                .doesNotContain("budget");
        for (String audit : List.of("verify", "replay")) {
            CommandRun run = CommandRun.of("ledger", audit, ledger, "--genesis", genesis);
            assertThat(run.exit()).as(run.out() + run.err()).isZero();
        }
    }
}
