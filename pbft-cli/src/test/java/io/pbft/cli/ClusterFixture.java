package io.pbft.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Ed25519;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.membership.ClusterIds;
import io.pbft.replica.server.ReplicaFolder;
import io.pbft.replica.server.net.FreePorts;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Creates, starts and administers the clusters of tests. */
public final class ClusterFixture {
    private ClusterFixture() {}

    /** Returns the first of four consecutive free ports. */
    public static int reserveFourPorts() {
        return Stream.generate(() -> FreePorts.reserveOn("127.0.0.1", 1).get(0))
                .filter(base -> IntStream.rangeClosed(base + 1, base + 3)
                        .allMatch(port -> FreePorts.reserve(new InetSocketAddress("127.0.0.1", port))))
                .findFirst()
                .orElseThrow();
    }

    /** Creates a cluster of four replicas on free ports, which need not be consecutive. */
    public static ClusterConfig create(Path dir, int clients) {
        return new ClusterDirectory(dir)
                .create(new ClusterDirectory.Layout("127.0.0.1", FreePorts.reserveOn("127.0.0.1", 4), clients));
    }

    /** Gives a new cluster of four replicas the ID of an earlier release, which selects its first feature level. */
    public static void lowerGeneration(Path dir, int generation) throws IOException {
        Path file = dir.resolve("cluster.json");
        Digest id = ClusterConfig.read(file, new Ed25519()).clusterId();
        Files.writeString(
                file,
                Files.readString(file)
                        .replace(
                                id.toHex(),
                                ClusterIds.withGeneration(id, generation).toHex()));
        for (int replica = 0; replica < 4; replica++) {
            ReplicaFolder.of(dir, replica).keepFirstCluster(ClusterConfig.read(file, new Ed25519()));
        }
    }

    /** Starts {@code pbft up} and waits until its replicas are serving. */
    public static PbftProcess up(Path dir) throws Exception {
        PbftProcess up = PbftProcess.start("up", "--dir", dir);
        try {
            up.awaitErr(line -> line.startsWith("4 replicas are up"));
            return up;
        } catch (Exception | AssertionError e) {
            up.close();
            throw e;
        }
    }

    /** Runs a command that must succeed, and returns its output without the surrounding white space. */
    public static String run(Object... words) {
        CommandRun run = CommandRun.of(words);
        assertThat(run.exit()).as(List.of(words) + ": " + run.err()).isZero();
        return run.out().strip();
    }
}
