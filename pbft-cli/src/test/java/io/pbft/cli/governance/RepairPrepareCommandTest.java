package io.pbft.cli.governance;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.cli.released.ReleasedArchive;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.core.admin.RepairRules;
import io.pbft.replica.recovery.RepairPlanner;
import io.pbft.replica.server.ReplicaFolder;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RepairPrepareCommandTest {
    @Test
    void repairEndsAfterAGapUntilNoSequenceNumberRemains(@TempDir Path temp) {
        Path dir = temp.resolve("cluster");
        run("init", "--dir", dir);
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();

        assertThat(RepairPlanner.resumeSeq(cluster, 193, 192, 256)).isEqualTo(224);
        assertThat(RepairPlanner.resumeSeq(cluster, 193, 223, 256)).isEqualTo(225);
        assertThat(RepairPlanner.resumeSeq(cluster, 193, 254, 256)).isEqualTo(255);
        assertThat(RepairPlanner.resumeSeq(cluster, 300, 192, 256)).isEqualTo(300);
        assertThatThrownBy(() -> RepairPlanner.resumeSeq(cluster, 193, 255, 256))
                .hasMessageContainingAll("needs an unused sequence number", "pbft backup")
                .hasMessageNotContaining("--at");
    }

    @Test
    void fetchedStateReleasesHeldRepliesButTheEndOfARepairDoesNot(@TempDir Path temp) {
        Path dir = temp.resolve("cluster");
        run("init", "--dir", dir);
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();
        long regular = cluster.parameters().checkpointInterval();

        assertThat(firstHeldSeq(cluster, 0, regular + 1)).isEqualTo(5);
        assertThat(firstHeldSeq(cluster, 0, regular)).isEqualTo(Long.MAX_VALUE);
        assertThat(firstHeldSeq(cluster, 5, regular + 1)).isEqualTo(Long.MAX_VALUE);
    }

    private static long firstHeldSeq(ClusterConfig cluster, long stableSeq, long signedSeq) {
        return RepairRules.firstHeldSeq(
                new OutcomeHistory(List.of(OutcomeRecord.of(5, Digest.ZERO, Digest.ZERO, out -> {})), List.of()),
                stableSeq,
                List.of(new Checkpoint(signedSeq, Digest.ZERO, 0, 0, Optional.empty(), Optional.empty())),
                cluster.era(),
                cluster.parameters());
    }

    @Test
    void checkpointThatIsNotTakenInTimeIsReported(@TempDir Path temp) throws Exception {
        ReleasedArchive.unpack("/journal-0.5.0.zip", temp);
        ReplicaFolder folder;
        try (Stream<Path> files = Files.walk(temp)) {
            folder = new ReplicaFolder(
                    files.filter(file -> file.endsWith("replica-0")).findFirst().orElseThrow());
        }
        Files.deleteIfExists(folder.admin());
        LocalReplica replica =
                LocalReplica.read(new ClusterDirectory(folder.path().getParent()), 0);
        HttpServer idle = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        idle.createContext("/checkpoint", exchange -> {
            exchange.sendResponseHeaders(200, -1);
            exchange.close();
        });
        idle.start();
        try {
            Files.writeString(
                    folder.admin(), "{\"pid\":1,\"port\":" + idle.getAddress().getPort() + "}");

            assertThat(LocalReplica.awaitCheckpoints(() -> List.of(replica), Duration.ZERO))
                    .singleElement()
                    .asString()
                    .contains("replica 0 has not taken the requested checkpoint");
        } finally {
            idle.stop(0);
        }
    }
}
