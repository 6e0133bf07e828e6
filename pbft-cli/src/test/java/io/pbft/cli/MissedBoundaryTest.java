package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.server.ReplicaServer;
import io.pbft.replica.server.ServerOptions;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a replica that was offline during its key rotation and restarts with an outdated cluster.json. */
class MissedBoundaryTest {
    @TempDir
    private Path dir;

    private final List<ReplicaServer> servers = new ArrayList<>();

    @AfterEach
    void close() {
        servers.forEach(ReplicaServer::close);
    }

    private ReplicaServer start(ClusterConfig cluster, int id) {
        ReplicaServer server = ReplicaServer.start(
                cluster,
                id,
                new ClusterDirectory(dir).replicaDirectory(id),
                new KvStateMachine(),
                ServerOptions.DEFAULT);
        servers.add(server);
        return server;
    }

    @Test
    @Tag("slow")
    void replicaStartsWithItsOldKeyAndSwitchesToTheNewKey() {
        ClusterConfig before = ClusterFixture.create(dir, 1);
        for (int id = 0; id < 4; id++) {
            start(before, id);
        }
        assertThat(CommandRun.of("put", "--dir", dir, "k", "v").exit()).isZero();
        servers.get(1).close();
        CommandRun rotated = CommandRun.of("key", "rotate", "--dir", dir, "replica-1");
        assertThat(rotated.exit()).as(rotated.err()).isZero();
        ReplicaServer late = start(before, 1);
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(PbftProcess.TIMEOUT_SECONDS);
        while (late.status().era() != 1 || !late.status().state().equals("NORMAL")) {
            assertThat(System.nanoTime()).as(() -> late.status().toString()).isLessThan(deadline);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
        }
    }
}
