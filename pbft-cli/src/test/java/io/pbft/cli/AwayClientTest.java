package io.pbft.cli;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.net.FreePorts;
import io.pbft.support.text.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests clients whose {@code cluster.json} predates the replacement of more than f replicas. */
class AwayClientTest {
    private static final Bytes KEY = Bytes.utf8("key");

    @TempDir
    private Path temp;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private ClusterConfig start(ClusterDirectory folder, int clients) {
        ClusterConfig first =
                folder.create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), clients));
        for (int id = 0; id < 4; id++) {
            replicas.startWith(first, folder.path(), id);
        }
        replicas.awaitEra(0);
        return first;
    }

    /** A client whose configuration has the new key rejects a plan signed with the old key. */
    @Test
    void keptPendingPlanIsSignedWithTheNewKey() throws IOException {
        Path dir = temp.resolve("cluster");
        ClusterDirectory folder = new ClusterDirectory(dir);
        ClusterConfig old = start(folder, 1);
        int port = FreePorts.reserveOn("127.0.0.1", 1).get(0);
        run("member", "add", "--dir", dir, "--host", "127.0.0.1", "--port", port);
        String reviewed = Json.parse(
                        CommandRun.of("config", "--dir", dir, "--json").out())
                .at("/pending/id")
                .asText();
        run("key", "rotate", "--dir", dir, "admin-0", "--keep-pending", reviewed);
        ClusterConfig given = ClusterConfig.read(dir.resolve("cluster.json"), new Ed25519());
        assertThat(given.era().number()).isZero();
        assertThat(given.administrators().keys())
                .isNotEqualTo(old.administrators().keys());
        replicas.start(dir, 4, new KvStateMachine());
        try (PbftClient client =
                PbftClient.connect(given, 0, folder.clientDirectory(0).resolve(ClientConfig.KEY_FILE))) {
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            while (client.cluster().era().number() == 0) {
                assertThat(System.nanoTime()).isLessThan(deadline);
                new KvClient(client).increment(KEY, 1);
            }
            assertThat(client.cluster().replicas()).hasSize(5);
        }
        assertThat(CommandRun.of("upgrade", "status", "--dir", outdatedCopy(dir, given, "status"))
                        .out())
                .containsPattern("(?m)^4 ");
        Path operator = outdatedCopy(dir, given, "activation");
        assertThat(CommandRun.of("upgrade", "activate", "--dir", operator, "--service", "bank=2")
                        .err())
                .contains("replica 4");
    }

    private Path outdatedCopy(Path dir, ClusterConfig config, String name) throws IOException {
        Path copy = temp.resolve(name);
        Files.copy(
                dir.resolve("admin-0/key.pem"),
                Files.createDirectories(copy.resolve("admin-0")).resolve("key.pem"));
        Files.writeString(copy.resolve("cluster.json"), config.toJson());
        return copy;
    }

    /** To an outdated client, a replica with a rotated key is equivalent to a replaced replica. */
    @Test
    void outdatedClientFindsTheClusterThroughOneKnownReplica() {
        Path dir = temp.resolve("cluster");
        ClusterDirectory folder = new ClusterDirectory(dir);
        ClusterConfig old = start(folder, 2);
        Path key0 = folder.clientDirectory(0).resolve(ClientConfig.KEY_FILE);
        Path key1 = folder.clientDirectory(1).resolve(ClientConfig.KEY_FILE);
        try (PbftClient there = PbftClient.connect(old, 0, key0)) {
            KvClient kv = new KvClient(there);
            for (int id = 1; id < 4; id++) {
                run("key", "rotate", "--dir", dir, "replica-" + id);
                replicas.awaitEra(id);
                // The outdated clients do not have the key that signs the next change either.
                run("key", "rotate", "--dir", dir, "admin-0");
                assertThat(kv.increment(KEY, 1)).isEqualTo(id);
            }
            // The client discovers the latest era from a reply of that era.
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            while (!there.cluster().era().equals(folder.readNewestConfig().era())) {
                assertThat(System.nanoTime()).isLessThan(deadline);
                KvClient.await(kv.getAsync(KEY, ReadMode.ORDERED));
            }
            assertThat(there.cluster().replicas())
                    .isEqualTo(folder.readNewestConfig().replicas());
        }
        try (PbftClient away = PbftClient.connect(old, 1, key1)) {
            assertThat(new KvClient(away).increment(KEY, 1)).isEqualTo(4);
            assertThat(away.cluster().replicas())
                    .isEqualTo(folder.readNewestConfig().replicas());
            assertThat(away.cluster().administrators().keys())
                    .as("the signers of the last reconfiguration")
                    .doesNotContainAnyElementsOf(old.administrators().keys());
        }
    }
}
