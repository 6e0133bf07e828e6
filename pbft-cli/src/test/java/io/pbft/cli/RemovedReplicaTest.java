package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.cluster.LocalAdminClient;
import io.pbft.cli.run.LocalReplicas;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.doctor.ClusterHealth;
import io.pbft.replica.server.doctor.Finding;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class RemovedReplicaTest {
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    @TempDir
    private Path dir;

    @AutoClose
    private final Replicas replicas = new Replicas();

    private void await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime())
                    .as(() -> replicas.statuses().toString())
                    .isLessThan(deadline);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
        }
    }

    private void remove(int id) {
        CommandRun run = CommandRun.of("member", "remove", "--dir", dir, id);
        assertThat(run.exit()).as(run.err()).isZero();
    }

    private List<String> events(int id) throws IOException {
        return LocalAdminClient.get(replicas.get(id).adminPort(), "/activity", PATIENCE, JsonNode.class)
                .findValuesAsText("text");
    }

    private void assertReportsRemoval(ReplicaServer server) throws IOException {
        await(() -> server.status().state().equals("REMOVED"));
        ClusterHealth picture = LocalAdminClient.get(server.adminPort(), "/cluster", PATIENCE, ClusterHealth.class);
        assertThat(picture.headline()).contains("removed from the cluster");
        assertThat(picture.findings()).extracting(Finding::code).containsExactly("REPLICA_REMOVED");
        assertThat(picture.replicas().get(0).report().notReady()).isEqualTo("it was removed from the cluster");
        assertThat(LocalAdminClient.isHealthy(server.adminPort(), "/health/ready", PATIENCE))
                .isFalse();
    }

    /** Replica 0 dials no peer, so it can learn of its removal only by probing. */
    @Test
    void replicasRemovedOnlineAndOfflineReportTheirRemovalInsteadOfAnOutage() throws IOException {
        ClusterConfig first = new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 6), 1));
        for (int id = 0; id < 6; id++) {
            replicas.startWith(first, dir, id);
        }
        replicas.awaitEra(0);
        assertThat(CommandRun.of("put", "--dir", dir, "k", "v").exit()).isZero();
        remove(5);
        assertReportsRemoval(replicas.get(5));
        await(() -> IntStream.range(0, 5).allMatch(id -> replicas.status(id).era() == 1));
        long connections =
                events(5).stream().filter("Connected to replica 1"::equals).count();

        replicas.stop(0);
        remove(0);
        await(() -> IntStream.range(1, 5).allMatch(id -> replicas.status(id).era() == 2));
        assertThat(LocalReplicas.isRunning(dir, 0)).isFalse();
        assertThat(LocalReplicas.isRunning(dir, 1)).isTrue();
        assertThat(LocalReplicas.newestConfig(dir, first).era().members().ids()).containsExactly(1, 2, 3, 4);
        assertReportsRemoval(replicas.startWith(first, dir, 0));

        assertThat(events(5).stream().filter("Connected to replica 1"::equals).count())
                .as("a removed replica stops redialling")
                .isLessThanOrEqualTo(connections + 2);
        assertThat(events(1))
                .as("events of earlier eras are retained")
                .anyMatch(text -> text.contains("era 1 follows"));
    }
}
