package io.pbft.gateway;

import static io.pbft.gateway.GatewayFixture.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.client.Certificate;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.admin.AdminClient;
import io.pbft.crypto.Bytes;
import io.pbft.gateway.testing.Caller;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.ProtocolParameters;
import io.pbft.protocol.Rights;
import io.pbft.protocol.membership.OwnRights;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Command;
import io.pbft.protocol.service.Page;
import io.pbft.protocol.service.Query;
import io.pbft.protocol.service.Rejection;
import io.pbft.protocol.service.Traced;
import io.pbft.protocol.service.TypedOperations;
import io.pbft.replica.ledger.HeadFrames;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.TypedService;
import io.pbft.replica.table.Index;
import io.pbft.replica.table.Table;
import io.pbft.support.CliException;
import io.pbft.support.text.Json;
import io.pbft.testing.TestCluster;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs a gateway in front of four replicas with a ledger and a pinned jar, and sends its requests without a token. */
@Tag("slow")
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class PublicGatewayTest {
    private static final Rights READ_ONLY = new Rights(true, List.of());
    private static final List<String> OPERATIONS = List.of("shop/Get", "shop/Refuse", "shop/Spin", "shop/Put");
    private static final Rights PUBLIC = READ_ONLY.withOperations(OPERATIONS);
    private static final int OUTSIDERS = 1;
    private static final int READER = 2;
    private static final int WRITER = 3;
    private static final String GET = "{\"type\":\"Get\",\"id\":\"gold + ü\"}";
    private static final String SECRET = "{\"type\":\"Secret\"}";
    private static TestCluster cluster;

    public static final class Shop extends TypedService {
        record Item(String id, int price) {}

        record Put(Item item) implements Command<Item> {}

        record Get(String id) implements Query<Item> {}

        record Refuse(String code) implements Query<Item> {}

        record Spin(int rounds) implements Query<Long> {}

        record Secret() implements Query<String> {}

        record Note(int id, List<Integer> values) {}

        record AddNotes(int rows, int values) implements Command<Integer> {}

        record ListNotes(Optional<String> cursor) implements Query<Page<Note>> {}

        private static final Index<Note> BY_SIZE =
                Index.of("size", Integer.class, note -> note.values().size());
        private static final Table<Integer, Note> NOTES =
                Table.of("notes", Note.class, Integer.class, Note::id, BY_SIZE);
        private static final Table<String, Item> ITEMS = Table.of("items", Item.class, String.class, Item::id);

        public Shop() {
            super("shop", ITEMS, NOTES);
            onCommand(AddNotes.class, (add, tx) -> {
                for (int id = 0; id < add.rows(); id++) {
                    NOTES.put(tx, new Note(id, Collections.nCopies(add.values(), 1)));
                }
                return add.rows();
            });
            onQuery(ListNotes.class, (list, view) -> NOTES.rowsBy(BY_SIZE).page(view, list.cursor(), 1_000));
            onCommand(Put.class, (put, tx) -> ITEMS.put(tx, put.item()));
            onQuery(Get.class, (get, view) -> ITEMS.require(view, get.id()));
            onQuery(Secret.class, (secret, view) -> "swordfish");
            onQuery(Refuse.class, (refuse, view) -> {
                throw new Rejection(refuse.code(), "as requested");
            });
            onQuery(Spin.class, (spin, view) -> {
                long sum = 0;
                for (int i = 0; i < spin.rounds(); i++) {
                    sum = sum * 31 + i;
                }
                return sum;
            });
        }
    }

    @TempDir
    Path data;

    private Gateway gateway;

    @BeforeAll
    static void startCluster() {
        cluster = TestCluster.ofJars(PinnedJar.ofClass("shop", 1, Shop.class))
                .withParameters(
                        ProtocolParameters.NEW_CLUSTER.toBuilder().ledger(1).build())
                .withRights(OUTSIDERS, PUBLIC)
                .withRights(READER, READ_ONLY)
                .withRights(WRITER, Rights.ALL.withOperations(OPERATIONS))
                .start();
        setPrice(1);
    }

    @AfterAll
    static void stopCluster() {
        cluster.close();
    }

    @AfterEach
    void stop() {
        if (gateway != null) {
            gateway.close();
        }
    }

    private static long setPrice(int price) {
        Bytes put = TypedOperations.encode(new Shop.Put(new Shop.Item("gold + ü", price)));
        return cluster.client(0).call(Payloads.prefix("shop").concat(put)).seq();
    }

    private static void setRights(Rights rights) {
        try (AdminClient admin = AdminClient.fromDirectory(cluster.directory())) {
            admin.setRights(OUTSIDERS, rights);
        }
    }

    private void start(int client, boolean isPublic) throws IOException {
        gateway = new Gateway(
                cluster.clientConfig(client).withDeadline(Duration.ofSeconds(100)),
                new Access(
                        GatewayFixture.LOOPBACK,
                        Optional.empty(),
                        GatewayFixture.TOKEN,
                        List.of("shop.example"),
                        isPublic),
                new Gateway.Settings(
                        cluster.directory().resolve("cluster.json"),
                        data,
                        Duration.ofDays(1),
                        Optional.empty(),
                        Optional.empty(),
                        Duration.ofSeconds(150)));
    }

    private HttpRequest.Builder request(String path) {
        return HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + gateway.port() + path));
    }

    private HttpRequest.Builder query(String json) {
        return request("/v1/services/shop/queries?request=" + URLEncoder.encode(json, UTF_8));
    }

    private HttpRequest.Builder post(String path, Bytes body) {
        return request(path)
                .header("Content-Type", GatewayFixture.BINARY)
                .POST(HttpRequest.BodyPublishers.ofByteArray(body.toByteArray()));
    }

    private static CompletableFuture<HttpResponse<String>> submit(HttpRequest.Builder request) {
        return Caller.send(request, HttpResponse.BodyHandlers.ofString());
    }

    private static HttpResponse<String> send(HttpRequest.Builder request) {
        return submit(request).join();
    }

    private static String statusAndCaching(HttpRequest.Builder request) {
        HttpResponse<String> response = send(request);
        return response.statusCode() + " "
                + response.headers().firstValue("Cache-Control").orElseThrow();
    }

    private static Certificate verified(HttpResponse<String> response) throws IOException {
        JsonNode answer = Json.parse(response.body());
        assertThat(answer.has("certificate")).as(response.body()).isTrue();
        Certificate certificate =
                Certificate.decode(Bytes.wrap(answer.get("certificate").binaryValue()));
        assertThat(certificate.verify(cluster.config()).valid()).isTrue();
        assertThat(answer.get("timeMillis").asLong()).isEqualTo(certificate.timeMillis());
        assertThat(answer.has("seq")).isFalse();
        return certificate;
    }

    @Test
    void certifiedAnswersReflectTheLastWriteAndOrderNothing() throws IOException {
        long entries = entriesAfterWrite(6);
        start(OUTSIDERS, true);
        // The gateway is idle until the next checkpoint, and a client usually probes a new session after such a pause.
        assertThat(entriesAfterWrite(7)).isEqualTo(entries + 1);

        List<CompletableFuture<HttpResponse<String>>> answers = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            answers.add(submit(query(GET)));
            answers.add(submit(post("/v1/services/shop/queries?certified=true", Bytes.utf8(GET))));
        }
        for (CompletableFuture<HttpResponse<String>> answer : answers) {
            Certificate certificate = verified(answer.join());
            assertThat(answer.join().body()).contains("\"result\":{\"id\":\"gold + ü\",\"price\":7}");
            assertThat(certificate.operation())
                    .isEqualTo(Payloads.prefix("shop").concat(Bytes.utf8(GET)));
            assertThat(certificate.client()).isEqualTo(OUTSIDERS);
        }
        HttpResponse<String> command = send(query("{\"type\":\"Put\",\"item\":{\"id\":\"a\",\"price\":0}}"));
        assertThat(command.body()).contains(Rejection.NOT_A_QUERY);
        assertThat(verified(command).outcome()).isEqualTo(Outcome.FAILED);
        assertThat(send(request("/v1/eras")).body()).contains("\"toEra\":0");

        assertThat(entriesAfterWrite(8)).isEqualTo(entries + 2);
        assertThat(data).isEmptyDirectory();
    }

    /** Returns the number of ledger entries up to a new write, which follows everything that was ordered before it. */
    private static long entriesAfterWrite(int price) {
        long seq = setPrice(price);
        await(
                "the ledger has the write",
                () -> ledgerHead().filter(head -> head.seq() >= seq).isPresent());
        return HeadFrames.tree(ledgerHead().orElseThrow()).size();
    }

    private static Optional<CheckpointCertificate> ledgerHead() {
        Path file = ReplicaFolder.of(cluster.directory(), 0).ledger().resolve("head");
        try {
            return Files.exists(file) ? HeadFrames.decode(Bytes.wrap(Files.readAllBytes(file))) : Optional.empty();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void certifiedPageEndsBeforeItsStepLimit() throws IOException {
        PbftClient client = cluster.client(0);
        Bytes shop = Payloads.prefix("shop");
        client.call(shop.concat(TypedOperations.encode(new Shop.AddNotes(1_000, 0))));
        client.call(shop.concat(TypedOperations.encode(new Shop.AddNotes(40, 300))));
        int rows = 0;
        Optional<String> cursor = Optional.empty();
        do {
            Bytes list = shop.concat(TypedOperations.encode(new Shop.ListNotes(cursor)));
            JsonNode page =
                    Json.parse(client.query(list, ReadMode.CERTIFIED).result().toUtf8());
            rows += page.get("rows").size();
            cursor = Optional.ofNullable(page.path("next").textValue());
        } while (cursor.isPresent());
        assertThat(rows).isEqualTo(1_000);
    }

    @Test
    void callerCannotReadOrReplaceTheBindingOfTheLog() throws IOException {
        start(WRITER, false);
        for (String path : List.of("/v1/operations", "/v1/queries")) {
            for (Bytes body : List.of(LogBinding.NONE.encode(), LogBinding.QUERY)) {
                assertThat(statusAndCaching(post(path, body).header("Authorization", GatewayFixture.BEARER)))
                        .isEqualTo("403 no-store");
            }
        }
    }

    @Test
    void gatewayWithATokenCertifiesAnyQueryAndLetsNoCacheStoreIt() throws IOException {
        start(READER, false);
        assertThat(statusAndCaching(query(SECRET))).isEqualTo("401 no-store");
        assertThat(statusAndCaching(request("/v1/eras"))).isEqualTo("401 no-store");
        HttpRequest.Builder authorized = query(SECRET).header("Authorization", GatewayFixture.BEARER);
        assertThat(verified(send(authorized)).result().toUtf8()).isEqualTo("\"swordfish\"");
        assertThat(statusAndCaching(authorized)).isEqualTo("200 no-store");
        assertThat(statusAndCaching(authorized.header("Origin", "https://a.example")))
                .isEqualTo("403 no-store");
        assertThat(verified(Caller.post(gateway.port(), "shop/queries/Secret?certified=true", "{}")
                                .join())
                        .outcome())
                .isEqualTo(Outcome.EXECUTED);
        for (String path : List.of("shop/operations?certified=true", "shop/queries?certified=true&receipt=true")) {
            assertThat(Caller.post(gateway.port(), path, GET).join().statusCode())
                    .isEqualTo(400);
        }
    }

    @Test
    void startNeedsAReadOnlyClientThatIsLimitedToOperations() {
        Map.of(0, "may write", WRITER, "may write", READER, "may call every query")
                .forEach((client, reason) -> assertThatThrownBy(() -> start(client, true))
                        .isInstanceOf(CliException.class)
                        .hasMessageContaining("client " + client + " " + reason));
    }

    @Test
    void laterPermissionsCanWithdrawAQueryButPublishNone() throws IOException {
        start(OUTSIDERS, true);
        try {
            setRights(Rights.ALL);
            Bytes secret = Payloads.prefix("shop").concat(Bytes.utf8(SECRET));
            for (String json : List.of(
                    SECRET,
                    "{\"type\":\"Get\",\"type\":\"Secret\"}",
                    "{\"type\":\"Secret\",\"type\":\"Get\"}",
                    "{\"type\":\"Get\",\"t\\u0079pe\":\"Secret\"}",
                    "{\"type\":\"S\\u0065cret\"}",
                    "{\"a\":{\"type\":\"Get\"},\"type\":\"Secret\"}",
                    "{\"type\":[\"Get\"]}",
                    "{\"type\":null}",
                    "null",
                    "",
                    GET + SECRET)) {
                assertThat(statusAndCaching(query(json))).as(json).isEqualTo("403 no-store");
            }
            Bytes traced = new Traced(Map.of("type", "Get"), secret).encode();
            for (Bytes body : List.of(secret, Bundle.of(List.of(secret)), traced, OwnRights.QUERY, Bytes.utf8(GET))) {
                assertThat(statusAndCaching(post("/v1/queries?certified=true", body)))
                        .isEqualTo("403 no-store");
                assertThat(statusAndCaching(post("/v1/services/other/queries?certified=true", body)))
                        .isEqualTo("403 no-store");
            }
            assertThat(statusAndCaching(post("/v1/services/shop/queries/Get?certified=true", Bytes.utf8(SECRET))))
                    .isEqualTo("403 no-store");
            assertThat(send(query(GET.replace("Get", "G\\u0065t"))).statusCode())
                    .isEqualTo(200);

            for (String path : List.of("operations", "queries", "queries?receipt=true", "queries?certified=false")) {
                HttpRequest.Builder ordered = post("/v1/services/shop/" + path, Bytes.utf8(GET));
                assertThat(statusAndCaching(ordered.header("Authorization", GatewayFixture.BEARER)))
                        .isEqualTo("403 no-store");
            }
            assertThat(statusAndCaching(request("/v1/services/shop/events"))).isEqualTo("403 no-store");

            setRights(READ_ONLY.withOperations(List.of("shop/Spin")));
            assertThat(send(query(GET)).body()).contains(Rejection.NOT_PERMITTED);
            assertThat(statusAndCaching(query(GET))).isEqualTo("422 no-store");
        } finally {
            setRights(PUBLIC);
        }
    }

    @Test
    void onlyLastingAnswersOfTheVerifiersEraAreCacheable() throws IOException {
        start(OUTSIDERS, true);
        assertThat(statusAndCaching(query(GET))).isEqualTo("200 public, max-age=10");
        assertThat(statusAndCaching(query(GET.replace("gold", "lead")))).isEqualTo("422 public, max-age=10");
        String refuse = "{\"type\":\"Refuse\",\"code\":\"%s\"}";
        assertThat(statusAndCaching(query(refuse.formatted("INDEX_BUILDING")))).isEqualTo("422 no-store");
        assertThat(statusAndCaching(query(refuse.formatted("SUSPENDED_BY_REPAIR"))))
                .isEqualTo("503 no-store");
        assertThat(statusAndCaching(request(query(GET).build().uri().getRawPath() + "?fromEra=1&"
                        + query(GET).build().uri().getRawQuery())))
                .isEqualTo("200 no-store");
        assertThat(statusAndCaching(post("/v1/services/shop/queries?certified=true", Bytes.utf8(GET))))
                .isEqualTo("200 no-store");
        assertThat(statusAndCaching(request("/v1/services/shop/queries"))).isEqualTo("400 no-store");
        assertThat(statusAndCaching(request("/v1/eras"))).isEqualTo("200 no-store");
    }

    @Test
    void anyOriginMayQueryButTheHostAndTheMetricsAreChecked() throws IOException {
        start(OUTSIDERS, true);
        for (String json : List.of(GET, SECRET)) {
            assertThat(send(query(json).header("Origin", "https://a.example"))
                            .headers()
                            .allValues("Access-Control-Allow-Origin"))
                    .containsExactly("*");
        }
        HttpResponse<String> preflight = send(request("/v1/services/shop/queries?certified=true")
                .method("OPTIONS", HttpRequest.BodyPublishers.noBody())
                .headers("Origin", "https://a.example", "Access-Control-Request-Method", "POST"));
        assertThat(preflight.statusCode()).isEqualTo(204);
        assertThat(preflight.headers().map())
                .containsEntry("access-control-allow-origin", List.of("*"))
                .containsEntry("access-control-allow-headers", List.of("Content-Type"));

        assertThat(statusForHost("shop.example")).isEqualTo("200");
        assertThat(statusForHost("rebound.example")).isEqualTo("403");
        assertThat(send(request("/metrics")).statusCode()).isEqualTo(401);
        HttpRequest.Builder metrics = request("/metrics").header("Authorization", GatewayFixture.BEARER);
        assertThat(send(metrics).body()).contains("pbft_gateway_responses_total");
        assertThat(send(metrics.header("Origin", "https://a.example")).statusCode())
                .isEqualTo(403);
        assertThat(send(request("/health/ready")).statusCode()).isEqualTo(200);
    }

    private String statusForHost(String host) throws IOException {
        try (Socket socket = new Socket(GatewayFixture.LOOPBACK.getAddress(), gateway.port())) {
            String head = "GET /v1/eras HTTP/1.1\r\nHost: " + host + "\r\n\r\n";
            socket.getOutputStream().write(head.getBytes(StandardCharsets.US_ASCII));
            return GatewayFixture.status(socket);
        }
    }

    /** Every answer needs the primary, which would stop answering a client whose queries ran up to the jar's own limit. */
    @Test
    void floodOfExpensiveQueriesIsAnsweredOrRefusedWithOneBackupStopped() throws IOException {
        start(OUTSIDERS, true);
        String endless = "{\"type\":\"Spin\",\"rounds\":2000000000}";
        int excess = 20;
        List<CompletableFuture<HttpResponse<String>>> flood = new ArrayList<>();
        cluster.stop(3);
        try {
            // Without a quorum, no query can finish, so the refusals cannot have waited for the cluster.
            cluster.pause(2);
            for (int i = 0; i < PublicQueries.WAITING_MAX + excess; i++) {
                flood.add(submit(query(endless)));
            }
            await(
                    "the excess is refused",
                    () -> flood.stream().filter(CompletableFuture::isDone).count() >= excess);
            assertThat(flood.stream().filter(CompletableFuture::isDone).map(CompletableFuture::join))
                    .hasSize(excess)
                    .allMatch(refused -> refused.statusCode() == 429
                            && refused.headers().firstValue("Retry-After").isPresent());
            flood.removeIf(CompletableFuture::isDone);
            cluster.resume(2);

            setPrice(9);
            for (CompletableFuture<HttpResponse<String>> answer : flood) {
                assertThat(verified(answer.join()).result().toUtf8()).contains("steps");
            }
            assertThat(verified(send(query(GET))).result().toUtf8()).contains("\"price\":9");
        } finally {
            cluster.resume(2);
            cluster.restart(3);
        }
    }
}
