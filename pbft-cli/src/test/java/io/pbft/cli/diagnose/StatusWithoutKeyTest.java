package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.Eventually;
import io.pbft.cli.Replicas;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.NewCluster;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.admin.AdminEndpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code pbft status} on the host of replica 1, which has no other key than that replica's. */
class StatusWithoutKeyTest {
    @AutoClose
    private final Replicas replicas = new Replicas();

    @TempDir
    private Path elsewhere;

    @TempDir
    private Path host;

    @BeforeEach
    void moveOneReplicaToItsHost() throws IOException {
        NewCluster.local(4).in(elsewhere);
        Files.copy(elsewhere.resolve("cluster.json"), host.resolve("cluster.json"));
        Files.move(elsewhere.resolve("replica-1"), host.resolve("replica-1"));
    }

    private CommandRun status() {
        return CommandRun.of("status", "--dir", host);
    }

    private void assertUnknown() {
        CommandRun status = status();
        assertThat(status.out()).doesNotContain("unavailable");
        assertThat(status.err()).contains("unknown whether the cluster is available", "has no key");
        assertThat(status.exit()).isEqualTo(3);
    }

    @Test
    void healthyClusterIsShownThroughTheLocalReplica() throws IOException {
        replicas.start(host, 1, new KvStateMachine());
        List.of(0, 2, 3).forEach(id -> replicas.start(elsewhere, id, new KvStateMachine()));
        replicas.awaitConnected();
        replicas.awaitEra(0);

        Eventually.holds("all reports have arrived", () -> status().out().contains("is available and can lose 1"));
        assertThat(status().out()).contains("a local replica relayed the other reports");
        assertThat(status().exit()).isZero();
        assertThat(status().out())
                .as("no COMMIT is missing before the first request")
                .doesNotContain("if their own reports", "Not all peers")
                .containsOnlyOnce("Status page")
                .contains("Status page of replica 1: http://127.0.0.1:"
                        + AdminEndpoint.readAddress(ReplicaFolder.of(host, 1).admin())
                                .port() + "/ui");
    }

    @Test
    void stoppedOrIsolatedLocalReplicaIsNoProofOfAnOutage() {
        assertUnknown();

        replicas.start(host, 1, new KvStateMachine());
        assertUnknown();
    }
}
