package io.pbft.cli.released;

import static io.pbft.cli.ClusterFixture.run;
import static io.pbft.cli.released.ReleasedEscrowsTest.FOUNDERS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Passphrase;
import io.pbft.protocol.membership.ServiceCondition;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads and restarts a consortium of release 0.10.0. Never regenerate the archive. Its private keys and their passphrase protect
 * nothing else.
 *
 * <p>The archive contains the directories of four organizations at feature level 7, with a gateway and an observer. They were
 * killed in era 1, while version 2 of {@code Certs.java.txt} built a unique index. Above the stable checkpoint 608, the journals
 * delete the rows 301 and -8. Client 0 is the shop of birch, and client 1 is a clerk of acme who may call only {@code Issue}.
 */
@Timeout(600)
class ReleasedCertsTest {
    private static final int CHECKPOINT = 608;
    private static final int LAST_SEQ = 614;

    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path root;

    private Path genesis;
    private Path ledger;
    private Path jars;

    @BeforeEach
    void unpack() throws IOException {
        ReleasedArchive.unpack("/version-10.zip", root);
        Passphrase.setDefault(Passphrase.read(root.resolve("passphrase")));
        genesis = root.resolve("genesis.json");
        ledger = root.resolve("acme/replica-0/ledger");
        jars = root.resolve("jars");
    }

    @AfterEach
    void forgetPassphrase() {
        Passphrase.setDefault(null);
    }

    @Test
    void receiptsProofAndBackupProveTheirContents() {
        assertThat(verify("call.receipt").path("valid").asBoolean()).isTrue();
        assertThat(verify("era-1.receipt").path("valid").asBoolean()).isTrue();
        JsonNode proof = verify("row.proof", "--head=" + root.resolve("audit.head"));
        assertThat(proof.at("/head/seq").asInt()).isEqualTo(576);
        assertThat(Bytes.fromHex(proof.path("valueHex").asText()).toUtf8()).contains("iota-301");
        JsonNode backup = verify("cluster.backup");
        assertThat(backup.path("seq").asInt()).isEqualTo(576);
        assertThat(backup.path("entries").asInt()).isEqualTo(997);
    }

    private JsonNode verify(String file, Object... options) {
        List<Object> words = new ArrayList<>(List.of("verify", "--config", genesis, "--json", root.resolve(file)));
        words.addAll(List.of(options));
        return Json.parse(run(words.toArray()));
    }

    /** The ledger has calls just within and just beyond the work limits, so code and tables must cost the same. */
    @Test
    @Tag("slow")
    void ledgerReplaysItsCostsAndUniqueIndexes() {
        JsonNode replay = Json.parse(
                run("ledger", "replay", ledger, "--genesis", genesis, "--service", jars, "--work-dir", root, "--json"));
        assertThat(replay.path("seq").asInt()).isEqualTo(CHECKPOINT);
        assertThat(replay.path("stateRoot").asText()).startsWith("eb4c6b7d");
        assertThat(resumedAuditSeq()).isEqualTo(CHECKPOINT);
    }

    private int resumedAuditSeq() {
        Path head = root.resolve("audit.head");
        return Json.parse(run("ledger", "verify", ledger, "--genesis", genesis, "--resume", head, "--json"))
                .required("seq")
                .asInt();
    }

    @Test
    @Tag("slow")
    void unpackedReplicaIsRefusedAsACopy() throws IOException {
        assumeTrue(Files.getFileStore(root).type().equals("ext4"));
        CommandRun replica = CommandRun.of("replica", "--dir", root.resolve("acme"), "--id", 0, "--service", jars);
        assertThat(replica.exit()).isEqualTo(Exit.USAGE);
        assertThat(replica.err()).contains("is a copy", "pbft confirm-move");
    }

    @Test
    @Tag("long")
    void clusterFinishesItsIndexAndContinuesWithItsGatewayAndObserver() throws Exception {
        ReleasedArchive.reserveFourPorts(30_100);
        for (int id = 0; id < FOUNDERS.size(); id++) {
            Path dir = root.resolve(FOUNDERS.get(id));
            run("confirm-move", "--accept-risks", dir.resolve("replica-" + id));
            replicas.startWithJars(dir, id, jars);
        }
        replicas.awaitEra(1);
        LatestRelease.activateByProposals(root);
        assertThat(Json.parse(run("config", "--dir", root.resolve("delta"), "--json"))
                        .at("/settings/disabledServices"))
                .map(JsonNode::asText)
                .containsExactlyInAnyOrder("zookeeper", "guest");
        assertRowsFromTheNewestDown();
        assertIndexesAreUnique();
        assertCosts();
        assertClerkMayOnlyIssue();
        assertGatewayRemembersItsKeys();

        LatestRelease.assertReplays(root.resolve("acme"), 0, genesis, "--service", jars);
        assertThat(resumedAuditSeq()).isGreaterThan(LAST_SEQ);
        try (ObserverProcess observer = new ObserverProcess()) {
            observer.useGeneratedToken(root.resolve("observer/token"));
            observer.start(root.resolve("observer"), genesis, "--from", ledger, "--service", jars);
            Eventually.holds(
                    "the observer continues its replay",
                    () -> observer.get("/status").path("replayedSeq").asInt() > LAST_SEQ);
        }
    }

    private void assertRowsFromTheNewestDown() throws IOException {
        List<String> expected = new ArrayList<>();
        for (int id = 300; id > 0; id--) {
            int document = id == 2 || id == 300 ? id - 1 : id;
            expected.add(id + " iota-" + id + " doc-" + document + " birch " + (id < 18 ? "minor" : "adult") + " iota");
        }
        expected.add("-7 größe #1 鍵 doc-clerk acme clerk of Köln");
        assertThat(shop("'Newest','limit':400").at("/result/rows"))
                .map(row ->
                        String.join(" ", row.valueStream().map(JsonNode::asText).toList()))
                .isEqualTo(expected);
        String cursor = recorded("page.json").at("/result/next").asText();
        assertThat(shop("'Newest','limit':2,'cursor':'" + cursor + "'").findValuesAsText("id"))
                .containsExactly("298", "297");
    }

    private void assertIndexesAreUnique() {
        Eventually.holds(
                "the build finishes",
                () -> shop("'WithDocument','document':'doc-1'").has("result"));
        assertThat(shop("'WithDocument','document':'doc-299'").findValuesAsText("id"))
                .containsExactly("299", "300");
        replicas.awaitAll(
                "the status counts two duplicate keys",
                status -> status.services().conditions().stream()
                        .anyMatch(found -> found.kind().equals(ServiceCondition.DUPLICATE_KEYS) && found.count() == 2));
        assertThat(code(shop(issue(400, "iota-17", "doc-400")))).isEqualTo("DUPLICATE_SERIAL");
        assertThat(code(shop(issue(400, "iota-400", "doc-5")))).isEqualTo("DUPLICATE_DOCUMENT");
    }

    private void assertCosts() {
        assertThat(shop("'Loop','size':4997048").path("result").asInt()).isEqualTo(4_997_048);
        assertThat(shop("'Loop','size':4997049").path("error").asText()).contains("exceeded its limit");
        assertThat(shop("'Fill','size':9894018").path("result").asInt()).isEqualTo(9_894_018);
        assertThat(shop("'Fill','size':9894019").path("error").asText()).contains("exceeded its limit");
    }

    private void assertClerkMayOnlyIssue() {
        assertThat(call("acme", 1, issue(400, "iota-400", "doc-400"))
                        .at("/result/issuer")
                        .asText())
                .isEqualTo("acme");
        assertThat(code(call("acme", 1, "'Get','id':400"))).isEqualTo("NOT_PERMITTED");
        assertThat(code(call("acme", 1, "'Revoke','id':400"))).isEqualTo("NOT_PERMITTED");
    }

    private void assertGatewayRemembersItsKeys() throws Exception {
        try (GatewayProcess gateway = new GatewayProcess()) {
            gateway.useGeneratedToken(root.resolve("birch/client-0/gateway/token"));
            gateway.start(
                    root.resolve("birch"), "--key-retention=36500d", "--passphrase-file", root.resolve("passphrase"));
            assertThat(post(gateway, "Revoke", "last-before-kill", "{'id':-8}")).isEqualTo(recorded("last.json"));
            assertThat(post(gateway, "Issue", "issue-301", company(301, "iota-301", "shop")))
                    .isEqualTo(recorded("issue-301.json"));
            assertThat(post(gateway, "Issue", "duplicate", company(302, "iota-17", "copy")))
                    .isEqualTo(recorded("duplicate.json"));
            // The answer INDEX_BUILDING did not use up this key.
            assertThat(post(gateway, "Issue", "building", company(303, "iota-303", "patient"))
                            .at("/result/label")
                            .asText())
                    .isEqualTo("patient of Köln");
        }
    }

    private static String company(int id, String serial, String name) {
        return "{'id':" + id + ",'serial':'" + serial + "','document':'doc-" + id
                + "','holder':{'type':'Company','name':'" + name + "','seat':{'city':'Köln','country':'DE'}}}";
    }

    private static JsonNode post(GatewayProcess gateway, String operation, String key, String body) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(
                        URI.create(gateway.url() + "/v1/services/certs/operations/" + operation))
                .headers("Authorization", gateway.bearer(), "Content-Type", "application/json", "Idempotency-Key", key)
                .POST(BodyPublishers.ofString(body.replace('\'', '"')))
                .build();
        return Json.parse(
                OutputScenario.HTTP.send(request, BodyHandlers.ofString()).body());
    }

    private JsonNode recorded(String file) throws IOException {
        return Json.parse(Files.readString(root.resolve(file)));
    }

    private static String issue(int id, String serial, String document) {
        return "'Issue','id':" + id + ",'serial':'" + serial + "','document':'" + document
                + "','holder':{'type':'Person','name':'new','age':1}";
    }

    private static String code(JsonNode answer) {
        return answer.required("code").asText();
    }

    private JsonNode shop(String typeAndFields) {
        return call("birch", 0, typeAndFields);
    }

    /** Returns the outcome of an operation, whose JSON has single quotes. */
    private JsonNode call(String organization, int client, String typeAndFields) {
        String operation = ("{'type':" + typeAndFields + "}").replace('\'', '"');
        Path dir = root.resolve(organization);
        CommandRun call = CommandRun.of(
                "call", "--dir", dir, "--client", client, "--service=certs", "--timeout=120", "--json", operation);
        assertThat(call.out()).as(call.err()).isNotEmpty();
        return Json.parse(call.out());
    }
}
