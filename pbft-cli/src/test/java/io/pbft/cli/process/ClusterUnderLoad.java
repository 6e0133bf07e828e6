package io.pbft.cli.process;

import io.pbft.cli.ClusterFixture;
import io.pbft.cli.PbftProcess;
import java.nio.file.Path;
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
        ClusterFixture.create(dir, 3);
        up = ClusterFixture.up(dir);
        load = PbftProcess.start("bench", "--dir", dir, "--clients", 2, "--outstanding", 2, "--seconds", 120);
    }

    @AfterEach
    void stop() {
        load.close();
        up.close();
    }
}
