package io.pbft.cli.governance;

import static io.pbft.cli.ClusterFixture.run;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.cli.cluster.ClusterDirectory;
import io.pbft.protocol.ClusterConfig;
import java.nio.file.Path;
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
}
