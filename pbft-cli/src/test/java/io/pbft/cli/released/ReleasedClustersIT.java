package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.TestToken;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Restarts the killed clusters that {@link ReleasedLedgerTest} and {@link ReleasedRegistryTest} describe. They keep their ports,
 * which are signed.
 */
@Tag("long")
@Timeout(600)
class ReleasedClustersIT {
    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");

    /** A time between the recording and the expiry of its open proposal. */
    private static final Instant BEFORE_EXPIRY = Instant.parse("2027-01-05T00:00:00Z");

    @TempDir
    private Path temp;

    private final List<PbftProcess> replicas = new ArrayList<>();

    @BeforeAll
    static void reservePorts() {
        IntStream.of(28_500, 28_600, 28_700).forEach(ReleasedArchive::reserveFourPorts);
    }

    @AfterEach
    void stopReplicas() {
        replicas.forEach(PbftProcess::close);
    }

    @Test
    void foundedClusterAndItsObserverContinueTheirHistory() throws Exception {
        startFounders(":");
        Path shop = temp.resolve("shop");
        Map<String, String> expected = entriesInBackup();
        expected.put("birch/last-before-kill", "gamma");
        assertThat(ReleasedDataTest.entries(run("export", "birch/", "--dir", shop)))
                .isEqualTo(expected);
        assertThat(CommandRun.of("put", "--dir", shop, "acme/key", "value").exit())
                .isEqualTo(Exit.NEGATIVE_RESULT);
        JsonNode config = Json.parse(run("config", "--dir", temp.resolve("delta"), "--json"));
        assertThat(config.at("/quotas/0/limitBytes").asLong()).isEqualTo(1 << 20);
        assertThat(config.at("/charter/threshold").asInt()).isEqualTo(3);
        assertThat(temp.resolve("delta/cluster.json")).content().contains("\"sessionWindow\" : 2048");

        Path genesis = temp.resolve("genesis.json");
        try (ObserverProcess observer = new ObserverProcess()) {
            observer.start(
                    temp.resolve("observer"), genesis, "--client=1", "--key", temp.resolve("auditor/client-1/key.pem"));
            assertThat(valueAt(observer, "birch/greeting")).isEqualTo("hello-gamma");
            run("put", "--dir", shop, "birch/upgraded", "yes");
            // A backup makes the replicas certify a new head.
            run("backup", temp.resolve("new.backup"), "--dir", temp.resolve("acme"), "--id", 0);
            Eventually.holds(
                    "the observer follows",
                    () -> valueAt(observer, "birch/upgraded").equals("yes"));
            TestToken.pass(
                    "ledger", "verify", observer.url(), "--genesis", genesis, "--head", temp.resolve("saved.head"));
        }

        assertThat(LatestRelease.activateByProposals(temp)).containsExactly("pbft-features", "pbft-layers");
        expected.put("birch/upgraded", "yes");
        assertThat(ReleasedDataTest.entries(run("export", "birch/", "--dir", shop)))
                .isEqualTo(expected);
        LatestRelease.assertReplays(temp.resolve("acme"), 0, genesis);
    }

    @Test
    void approvedProposalTakesEffectBeforeItExpires() throws Exception {
        String shiftClock = shiftClockTo(BEFORE_EXPIRY);
        startFounders(shiftClock);
        Path dir = temp.resolve("birch");
        List<Object> submit = new ArrayList<>(List.of("proposal", "submit", "--dir", dir));
        List.of("open", "open.acme", "open.birch", "open.cedar")
                .forEach(name -> submit.add(temp.resolve("mail/" + name)));
        runAfter(shiftClock, submit.toArray());
        JsonNode config = Json.parse(runAfter(shiftClock, "config", "--dir", dir, "--json"));
        assertThat(config.at("/quotas/0/limitBytes").asLong()).isEqualTo(2 << 20);
    }

    @Test
    void backupOfTheFoundedClusterExports() throws Exception {
        ReleasedArchive.unpack("/version-4.zip", temp);
        Path backup = temp.resolve("cluster.backup");
        assertThat(ReleasedDataTest.entries(run("export", "birch/", "--dir", temp.resolve("shop"), "--backup", backup)))
                .isEqualTo(entriesInBackup());
    }

    @Test
    void clusterWithAServiceJarRestartsWithThatJar() throws Exception {
        ReleasedArchive.unpack("/service-0.4.0.zip", temp);
        Path dir = temp.resolve("c");
        for (int id = 0; id < 4; id++) {
            replicas.add(
                    PbftProcess.start("replica", "--dir", dir, "--id", id, "--service", temp.resolve("services.jar")));
        }
        awaitReplicas();
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(dir, 0))) {
            // The last transfer of 7 is only in the journals.
            Bytes balance = Service.prefix("bank").concat(Bytes.utf8("{\"type\":\"Balance\",\"account\":\"bob\"}"));
            assertThat(client.call(balance).result().toUtf8()).isEqualTo("107");
            String rows = run("export", "--dir", dir);

            assertThat(LatestRelease.activate(dir)).containsExactly("pbft-features", "pbft-outcomes", "pbft-layers");
            assertThat(client.call(balance).result().toUtf8()).isEqualTo("107");
            assertThat(run("export", "--dir", dir)).isEqualTo(rows);
        }
        LatestRelease.assertReplays(dir, 0, temp.resolve("genesis.json"), "--service", temp.resolve("services.jar"));
    }

    @Test
    void registryAndItsGatewayContinueTheirHistory() throws Exception {
        ReleasedArchive.unpack("/version-5.zip", temp);
        Path jars = temp.resolve("jars");
        for (int id = 0; id < FOUNDERS.size(); id++) {
            replicas.add(PbftProcess.start(
                    "replica", "--dir", temp.resolve(FOUNDERS.get(id)), "--id", id, "--service", jars));
        }
        awaitReplicas();
        Path shop = temp.resolve("shop");
        assertAssets(shop);
        assertGatewayRemembersItsKey(shop);
        JsonNode config = Json.parse(run("config", "--dir", temp.resolve("delta"), "--json"));
        assertThat(config.at("/registered/0/owner").asText()).isEqualTo("acme");
        JsonNode grant = config.at("/grants/0");
        assertThat(grant.path("organization").asText()).isEqualTo("acme");
        assertThat(grant.path("clients")).hasToString("[0]");
        assertThat(grant.path("services")).hasToString("[\"registry\"]");
        assertThat(grant.path("prefixes")).hasToString("[\"asset/\"]");
        assertThat(grant.path("quotaBytes").asLong()).isEqualTo(10 << 20);
        assertThat(config.path("ledgerBudgets").findValuesAsText("bytesPerDay")).contains("1073741824");

        assertThat(LatestRelease.activateByProposals(temp)).containsExactly("pbft-features");
        assertAssets(shop);
        run("call", "--dir", shop, "--service", "registry", "{\"type\":\"Register\",\"id\":\"upgraded\"}");
        // A backup makes the replicas certify a new head.
        String backup = run("backup", temp.resolve("new.backup"), "--dir", temp.resolve("acme"), "--id", 0, "--json");
        long seq = Json.parse(backup).required("seq").asLong();
        Path ledger = temp.resolve("acme/replica-0/ledger");
        Path genesis = temp.resolve("genesis.json");
        Path head = temp.resolve("audit.head");
        Eventually.holds("the resumed audit reaches the new head", () -> {
            String audit = run("ledger", "verify", ledger, "--genesis", genesis, "--resume", head, "--json");
            return Json.parse(audit).required("seq").asLong() >= seq;
        });
        run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", temp);
    }

    private static void assertAssets(Path shop) {
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(shop, 0))) {
            assertThat(asset(client, "delta5"))
                    .isEqualTo("{\"id\":\"delta5\",\"owner\":\"acme\",\"lender\":\"cedar\"}");
            assertThat(asset(client, "last-before-kill")).isEqualTo("{\"id\":\"last-before-kill\",\"owner\":\"acme\"}");
            for (int i = 1; i <= 300; i++) {
                assertThat(asset(client, "delta5-" + i))
                        .isEqualTo("{\"id\":\"delta5-%s\",\"owner\":\"%s\"}", i, i == 17 ? "birch" : "acme");
            }
        }
    }

    private static String asset(PbftClient client, String id) {
        Bytes get = Service.prefix("registry").concat(Bytes.utf8("{\"type\":\"Get\",\"id\":\"" + id + "\"}"));
        return client.query(get, ReadMode.FAST).result().toUtf8();
    }

    /** A second execution would fail, because the shop's organization no longer owns the asset. */
    private static void assertGatewayRemembersItsKey(Path shop) throws Exception {
        try (GatewayProcess gateway = new GatewayProcess()) {
            gateway.start(shop, "--key-retention", "36500d");
            HttpRequest retry = TestToken.request(URI.create(gateway.url() + "/v1/services/registry/operations"))
                    .headers("Content-Type", "application/json", "Idempotency-Key", "order-17")
                    .POST(BodyPublishers.ofString("{\"type\":\"Transfer\",\"id\":\"delta5-17\",\"to\":\"birch\"}"))
                    .build();
            HttpResponse<String> answer = OutputScenario.HTTP.send(retry, BodyHandlers.ofString());
            assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
            assertThat(Json.parse(answer.body()).path("result"))
                    .hasToString("{\"id\":\"delta5-17\",\"owner\":\"birch\"}");
        }
    }

    private void startFounders(String shell) throws Exception {
        ReleasedArchive.unpack("/version-4.zip", temp);
        for (int id = 0; id < FOUNDERS.size(); id++) {
            replicas.add(PbftProcess.startAfter(shell, "replica", "--dir", temp.resolve(FOUNDERS.get(id)), "--id", id));
        }
        awaitReplicas();
    }

    private void awaitReplicas() throws Exception {
        for (PbftProcess replica : replicas) {
            replica.awaitErr(line -> line.contains(" serves"));
        }
    }

    /** Returns a shell command that sets the clock of later programs. Skips the test if faketime is missing. */
    static String shiftClockTo(Instant time) throws Exception {
        assumeTrue(
                new ProcessBuilder("/bin/sh", "-c", "command -v faketime")
                                .start()
                                .waitFor()
                        == 0,
                "no faketime");
        return String.format(
                Locale.ROOT,
                "export LD_PRELOAD=\"$(faketime -m -f +0 printenv LD_PRELOAD)\" FAKETIME=%+d"
                        + " FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0",
                Duration.between(Instant.now(), time).toSeconds());
    }

    static String runAfter(String shell, Object... words) throws Exception {
        try (PbftProcess process = PbftProcess.startAfter(shell, words)) {
            PbftProcess.Result result = process.result();
            assertThat(result.exit()).as(result.err()).isZero();
            return result.out();
        }
    }

    private static String valueAt(ObserverProcess observer, String key) {
        return observer.get("/key?hex=" + Bytes.utf8(key).toHex()).path("value").asText();
    }

    private static Map<String, String> entriesInBackup() {
        Map<String, String> entries =
                new TreeMap<>(Map.of("birch/greeting", "hello-gamma", "birch/after-parameter", "yes"));
        for (int i = 0; i < 2_000; i++) {
            entries.put("birch/" + String.valueOf(10_000 + i).substring(1), "gamma-" + i);
        }
        entries.remove("birch/0007");
        return entries;
    }
}
