package io.pbft.testing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.OutcomeUnknownException;
import io.pbft.client.PbftClient;
import io.pbft.client.Reply;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.replica.kv.KvStateMachine;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

@Timeout(180)
class TestClusterTest {
    private static final Bytes KEY = Bytes.utf8("key");

    @RegisterExtension
    final ClusterExtension extension = ClusterExtension.of(KvStateMachine::new);

    @Test
    void restartedReplicaRetainsItsState(TestCluster cluster, PbftClient client) {
        KvClient kv = new KvClient(client);
        kv.increment(KEY, 1);
        cluster.stop(0);
        assertThatThrownBy(() -> cluster.replica(0)).hasMessage("replica 0 is stopped");
        assertThat(kv.increment(KEY, 1)).isEqualTo(2);
        cluster.restart(0);
        cluster.stop(1);
        // With replica 1 stopped, every quorum includes the restarted replica.
        assertThat(kv.increment(KEY, 1)).isEqualTo(3);
    }

    @Test
    void partitionBlocksProgressUntilItIsHealed(TestCluster cluster, PbftClient client) {
        KvClient kv = new KvClient(client);
        kv.increment(KEY, 1);
        cluster.partition(0, 1);
        CompletableFuture<Reply> reply = client.submit(increment(), Duration.ofSeconds(2));
        assertThatThrownBy(() -> PbftClient.await(reply)).isInstanceOf(OutcomeUnknownException.class);
        cluster.heal();
        assertThat(kv.increment(KEY, 1)).isBetween(2L, 3L);
    }

    @Test
    void pausedPrimaryIsReplacedAndRejoins(TestCluster cluster, PbftClient client) {
        KvClient kv = new KvClient(client);
        kv.increment(KEY, 1);
        cluster.pause(0);
        assertThat(kv.increment(KEY, 1)).isEqualTo(2);
        cluster.resume(0);
        cluster.stop(3);
        assertThat(kv.increment(KEY, 1)).isEqualTo(3);
    }

    @Test
    void byzantineReplicaIsOutvotedAndCloseDeletesTheDirectory() {
        Path directory;
        try (TestCluster cluster = TestCluster.of(KvStateMachine::new)
                .withClients(2)
                .withLiar(1, "lie-reply")
                .start()) {
            directory = cluster.directory();
            assertThat(directory.resolve("cluster.json")).exists();
            for (int i = 1; i <= 20; i++) {
                assertThat(new KvClient(cluster.client(i % 2)).increment(KEY, 1))
                        .isEqualTo(i);
            }
        }
        assertThat(directory).doesNotExist();
        assertThatThrownBy(() -> TestCluster.of(KvStateMachine::new).withLiar(1, "be-nice"))
                .hasMessageContaining("be-nice");
    }

    private static Bytes increment() {
        return new KvOperation.Increment(KEY, 1).encode();
    }
}
