package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EtcdCommandTest {
    @TempDir
    private static Path temp;

    @BeforeAll
    static void createCluster() throws IOException {
        new ClusterDirectory(temp.resolve("cluster"))
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), 1));
    }

    /** The directory has no cluster, so the command cannot listen even if a check is missing. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            --listen :2379                         | is not a loopback address
            --listen :2379 --allow-plaintext       | cluster.json
            --cert-file a --key-file b             | TLS requires all of
            --advertise-url localhost:2379         | --advertise-url: expected a URL
            --members http://127.0.0.1:2379,b:2379 | --members: expected a URL
            --members http://127.0.0.1:2380        | does not contain this front end, http://127.0.0.1:2379
            --members http://127.0.0.1:2379        | cluster.json
            --auto-compaction 5                    | such as 30m, 24h or 7d, found "5"
            --watch-progress-interval 0s           | expected a duration from 1s to 99999d
            """)
    void invalidOptionIsExplained(String options, String message) {
        assertFails(temp, options, message);
    }

    @Test
    void busyPortAndMissingTlsFileAreExplained() throws IOException {
        try (ServerSocket busy = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
            String address = "127.0.0.1:" + busy.getLocalPort();
            String listen = "--listen " + address;
            assertFails(temp.resolve("cluster"), listen + " --auto-compaction 10rev", "Cannot listen on " + address);
            assertFails(
                    temp.resolve("cluster"),
                    listen + " --auto-compaction 1h --cert-file absent.crt --key-file b --trusted-ca-file c",
                    "absent.crt does not exist");
        }
    }

    private static void assertFails(Path directory, String options, String message) {
        List<Object> words = new ArrayList<>(List.of("etcd", "--dir", directory));
        words.addAll(List.of(options.split(" ")));
        CommandRun run = CommandRun.of(words.toArray());
        assertThat(run.err()).contains(message);
        assertThat(run.exit()).isEqualTo(2);
    }
}
