package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs client commands against a cluster of replica processes. */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ClusterIT {
    private static final ObjectMapper JSON = new ObjectMapper();

    @TempDir
    private static Path sharedDir;

    /** The cluster of all tests that leave its processes running. */
    private static PbftProcess sharedUp;

    @TempDir
    private Path temp;

    private Path dir = sharedDir;
    private PbftProcess up = sharedUp;

    @BeforeAll
    static void startSharedCluster() throws Exception {
        ClusterFixture.create(sharedDir, 2);
        sharedUp = ClusterFixture.up(sharedDir);
    }

    @AfterAll
    static void stopSharedCluster() {
        sharedUp.close();
    }

    @AfterEach
    void stopOwnCluster() {
        if (!dir.equals(sharedDir)) {
            up.close();
        }
    }

    private void useOwnCluster() throws Exception {
        dir = temp.resolve("cluster");
        ClusterFixture.create(dir, 2);
        up = ClusterFixture.up(dir);
    }

    private PbftProcess.Result run(String command, Object... words) throws Exception {
        List<Object> all = new ArrayList<>(List.of(command.split(" ")));
        all.addAll(List.of("--dir", dir));
        all.addAll(List.of(words));
        return PbftProcess.run(all.toArray());
    }

    private String ok(String command, Object... words) throws Exception {
        PbftProcess.Result result = run(command, words);
        assertThat(result.exit()).as(result.err()).isZero();
        return result.out();
    }

    private List<JsonNode> status() throws Exception {
        List<JsonNode> replicas = new ArrayList<>();
        JSON.readTree(run("status", "--json").out()).get("replicas").forEach(replicas::add);
        return replicas;
    }

    @Test
    void upPrintsAStatusPageAndNoRoutineLogLines() throws Exception {
        String label = "Status page: ";
        URI page = URI.create(up.awaitErr(line -> line.startsWith(label)).substring(label.length()));
        try (InputStream html = page.toURL().openStream()) {
            assertThat(html).asString(StandardCharsets.UTF_8).contains("<title>");
        }
        assertThat(up.err()).doesNotContain(" INFO ");
    }

    @Test
    void warmUpArchivesTheClassesOfARead() throws Exception {
        Path log = temp.resolve("classes");
        String logClasses = "export _JAVA_OPTIONS='-Xlog:class+load:file=" + log + "'";
        try (PbftProcess get = PbftProcess.startAfter(logClasses, "get", "--dir", dir, "absent")) {
            assertThat(get.result().err()).contains("there is no key");
        }
        assertThat(Files.readAllLines(log))
                .filteredOn(line -> line.matches(".*\\.(ReadRequest|ReadReply|ReadInFlight) source: .*"))
                .hasSize(3)
                .allMatch(line -> line.contains("source: shared objects file"));
    }

    @Test
    void allClientsShareOneKeyValueStore() throws Exception {
        assertThat(ok("put", "fruit/apple", "gr\u00fcn")).isEqualTo("ok\n");
        assertThat(ok("get", "--client", 1, "fruit/apple")).isEqualTo("gr\u00fcn\n");
        assertThat(ok("incr", "--client", 1, "fruit/count", "-5")).isEqualTo("-5\n");
        PbftProcess.Result none = run("get", "fruit/pear", "--read", "ordered");
        assertThat(none.exit()).isEqualTo(1);
        assertThat(none.out()).isEmpty();
        PbftProcess.Result lost = run("cas", "fruit/apple", "red", "blue");
        assertThat(lost.exit()).as(lost.err()).isEqualTo(1);
        PbftProcess.Result noNumber = run("incr", "fruit/apple");
        assertThat(noNumber.exit()).isEqualTo(1);
        assertThat(noNumber.err()).contains("the service rejected the operation", "not a number");
        assertThat(ok("scan", "fruit/")).isEqualTo("fruit/apple\tgr\u00fcn\nfruit/count\t-5\n");
        JsonNode first = JSON.readTree(ok("scan", "fruit/", "--limit", 1, "--json"));
        assertThat(first.get("entries")).hasSize(1);
        assertThat(first.get("more").asBoolean()).isTrue();
        PbftProcess.Result mistyped = run("scan", "friut/", "--after", "friut/a");
        assertThat(mistyped.exit()).isZero();
        assertThat(mistyped.out()).isEmpty();
        assertThat(mistyped.err()).contains("pbft: there is no key that begins with \"friut/\" after \"friut/a\"");
    }

    @Test
    @Tag("slow")
    void watchReportsEveryChange() throws Exception {
        ok("put", "shop/apple", "green");
        ok("put", "tree", "oak");
        ok("incr", "shop/count");
        ok("delete", "shop/apple");
        List<String> lines =
                ok("watch", "shop/", "--after", 0, "--limit", 3).lines().toList();
        assertThat(lines)
                .extracting(line -> line.substring(line.indexOf('\t') + 1))
                .containsExactly("put\tshop/apple\tgreen", "put\tshop/count\t1", "delete\tshop/apple");
        String second = lines.get(1).substring(0, lines.get(1).indexOf('\t'));
        JsonNode third = JSON.readTree(ok("watch", "shop/", "--after", second, "--limit", 1, "--json"));
        assertThat(third.get("key").asText()).isEqualTo("shop/apple");
        assertThat(third.get("deleted").asBoolean()).isTrue();
    }

    @Test
    @Order(1) // It asserts that the shared cluster has never changed its view.
    @Tag("long")
    void clientsCanBeAddedAndRevokedOnline() throws Exception {
        ok("put", "k", "before");
        assertThat(ok("client add", "--name", "shop").strip()).isEqualTo("2");
        assertThat(ok("put", "--client", 2, "k", "of the new one")).isEqualTo("ok\n");
        assertThat(ok("get", "k")).isEqualTo("of the new one\n");
        ok("client revoke", 2);
        assertThat(run("put", "--client", 2, "--timeout", 3, "k", "too late").exit())
                .isNotZero();
        assertThat(ok("get", "k")).isEqualTo("of the new one\n");
        assertThat(status())
                .allSatisfy(replica -> assertThat(replica.get("view").asLong()).isZero());
    }

    @Test
    @Order(Integer.MAX_VALUE) // It stops the shared cluster.
    void receiptVerifiesOffline() throws Exception {
        Path receipt = temp.resolve("receipt");
        JsonNode cas = JSON.readTree(ok("cas", "--absent", "leader", "alice", "--receipt", receipt, "--json"));
        assertThat(cas.get("swapped").asBoolean()).isTrue();
        Path config = dir.resolve("cluster.json");
        PbftProcess.Result good = PbftProcess.run("verify", "--config", config, receipt);
        assertThat(good.exit()).as(good.out()).isZero();
        assertThat(good.out()).contains("cas \"leader\" (absent) \"alice\"", "swapped");

        byte[] bytes = Files.readAllBytes(receipt);
        bytes[bytes.length - 1] ^= 1;
        Files.write(receipt, bytes);
        PbftProcess.Result bad = PbftProcess.run("verify", "--config", config, receipt, "--json");
        assertThat(bad.exit()).isEqualTo(1);
        assertThat(JSON.readTree(bad.out()).get("valid").asBoolean()).isFalse();

        // SIGTERM shuts down all replicas gracefully.
        List<ProcessHandle> replicas = up.handle().children().toList();
        assertThat(replicas).hasSize(4);
        up.handle().destroy();
        assertThat(up.result().exit()).as(up.err()).isZero();
        assertGone(replicas);
        assertThat(run("status").exit()).isEqualTo(3);
    }

    @Test
    @Tag("long")
    void killedReplicaIsReportedAndRecovers() throws Exception {
        useOwnCluster();
        ok("put", "k", "before");
        JsonNode backup = status().get(2);
        assertThat(backup.get("role").asText()).isEqualTo("backup");
        ProcessHandle victim = ProcessHandle.of(backup.get("pid").asLong()).orElseThrow();
        victim.destroyForcibly();
        String line = up.awaitErr(output -> output.startsWith("replica 2 was killed"));
        assertThat(line).contains("3 of 4 live", "pbft replica --dir " + dir + " --id 2");

        JsonNode gone = status().get(2);
        assertThat(gone.get("reachable").asBoolean()).isFalse();
        assertThat(gone.get("pid").isNull()).isTrue();
        ok("put", "k", "after");

        try (PbftProcess replica = PbftProcess.start("replica", "--dir", dir, "--id", 2)) {
            replica.awaitErr(output -> output.contains("replica 2 serves"));
            while (status().get(2).get("lastExecuted").asLong(-1)
                    < status().get(0).get("lastExecuted").asLong()) {
                assertThat(replica.handle().isAlive()).as(replica.err()).isTrue();
            }
            // With a second replica stopped, a write succeeds only if the restarted replica votes.
            ProcessHandle.of(status().get(3).get("pid").asLong()).orElseThrow().destroy();
            assertThat(up.awaitErr(output -> output.matches("(pbft: )?replica 3 [^|].* live.*")))
                    .as("the replica that was restarted by hand counts towards the quorum")
                    .contains("3 of 4 live");
            assertThat(ok("incr", "n")).isEqualTo("1\n");
        }
        assertThat(up.result().exit()).isEqualTo(3);
        assertThat(up.err()).contains("replica 2 has stopped; 2 of 4 live");
    }

    @Test
    @Tag("slow")
    void noReplicaOutlivesItsParent() throws Exception {
        useOwnCluster();
        List<ProcessHandle> replicas = up.handle().children().toList();
        assertThat(replicas).hasSize(4);
        up.handle().destroyForcibly();
        assertGone(replicas);
    }

    private static void assertGone(List<ProcessHandle> processes) throws Exception {
        for (ProcessHandle process : processes) {
            process.onExit().get(PbftProcess.TIMEOUT_SECONDS, TimeUnit.SECONDS);
        }
        assertThat(processes).noneMatch(ProcessHandle::isAlive);
    }

    @Test
    @Tag("slow")
    void upRefusesAPortThatIsInUse() throws IOException, Exception {
        PbftProcess.Result second = PbftProcess.run("up", "--dir", dir);
        assertThat(second.exit()).as(second.err()).isEqualTo(2);
        assertThat(second.err()).contains("cannot start");
    }

    @ParameterizedTest
    @ValueSource(strings = {"--ledger", "--organizations=acme,birch"})
    void upCreatesNothingIfARequestedPortIsInUse(String option) throws Exception {
        int port = ClusterFixture.reserveFourPorts();
        try (ServerSocket taken = new ServerSocket(port + 3, 1, InetAddress.getByName("127.0.0.1"))) {
            CommandRun run = CommandRun.of("up", "--dir", temp, "--base-port", port, option);
            assertThat(run.exit()).isEqualTo(2);
            assertThat(run.err()).contains("cannot listen on 127.0.0.1:" + taken.getLocalPort(), "--base-port");
        }
        assertThat(temp).isEmptyDirectory();
    }
}
