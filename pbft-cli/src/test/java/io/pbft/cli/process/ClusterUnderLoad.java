package io.pbft.cli.process;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.CommandRun;
import io.pbft.cli.PbftProcess;
import io.pbft.cli.cluster.ClusterFolder;
import io.pbft.replica.server.net.FreePorts;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A fixture with four replica processes. Clients 0 and 1 generate continuous load, and client 2 is free for the test. */
abstract class ClusterUnderLoad {
    @TempDir
    Path temp;

    Path dir;
    PbftProcess up;
    PbftProcess load;

    @BeforeEach
    void startClusterAndLoad() throws Exception {
        dir = temp.resolve("cluster");
        new ClusterFolder(dir).create(new ClusterFolder.Plan("127.0.0.1", FreePorts.on("127.0.0.1", 4), 3));
        up = PbftProcess.start("up", "--dir", dir);
        up.awaitErr(line -> line.startsWith("4 replicas are up"));
        load = PbftProcess.start("bench", "--dir", dir, "--clients", 2, "--outstanding", 2, "--seconds", 120);
    }

    @AfterEach
    void stop() {
        load.close();
        up.close();
    }

    /** Runs a command that must succeed, and returns its output. */
    static String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(List.of(words) + ": " + run.err()).isZero();
        return run.out().strip();
    }
}
