package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Keeps the status page of a real cluster open in a browser while the cluster changes. */
@Tag("slow")
class StatusPageTest {
    private static final String COLUMN = "Array.from(document.querySelectorAll('td[data-name=%s]'), c => c.innerText)";

    @Test
    void pageFollowsAClusterFromItsStartThroughLoadRestartsAndAFailoverToItsStop(@TempDir Path temp)
            throws IOException {
        Path dir = temp.resolve("cluster");
        NewCluster.local(4).in(dir);
        try (Browser browser = new Browser(temp)) {
            try (Replicas replicas = new Replicas()) {
                replicas.startFour(dir, KvStateMachine::new);
                awaitHealthyWithoutCaveat(browser, dir, 3);

                browser.evaluate("getSelection().selectAllChildren(document.querySelectorAll('#replicas td')[1])");
                String address = browser.evaluate("String(getSelection())");
                assertThat(address).contains("127.0.0.1:");
                writeUntilTheReplicaIsAheadOfAllReports(browser, dir);
                assertThat(browser.evaluate(COLUMN.formatted("Behind") + ".map(Number).every(lag => lag < 50)"))
                        .as(browser.evaluate("document.body.innerText"))
                        .isEqualTo("true");
                assertThat(browser.evaluate("String(getSelection())")).isEqualTo(address);

                replicas.stop(2);
                replicas.start(dir, 2, new KvStateMachine());
                awaitHealthyWithoutCaveat(browser, dir, 2);
                replicas.stopAll();
                replicas.startFour(dir, KvStateMachine::new);
                awaitHealthyWithoutCaveat(browser, dir, 3);
                checkFailover(browser, dir, replicas);
            }
            browser.awaitText("headline", "pbft status");
            assertThat(browser.evaluate("document.getElementById('replicas').innerText"))
                    .doesNotContain("normal");
        }
    }

    private static void awaitHealthyWithoutCaveat(Browser browser, Path dir, int id) throws IOException {
        int port = AdminEndpoint.readAddress(ReplicaFolder.of(dir, id).admin()).port();
        browser.open("http://127.0.0.1:" + port + "/ui");
        browser.awaitText("headline", "Healthy: The cluster is available and can lose 1 more of its replicas.");
        assertThat(browser.evaluate("document.getElementById('notes').innerText"))
                .isEmpty();
    }

    private static void checkFailover(Browser browser, Path dir, Replicas replicas) throws IOException {
        int primary = (int) (replicas.status(3).view() % 4);
        int next = (primary + 1) % 4;
        awaitHealthyWithoutCaveat(browser, dir, next);
        replicas.stop(primary);
        Eventually.holds(
                "the table names the new primary",
                () -> browser.evaluate("document.getElementById('replicas').rows[" + next + "].innerText")
                        .contains("normal, primary"));
        assertThat(browser.evaluate("document.body.innerText")).doesNotContain("Outage");
    }

    private static void writeUntilTheReplicaIsAheadOfAllReports(Browser browser, Path dir) {
        String executed = COLUMN.formatted("Executed") + ".map(text => Number(text.replaceAll(',', '')))";
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            Eventually.holds("the page shows old reports of the peers", () -> {
                for (int i = 0; i < 50; i++) {
                    new KvClient(client).increment(Bytes.utf8("count"), 1);
                }
                return Boolean.parseBoolean(browser.evaluate("(all => all[3] - all[0] >= 50)(" + executed + ")"));
            });
        }
    }
}
