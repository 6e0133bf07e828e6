package io.pbft.cli.ledger;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.run.BuiltInServices;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.etcd.codec.Call;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.Exit;
import io.pbft.zookeeper.tree.Write;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads a ledger that a real cluster enabled late, and that contains the operations of etcd and ZooKeeper. */
@Tag("slow")
class FrontEndLedgerIT {
    private static final int EPHEMERAL_SEQUENTIAL = 3;

    private static Path root;

    @BeforeAll
    static void writeLedger(@TempDir Path temp) throws IOException {
        root = temp;
        Path dir = root.resolve("cluster");
        ClusterConfig genesis = new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1));
        Files.copy(dir.resolve("cluster.json"), root.resolve("genesis.json"));
        try (Replicas replicas = new Replicas()) {
            replicas.startFour(dir, () -> BuiltInServices.of(genesis));
            run("put", "--dir", dir, "payment", "1000000");
            run("params", "set", "--dir", dir, "ledger=1", "checkpointInterval=4", "window=16");
            replicas.awaitEra(1);
            run("backup", "--dir", dir, root.resolve("backup"));
            run("params", "set", "--dir", dir, "clockSkewMillis=3600000");
            try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
                write(new FrontEndRequests(operation -> client.call(operation).result()));
            }
            run("backup", "--dir", dir, root.resolve("final"));
            Eventually.holds(
                    "the last write is certified", () -> tryShow().out().contains("CloseSession"));
        }
    }

    private static void write(FrontEndRequests requests) {
        requests.put("salary", "9000", 0);
        requests.put("salary", "1", 404);
        requests.put("rent", "800", 0);
        requests.etcd(new Call.Heartbeat(1, 0));
        requests.delete("s", "t");
        requests.etcd(new Call.GrantLease(5, 600));
        requests.put("salary", "9500", 5);
        requests.etcd(new Call.RevokeLease(5));
        requests.openSession();
        requests.create("/locks", "owner", 0);
        requests.create("/locks/n-", "x".repeat(200), EPHEMERAL_SEQUENTIAL);
        requests.write(new Write.CloseSession());
    }

    private static CommandRun tryShow(Object... options) {
        Stream<Object> common = Stream.of(
                "ledger", "show", root.resolve("cluster/replica-0/ledger"), "--genesis", root.resolve("genesis.json"));
        return CommandRun.of(Stream.concat(common, Stream.of(options)).toArray());
    }

    private static Stream<String> changes(String option, String key) {
        CommandRun run = tryShow(option, key, "--backup", root.resolve("backup"), "--work-dir", root);
        assertThat(run.exit()).as(run.err()).isEqualTo(Exit.OK);
        return run.out().lines().filter(line -> line.startsWith(" ")).map(String::strip);
    }

    @Test
    void reportsTheLateStartAndNamesTheChangedParameter() {
        CommandRun run = tryShow();

        assertThat(run.err()).contains("The ledger was enabled after the cluster had started");
        assertThat(run.out())
                .containsPattern("\\[administrator 65536]: change the parameter clockSkewMillis from \\d+ to 3600000 ")
                .doesNotContain("Heartbeat", "Beat(", "payment");
    }

    @Test
    void listsTheRequestsThatNameAKeyAndWarnsThatTheirEffectIsUnknown() {
        CommandRun run = tryShow("--key", "salary");

        assertThat(run.out().lines().map(line -> line.substring(line.indexOf("service"))))
                .containsExactly(
                        "service \"etcd\" [PutRequest(key=\"salary\", value=\"9000\")]",
                        "service \"etcd\" [PutRequest(key=\"salary\", value=\"1\", lease=404)]",
                        "service \"etcd\" [DeleteRangeRequest(key=\"s\", rangeEnd=\"t\")]",
                        "service \"etcd\" [PutRequest(key=\"salary\", value=\"9500\", lease=5)]");
        assertThat(run.err()).contains("may be incomplete", "service \"etcd\"", "--replay");
        assertThat(tryShow("--prefix", "sal").out()).isEqualTo(run.out());
        assertThat(tryShow("--key", "/locks").out()).containsOnlyOnce("path=\"/locks");
    }

    @Test
    void observerProvesAKeyOfEtcdAndNamesItsService() throws Exception {
        String address = "127.0.0.1:" + FreePorts.reserveOn("127.0.0.1", 1).get(0);
        Path genesis = root.resolve("genesis.json");
        Path proof = root.resolve("rent.proof");
        try (PbftProcess observer = PbftProcess.start(
                "observer",
                "--data",
                root.resolve("observer"),
                "--genesis",
                genesis,
                "--http",
                address,
                "--from",
                root.resolve("cluster/replica-0/ledger"),
                "--backup",
                root.resolve("backup"))) {
            observer.awaitErr(line -> line.contains("Replayed from"));
            String url = "http://" + address;

            CommandRun forgotten = TestToken.run("ledger", "prove", url, "--key", "rent", "--out", proof);
            assertThat(forgotten.err()).contains("present in \"etcd\"");
            TestToken.pass(
                    "ledger", "prove", url, "--service", "etcd", "--key", "rent", "--out", proof, "--accept-risks");
        }
        assertThat(run("verify", "--config", genesis, proof)).contains("of the service etcd is present", "\"800\"");
    }

    @Test
    void reportsAFilterThatComesFromTheEnvironment() throws Exception {
        try (PbftProcess show = PbftProcess.startAfter(
                "export PBFT_CLIENT=0",
                "ledger",
                "show",
                root.resolve("cluster/replica-0/ledger"),
                "--genesis",
                root.resolve("genesis.json"))) {
            assertThat(show.result().err()).contains("only the operations of client 0, because PBFT_CLIENT is set");
        }
    }

    @Test
    void replayOmitsARejectedPutAndFindsTheDeleteOfALease() {
        assertThat(changes("--key", "salary"))
                .containsExactly(
                        "sets \"salary\" of service \"etcd\" to \"9000\"",
                        "deletes \"salary\" of service \"etcd\"",
                        "sets \"salary\" of service \"etcd\" to \"9500\"",
                        "deletes \"salary\" of service \"etcd\"");
    }

    @Test
    void replayFindsSequentialNodesAndIgnoresTheCountersOfTheirParent() {
        assertThat(changes("--prefix", "/locks"))
                .containsExactly(
                        "sets \"/locks\" of service \"zookeeper\" to \"owner\"",
                        "sets \"/locks/n-0000000000\" of service \"zookeeper\" to \"" + "x".repeat(200) + "\"",
                        "deletes \"/locks/n-0000000000\" of service \"zookeeper\"");
    }
}
