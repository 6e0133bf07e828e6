package io.pbft.replica.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Applications often close a replica after an interrupt has ended their main loop. */
@Timeout(180)
class InterruptedCloseTest {
    @Test
    void interruptedThreadReleasesTheDataDirectory(@TempDir Path directory) throws Exception {
        try (TestCluster cluster = new TestCluster(directory, true)) {
            ReplicaServer server = cluster.servers.get(3);
            Thread.currentThread().interrupt();
            server.close();
            assertThat(Thread.interrupted()).isTrue();

            cluster.stop(3);
            cluster.start(3);
            assertThat(cluster.servers.get(3).status().halted()).isNull();
        }
    }
}
