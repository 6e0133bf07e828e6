package io.pbft.cli.gateway;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.ClusterFixture;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.cli.TestToken;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.client.ClientConfig;
import io.pbft.client.Receipt;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import io.pbft.gateway.Access;
import io.pbft.gateway.Gateway;
import io.pbft.gateway.KeyInheritance;
import io.pbft.gateway.KeyInheritance.Choice;
import io.pbft.gateway.SegmentLog;
import io.pbft.gateway.testing.Caller;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.Outcome;
import io.pbft.protocol.Predecessor;
import io.pbft.protocol.ReplyLeaf;
import io.pbft.protocol.membership.RecoveredBatches;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.CheckpointCertificate;
import io.pbft.protocol.message.Signed;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Moves a gateway's directory to the clusters that replace its first one. */
@Tag("slow")
@Timeout(value = 240, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class KeyInheritanceTest {
    private static final Duration DAY = Duration.ofDays(1);
    private static final Signature UNCHECKED = Signature.copyOf(new byte[Signature.SIZE], 0, Signature.SIZE);

    @TempDir
    private Path root;

    @TempDir
    private Path data;

    private ShopCluster cluster;
    private Gateway gateway;
    private Optional<String> replaced = Optional.empty();

    @AfterEach
    void stopAll() {
        stop();
        if (cluster != null) {
            cluster.close();
        }
    }

    private void stop() {
        if (gateway != null) {
            gateway.close();
            gateway = null;
        }
    }

    private void start(Path directory, ClientConfig client, Path keys, Optional<Choice> choice) throws IOException {
        stop();
        gateway = new Gateway(
                client.withDeadline(Duration.ofSeconds(100)),
                new Access(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        Optional.empty(),
                        TestToken.TOKEN,
                        List.of()),
                new Gateway.Settings(directory.resolve("cluster.json"), keys, DAY, choice, replaced, DAY));
    }

    private void start(Path keys) throws IOException {
        start(cluster.shop, cluster.client(), keys, Optional.empty());
    }

    private JsonNode post(String path, String body, String key) {
        return Json.parse(Caller.post(gateway.port(), path, body, "Idempotency-Key", key)
                .join()
                .body());
    }

    private JsonNode pay(int payment) {
        return post("count/operations", "" + payment, "payment-" + payment);
    }

    private int executions(int payment) {
        return post("count/queries", "[" + payment + "]", "ignored")
                .get("result")
                .asInt();
    }

    /** Returns the name of the log that the gateway would have to replace. */
    private String assertRefusedByTheCluster() {
        String error = gateway.failure().handle((_, e) -> e.getMessage()).join();
        assertThat(error).contains("--replace-log ");
        return error.substring(error.lastIndexOf(' ') + 1);
    }

    private Path backUp(String name) {
        run("backup", "--dir", cluster.acme, "--id", 0, root.resolve(name));
        return root.resolve(name);
    }

    @Test
    void successorsRepeatInheritedAnswersAndNeverExecuteTheOtherKeys() throws IOException {
        cluster = new ShopCluster(root);
        ClusterConfig first = cluster.client().cluster();
        start(data);
        JsonNode inherited = pay(1);
        Path backup = backUp("first");
        assertThat(pay(2).get("outcome").asText()).isEqualTo("executed");
        cluster.services.gate = new CompletableFuture<>();
        var unused = Caller.post(gateway.port(), "count/operations", "3", "Idempotency-Key", "payment-3");
        Eventually.holds("a replica has the payment", () -> cluster.services.gate.getNumberOfDependents() > 0);
        stop();
        Path skipped = root.resolve("skipped");
        ShopCluster.copy(data, skipped);

        cluster = cluster.succeed(root.resolve("second"), backup);
        Path forgotten = Files.createDirectory(root.resolve("forgotten"));
        assertThatThrownBy(() -> start(forgotten)).hasMessageContaining("--earlier-keys none");
        assertThat(forgotten).isEmptyDirectory();
        start(cluster.shop, cluster.client(), forgotten, Optional.of(Choice.NONE));
        start(forgotten);
        assertRefusedByTheCluster();

        start(data);
        assertThat(pay(1)).isEqualTo(inherited);
        JsonNode withReceipt = post("count/operations?receipt=true", "1", "payment-1");
        assertThat(Receipt.decode(Bytes.wrap(withReceipt.get("receipt").binaryValue()))
                        .verify(first)
                        .valid())
                .isTrue();
        assertThat(withReceipt.get("erasError").asText())
                .contains(first.clusterId().toHex());
        List<JsonNode> unknown = List.of(pay(2), pay(3));
        assertThat(unknown).allMatch(answer -> answer.get("outcome").asText().equals("unknown"));
        assertThat(post("count/operations", "9", "payment-2").get("error").asText())
                .contains("different body");
        JsonNode second = pay(4);
        backup = backUp("second.backup");
        pay(5);
        stop();

        // The gateway first runs in a later era, whose configuration does not name the predecessor.
        cluster = cluster.succeed(root.resolve("third"), backup);
        cluster.pass("params set eventBytesMax=2097152");
        ClusterConfig later = cluster.awaitEra(1);
        Files.move(cluster.shop.resolve("cluster.json"), cluster.shop.resolve("cluster.era-0.json"));
        Files.writeString(cluster.shop.resolve("cluster.json"), later.toJson());
        for (int restart = 0; restart < 2; restart++) {
            start(data);
            assertThat(List.of(pay(1), pay(4))).containsExactly(inherited, second);
            assertThat(List.of(pay(2), pay(3))).isEqualTo(unknown);
            assertThat(pay(5).get("error").asText()).contains("may lack it");
        }

        // These keys missed the second cluster. Their sequence numbers are low, but prove nothing here.
        assertThatThrownBy(() -> start(skipped)).hasMessageContaining("different cluster or client");
        start(cluster.shop, cluster.client(), skipped, Optional.of(Choice.ADOPT));
        assertThat(pay(2).get("outcome").asText()).isEqualTo("unknown");
        assertThat(Stream.of(1, 2, 3, 4, 5).map(this::executions)).containsExactly(1, 0, 0, 1, 0);
    }

    private static Receipt receipt(long seq, long... views) {
        List<Receipt.Signatory> signatories = LongStream.of(views)
                .mapToObj(view -> new Receipt.Signatory(0, view, UNCHECKED))
                .toList();
        return new Receipt(
                Digest.ZERO,
                new ReplyLeaf(1, 1, 1, seq, 0, Digest.ZERO, Outcome.EXECUTED, Digest.ZERO),
                Bytes.EMPTY,
                Bytes.EMPTY,
                List.of(new Receipt.Tree(1, 0, List.of(), signatories)));
    }

    @Test
    void recoveredBatchesKeepTheirAnswersUnlessALaterViewMayHaveReplacedThem() {
        RecoveredBatches journal = new RecoveredBatches(
                List.of(new RecoveredBatches.Summary(66, Digest.ZERO, 1)), List.of(), List.of(), 3);
        CheckpointCertificate checkpoint = new CheckpointCertificate(
                64, Digest.ZERO, List.of(new Signed<>(new Checkpoint(64, Digest.ZERO, 0), UNCHECKED)));
        Predecessor old = new Predecessor(Digest.ZERO, checkpoint, 0, Digest.ZERO, List.of(), journal);
        Predicate<Receipt> inherited = new KeyInheritance(Optional.of(old), root, Optional.empty(), Optional.empty())
                .inheritedReceipts(data, KeyInheritance.owner(Digest.ZERO, 1), 1);

        assertThat(inherited)
                .accepts(receipt(64, 4, 4), receipt(66, 2, 3))
                .rejects(receipt(67, 3, 3), receipt(66, 3, 4));
    }

    @Test
    void keysOfRelease050KeepTheirOwnerAndCanBeAdopted() throws IOException {
        try (InputStream released = ReleasedArchive.open("version-5.keys")) {
            Files.copy(released, data.resolve("0".repeat(18) + ".keys"));
        }
        String clusterId = "895657893cd22c1f051479ded0249fb2818d57b054a1a12f706266746f726703";
        try (SegmentLog log = new SegmentLog(data, () -> Digest.ZERO, DAY, () -> 0, (record, at) -> {})) {
            assertThat(log.owner()).isEqualTo(KeyInheritance.owner(Digest.fromHex(clusterId), 0));
        }
        ClusterFixture.create(root, 1);
        start(root, ClientConfig.fromDirectory(root, 0), data, Optional.of(Choice.ADOPT));
        String transfer = "{\"type\":\"Transfer\",\"id\":\"delta5-17\",\"to\":\"birch\"}";
        assertThat(post("registry/operations", transfer, "order-17")
                        .get("error")
                        .asText())
                .contains(clusterId);
    }

    @Test
    void gatewayOfARestoredClusterRefusesAnEmptyDirectoryWhileRetriesCanArrive() throws IOException {
        cluster = new ShopCluster(root);
        start(data);
        pay(1);
        Path restored = root.resolve("restored");
        Path config = cluster.acme.resolve("cluster.json");
        run("restore", "--accept-risks", "--config", config, "--dir", restored, backUp("backup"));
        ClientConfig client = ClientConfig.fromDirectory(restored, 0);
        Path empty = Files.createDirectory(root.resolve("empty"));

        assertThatThrownBy(() -> start(restored, client, empty, Optional.empty()))
                .hasMessageContaining("--earlier-keys none");
        Files.writeString(restored.resolve("client-0/restored"), Instant.now().minus(Duration.ofDays(32)) + "\r\n");
        cluster.close();
        Replicas replicas = new Replicas();
        try {
            replicas.startFour(restored, () -> cluster.services.create().with("agenda", new Agenda().create()));
            ClientConfig shop = ClientConfig.fromDirectory(restored, 1);
            start(restored, client, empty, Optional.empty());
            start(restored, shop, Files.createDirectory(root.resolve("new")), Optional.of(Choice.NONE));
            String bound = assertRefusedByTheCluster();
            start(restored, shop, data, Optional.of(Choice.ADOPT));
            assertThat(pay(2).get("outcome").asText()).isEqualTo("executed");

            replaced = Optional.of(bound);
            start(restored, shop, root.resolve("new"), Optional.empty());
            Eventually.holds(
                    "the new log takes over",
                    () -> pay(3).get("outcome").asText().equals("executed"));
        } finally {
            replicas.stopAll();
        }
    }

    /** A restored cluster has no link to the old one. No replica runs, because no retry may be sent. */
    @Test
    void otherClusterOrClientTakesOverKeysOnlyOnRequest() throws IOException {
        cluster = new ShopCluster(root);
        start(data);
        pay(1);
        stop();
        cluster.close();
        Path restored = root.resolve("restored");
        ClusterFixture.create(restored, 2);
        for (int id : List.of(1, 0)) {
            ClientConfig client = ClientConfig.fromDirectory(restored, id);
            assertThatThrownBy(() -> start(restored, client, data, Optional.of(Choice.NONE)))
                    .hasMessageContaining("--earlier-keys adopt");
            start(restored, client, data, Optional.of(Choice.ADOPT));
            start(restored, client, data, Optional.empty());
            assertThat(pay(1).get("error").asText()).contains("may lack it");
        }
        Path empty = Files.createDirectory(root.resolve("empty"));
        assertThatThrownBy(() ->
                        start(restored, ClientConfig.fromDirectory(restored, 0), empty, Optional.of(Choice.ADOPT)))
                .hasMessageContaining("has no idempotency keys");
    }
}
