package io.pbft.cli.governance;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.OutcomeRecord;
import io.pbft.protocol.repair.OutcomeHistory;
import io.pbft.replica.core.replicated.RepairRules;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RepairPrepareCommandTest {
    @Test
    void repairEndsAfterAGapUntilNoSequenceNumberRemains(@TempDir Path temp) {
        Path dir = temp.resolve("cluster");
        run("init", "--dir", dir);
        ClusterConfig cluster = new ClusterDirectory(dir).readNewestConfig();

        assertThat(RepairPrepareCommand.resumeSeq(cluster, 193, 192, 256)).isEqualTo(224);
        assertThat(RepairPrepareCommand.resumeSeq(cluster, 193, 223, 256)).isEqualTo(225);
        assertThat(RepairPrepareCommand.resumeSeq(cluster, 193, 254, 256)).isEqualTo(255);
        assertThat(RepairPrepareCommand.resumeSeq(cluster, 300, 192, 256)).isEqualTo(300);
        assertThatThrownBy(() -> RepairPrepareCommand.resumeSeq(cluster, 193, 255, 256))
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
}
