package io.pbft.cli.diagnose;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.durable.LmdbStateStore;
import io.pbft.cli.CommandRun;
import io.pbft.cli.cluster.ClusterDirectory;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the output and the errors of {@code pbft compact}. */
class CompactCommandTest {
    @TempDir
    private Path temp;

    private Path dir;

    @BeforeEach
    void create() {
        dir = temp.resolve("cluster");
        new ClusterDirectory(dir).create(new ClusterDirectory.Layout("127.0.0.1", List.of(7001, 7002, 7003, 7004), 1));
    }

    @Test
    void compactsOnlyAStoppedReplica() {
        LmdbStateStore running = LmdbStateStore.open(dir.resolve("replica-2"), Runnable::run, failure -> {});
        CommandRun rejected = CommandRun.of("compact", "--dir", dir, "--id", 2);
        running.close();
        assertThat(rejected.exit()).isEqualTo(2);
        assertThat(rejected.err()).contains("is in use", "Stop that process first");

        assertThat(CommandRun.of("compact", "--dir", dir, "--id", 2).out())
                .startsWith("Compacted the state of replica 2 from");
        CommandRun json = CommandRun.of("compact", "--dir", dir, "--id", 2, "--json");
        assertThat(json.exit()).as(json.err()).isZero();
        assertThat(json.out().strip())
                .matches("\\{\"id\":2,\"bytesBefore\":\\d+,\"bytesAfter\":\\d+,\"seq\":0,\"entries\":0}");
    }

    @Test
    void createsNoStateForAReplicaWithoutOne() {
        CommandRun run = CommandRun.of("compact", "--dir", dir, "--id", 1);
        assertThat(run.exit()).isEqualTo(2);
        assertThat(run.err()).contains("it contains no state");
        assertThat(dir.resolve("replica-1/state")).doesNotExist();
    }
}
