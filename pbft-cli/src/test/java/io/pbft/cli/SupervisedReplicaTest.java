package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.support.Exit;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The systemd unit restarts a replica after every failure except exit code 2. */
class SupervisedReplicaTest {
    @TempDir
    private Path dir;

    private int port;

    @BeforeEach
    void createCluster() {
        port = ClusterFixture.create(dir, 1).replicas().get(0).port();
    }

    @Test
    void busyReplicaOrAdminPortIsRetried() throws IOException {
        try (ServerSocket busy = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.1"))) {
            CommandRun replica = CommandRun.of("replica", "--dir", dir, "--id", 0, "--supervised");
            assertThat(replica.exit()).as(replica.err()).isEqualTo(Exit.UNREACHABLE);
            assertThat(replica.err()).contains("cannot listen");

            String address = "127.0.0.1:" + busy.getLocalPort();
            CommandRun admin = CommandRun.of("replica", "--dir", dir, "--id", 1, "--supervised", "--admin", address);
            assertThat(admin.exit()).as(admin.err()).isEqualTo(Exit.UNREACHABLE);
            assertThat(admin.err()).contains("--admin", "cannot listen");
        }
    }

    @Test
    void wrongKeyIsNotRetried() throws IOException {
        Files.writeString(dir.resolve("replica-1/key.pem"), Files.readString(dir.resolve("replica-2/key.pem")));
        assertThat(CommandRun.of("replica", "--dir", dir, "--id", 1, "--supervised")
                        .exit())
                .isEqualTo(Exit.USAGE);
    }
}
