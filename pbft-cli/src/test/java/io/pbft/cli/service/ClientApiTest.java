package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.Replicas;
import io.pbft.client.ClientConfig;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.admin.AdminClient;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.service.Service;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.service.JarStore;
import io.pbft.replica.service.PinnedJar;
import io.pbft.replica.service.Services;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Calls the methods of the Java clients that no command uses. */
@Tag("slow")
class ClientApiTest {
    @TempDir
    private static Path temp;

    private static final Replicas REPLICAS = new Replicas();
    private static PinnedJar jar;
    private static PbftClient client;

    @BeforeAll
    static void start(@TempDir Path jars) throws IOException {
        jar = PinnedJar.read(TestJars.pinned(jars, 1, "one"));
        NewCluster.local(4).in(temp);
        REPLICAS.startFour(temp, () -> Services.of(new KvStateMachine()).withJars(JarStore.of(jars)));
        client = PbftClient.connect(ClientConfig.fromDirectory(temp, 0));
    }

    @AfterAll
    static void stop() {
        client.close();
        REPLICAS.stopAll();
    }

    @Test
    void retiredServiceRejectsCalls() {
        Bytes call = Service.prefix("echo").concat(Bytes.utf8("hello"));
        try (AdminClient admin = AdminClient.fromDirectory(temp)) {
            admin.activateJar(jar.version());
            assertThat(admin.activeJars()).containsExactly(jar.version());
            PbftClient.await(client.submit(call));
            admin.retireService("echo");
            assertThatThrownBy(() -> PbftClient.await(client.submit(call))).hasMessageContaining("echo was retired");
        }
    }

    @Test
    void asynchronousDeleteReportsWhetherTheKeyExisted() {
        KvClient kv = new KvClient(client);
        Bytes key = Bytes.utf8("deleted");
        kv.put(key, key);
        assertThat(kv.deleteAsync(key).join().value()).isTrue();
        assertThat(kv.deleteAsync(key).join().value()).isFalse();
    }

    @Test
    void asynchronousScanReturnsThePagesOfAPrefix() {
        KvClient kv = new KvClient(client);
        List.of("a", "b/1", "b/2", "b/3", "c").forEach(key -> kv.put(Bytes.utf8(key), Bytes.EMPTY));
        Bytes prefix = Bytes.utf8("b/");
        KvResult.Entries first = kv.scanAsync(prefix, Optional.empty(), 2, ReadMode.ORDERED)
                .join()
                .value();
        assertThat(first.entries()).extracting(entry -> entry.key().toUtf8()).containsExactly("b/1", "b/2");
        assertThat(first.more()).isTrue();
        assertThat(client.status().join().orderedReads())
                .as("only fallbacks count")
                .isZero();

        KvResult.Entries last = kv.scanAsync(prefix, Optional.of(Bytes.utf8("b/2")), 2, ReadMode.FAST)
                .join()
                .value();
        assertThat(last.entries()).extracting(entry -> entry.key().toUtf8()).containsExactly("b/3");
        assertThat(last.more()).isFalse();
    }
}
