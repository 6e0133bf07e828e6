package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.protocol.ClusterConfig;
import java.nio.file.Path;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests a replica that was offline during its key rotation and restarts with an outdated cluster.json. */
class MissedBoundaryTest {
    @TempDir
    private Path dir;

    @AutoClose
    private final Replicas replicas = new Replicas();

    @Test
    @Tag("slow")
    void replicaStartsWithItsOldKeyAndSwitchesToTheNewKey() {
        ClusterConfig before = ClusterFixture.create(dir, 1);
        for (int id = 0; id < 4; id++) {
            replicas.startWith(before, dir, id);
        }
        assertThat(CommandRun.of("put", "--dir", dir, "k", "v").exit()).isZero();
        replicas.stop(1);
        CommandRun rotated = CommandRun.of("key", "rotate", "--dir", dir, "replica-1");
        assertThat(rotated.exit()).as(rotated.err()).isZero();
        replicas.startWith(before, dir, 1);
        replicas.awaitVoting(1, 1);
    }
}
