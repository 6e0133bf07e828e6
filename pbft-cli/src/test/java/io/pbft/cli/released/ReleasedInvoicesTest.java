package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Service;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads and restarts a consortium of release 0.6.0. Never regenerate the archive. Its private keys protect nothing else.
 *
 * <p>{@code version-6.zip} contains the directories of four organizations and of a client with a gateway, which were killed at
 * sequence number 1361. They run a typed service with a table and timers, whose source is {@code Invoices.java.txt}. A repair
 * dropped a call of version 1 that never returned. Version 2 then added an index and lowered the work limits.
 */
@Timeout(600)
class ReleasedInvoicesTest {
    /** Has the numbers of the recorded invoices that are not open. */
    static final Map<Integer, String> STATUSES = Map.of(2, "reminded", 4, "settled");

    private static final List<String> FOUNDERS = List.of("acme", "birch", "cedar", "delta");
    private static final String UNICODE_CUSTOMER = "größe #1 鍵";
    private static final String OVER_LIMIT = "exceeded its limit of 2000000 steps or 100 nested calls";

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path root;

    private Path genesis;
    private Path ledger;
    private Path jars;
    private Path acme;
    private Path shop;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/version-6.zip", root);
        genesis = root.resolve("genesis.json");
        ledger = root.resolve("acme/replica-0/ledger");
        jars = root.resolve("jars");
        acme = root.resolve("acme");
        shop = root.resolve("shop");
    }

    /** The ledger has the longest loop within the work limits and the shortest beyond them, so steps must count the same. */
    @Test
    void ledgerReplaysItsRepairTimerAndWorkLimits() {
        JsonNode replay = replay();
        assertThat(replay.path("replayedEntries").asInt()).isEqualTo(197);
        assertThat(replay.path("stateRoot").asText())
                .isEqualTo("9105b0f6d357ec29185c710be19547b44ec6ca2281131f07a5129ff5eb8f47fa");
        assertThat(replay.at("/repairs/0/seq").asInt()).isEqualTo(1_120);
        JsonNode repair = replay.at("/repairs/0/repair");
        assertThat(repair.path("digest").asText()).startsWith("4f5951e0");
        assertThat(repair.path("service").asText()).isEqualTo("invoices");
        assertThat(repair.path("firstDroppedSeq").asInt()).isEqualTo(898);
        assertThat(repair.path("approvedBy")).hasSize(3);
    }

    @Test
    void repairFileKeepsItsDigest() {
        assertThat(run("proposal", "show", "--dir", shop, root.resolve("mail/repair")))
                .contains("4f5951e0");
    }

    @Test
    void strictApprovalRefusesARepairThatTheReplicaCannotAccept() throws IOException {
        Files.delete(ReplicaFolder.of(acme, 0).admin());
        CommandRun approval =
                CommandRun.of("proposal", "approve", "--strict", "--dir", acme, root.resolve("mail/repair"));

        assertThat(approval.exit()).isOne();
        assertThat(approval.err()).contains("Replica 0 cannot accept this repair", "--accept-risks");
    }

    @Test
    void restoreReportsUnconfirmedBatchesAndDroppedOwners() {
        Path backup = root.resolve("stopped.backup");
        Path dir = root.resolve("restored");
        CommandRun restore = CommandRun.of(
                "restore", "--strict", "--config", genesis, "--dir", dir, "--replay-service", jars, backup);

        assertThat(restore.err())
                .contains("did not confirm the outcomes", "belong to no organization", "--accept-risks");
    }

    @Test
    void receiptAndBackupsProveTheirContents() {
        assertThat(verify("call.receipt").path("resultHex").asText())
                .contains(Bytes.utf8(UNICODE_CUSTOMER).toHex());
        for (JsonNode backup : List.of(verify("cluster.backup"), verify("stopped.backup"))) {
            assertThat(backup.path("seq").asInt()).isEqualTo(1_344);
            assertThat(backup.path("entries").asInt()).isEqualTo(387);
        }
    }

    @Test
    void oldAndNewBackupOfAKilledReplicaHaveTheLastWrite() throws IOException {
        Files.delete(ReplicaFolder.of(acme, 0).admin());
        run("backup", "--dir", acme, "--accept-risks", "--id", 0, root.resolve("new.backup"));
        for (String name : List.of("stopped.backup", "new.backup")) {
            assertThat(verify(name).path("journal").findValuesAsText("seq")).endsWith("1361");
            Path backup = root.resolve(name);
            assertThat(run("export", "--dir", shop, "--backup", backup, "--replay-service", jars, "--changes"))
                    .contains("last-before-kill");
        }
    }

    @Test
    @Tag("slow")
    void clusterAndItsGatewayContinueTheirHistory() throws Exception {
        ReleasedArchive.reserveFourPorts(29_100);
        for (int id = 0; id < FOUNDERS.size(); id++) {
            replicas.startWithJars(root.resolve(FOUNDERS.get(id)), id, jars);
        }
        replicas.awaitEra(0);
        assertGatewayRemembersItsKeys();
        try (PbftClient client = PbftClient.connect(ClientConfig.fromDirectory(shop, 0))) {
            assertTable(client, root, STATUSES);
        }
        long deadline = Instant.parse("2200-01-01T00:00:00Z").toEpochMilli();
        assertThat(run("timer", "list", "--dir", acme, "--json"))
                .contains("remind/1", Long.toString(deadline))
                .doesNotContain("remind/2");

        // A backup makes the replicas certify a new head.
        run("backup", root.resolve("new.backup"), "--dir", acme, "--id", 0);
        Path head = root.resolve("audit.head");
        Eventually.holds("the audit continues after the saved head", () -> {
            String audit = run("ledger", "verify", ledger, "--genesis", genesis, "--resume", head, "--json");
            return Json.parse(audit).at("/checked/0/first").asInt() == 197;
        });
        assertThat(replay().path("seq").asInt()).isGreaterThan(1_361);
    }

    /** Reads every row by its key and through both indexes. */
    static void assertTable(PbftClient client, Path root, Map<Integer, String> statuses) throws IOException {
        List<Integer> numbers = IntStream.concat(IntStream.rangeClosed(1, 100), IntStream.of(-7, 0))
                .boxed()
                .toList();
        numbers.forEach(number -> assertRow(client, number, statuses.getOrDefault(number, "open")));
        for (String status : List.of("open", "reminded", "settled")) {
            assertThat(query(client, "WithStatus", "\"status\":\"" + status + "\""))
                    .isEqualTo(numbers.stream()
                            .filter(number ->
                                    statuses.getOrDefault(number, "open").equals(status))
                            .map(number -> key(customer(number), number))
                            .collect(Collectors.joining(",", "[", "]")));
        }
        assertDueIndex(client, root);
    }

    private static String customer(int number) {
        return Map.of(-7, UNICODE_CUSTOMER, 0, "last-before-kill").getOrDefault(number, "epsilon");
    }

    private static void assertRow(PbftClient client, int number, String status) {
        String customer = customer(number);
        assertThat(query(client, "Get", id(customer, number)))
                .contains(
                        id(customer, number),
                        "\"amount\":" + number + ".50,",
                        "\"due\":\"" + (2_400 - number) + "-01-01T00:00:00Z\"",
                        "\"status\":\"" + status + "\"");
    }

    private static void assertDueIndex(PbftClient client, Path root) throws IOException {
        List<String> byDue = IntStream.concat(IntStream.iterate(100, n -> n >= 0, n -> n - 1), IntStream.of(-7))
                .mapToObj(Integer::toString)
                .toList();
        assertThat(numbersDue(client, "\"limit\":200")).isEqualTo(byDue);
        JsonNode page = Json.parse(Files.readString(root.resolve("page.json")));
        assertThat(numbersDue(client, "\"limit\":2,\"cursor\":" + page.at("/result/next")))
                .containsExactly("98", "97");
    }

    private static List<String> numbersDue(PbftClient client, String fields) {
        String page = query(client, "DueBy", "\"time\":\"2500-01-01T00:00:00Z\"," + fields);
        return Json.parse(page).findValuesAsText("number");
    }

    static String query(PbftClient client, String type, String fields) {
        Bytes query = Service.prefix("invoices").concat(Bytes.utf8("{\"type\":\"" + type + "\"," + fields + "}"));
        return client.query(query, ReadMode.FAST).result().toUtf8();
    }

    private static String id(String customer, int number) {
        return "\"id\":" + key(customer, number);
    }

    private static String key(String customer, int number) {
        return "{\"customer\":\"" + customer + "\",\"number\":" + number + "}";
    }

    private void assertGatewayRemembersItsKeys() throws Exception {
        try (GatewayProcess gateway = new GatewayProcess()) {
            gateway.start(shop, "--key-retention", "36500d", "--timeout", PbftProcess.TIMEOUT_SECONDS);
            String order = id("epsilon", 17) + ",\"amount\":17.50,\"due\":\"2383-01-01T00:00:00Z\"";
            assertThat(post(gateway, "order-17", "Issue", order))
                    .isEqualTo(Files.readString(root.resolve("order-17.json")));
            assertThat(post(gateway, "dropped", "Settle", id("epsilon", 3)))
                    .contains("a repair has suspended it", "\"seq\":1121");
            assertThat(post(gateway, "too-long", "Sum", "\"to\":999991")).contains(OVER_LIMIT, "\"seq\":1293");
            assertThat(post(gateway, "new-failure", "Sum", "\"to\":999991")).contains(OVER_LIMIT);
            assertThat(post(gateway, "new-success", "Sum", "\"to\":999990")).contains("499990500045");
        }
    }

    private static String post(GatewayProcess gateway, String key, String type, String fields) throws Exception {
        URI route = URI.create(gateway.url() + "/v1/services/invoices/operations/" + type);
        HttpRequest request = TestToken.request(route)
                .headers("Content-Type", "application/json", "Idempotency-Key", key)
                .POST(BodyPublishers.ofString("{" + fields + "}"))
                .build();
        return OutputScenario.HTTP.send(request, BodyHandlers.ofString()).body();
    }

    private JsonNode replay() {
        return Json.parse(
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json"));
    }

    private JsonNode verify(String file) {
        return Json.parse(run("verify", "--config", genesis, root.resolve(file), "--json"));
    }
}
